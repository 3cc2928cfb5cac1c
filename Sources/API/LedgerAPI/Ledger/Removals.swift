import FeatureKit
import HTTPKit
import HTTPTypes
import LedgerCore
import LedgerRuntime
import NodeSupport

/// What a vote to remove a member is about.
struct RemovalHandler: RouteHandler {
    let context: RouteContext

    struct Removal: Codable, APIDescribed {
        let effects: [String]
    }

    static let endpoint = Endpoint.json(
        Route<NoBody, Removal>(.get, "/api/v1/network/removals/{member}"), name: "removal",
        permission: .roles([.administrator]), summary: "What removing a member would affect.",
        problems: [404, 410]
    ) { try Self($0).removal() }

    func removal() throws -> Removal {
        let state = node.engine.state
        guard let member = Identifier(hex: call.argument(0)), try state.member(member) != nil else {
            throw NodeError(
                .notFound, "there is no member with this id", hint: "`cairn directory` lists them")
        }
        try state.requireTakingPart(member)
        return Removal(effects: try node.effects(ofRemoving: member))
    }
}
