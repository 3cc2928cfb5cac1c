import BridgesContract
import ChannelsContract
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import Replication

extension TestNetwork {
    /// Runs `body` against two networks with an open bridge, called `abroad` in the first and
    /// `home` in the second.
    static func bridged(
        _ first: [String], _ second: [String],
        _ body: (_ home: TestNetwork, _ abroad: TestNetwork) async throws -> Void
    ) async throws {
        try await with(first) { home in
            try await with(second) { abroad in
                try await home.bridge(to: abroad, named: "abroad")
                try await abroad.bridge(to: home, named: "home")
                for network in [home, abroad] {
                    try await network.untilBridges("the bridge is open") {
                        $0.isOpen && !$0.remote.seen.isEmpty
                    }
                }
                try await body(home, abroad)
            }
        }
    }

    var id: Digest { self[0].node.engine.network }

    /// Votes for another network's present keys, and its first member's address.
    func bridge(to other: TestNetwork, named name: String) async throws {
        var terms = WireBridgeTerms()
        terms.name = name
        terms.network = other.id.bytes.field
        terms.urls = [other[0].url]
        terms.validators = try other[0].node.engine.state.overlay.validators()
        try await vote(BridgeCommand.bytes(.add(terms)))
    }

    /// Has all members sign a command of the `bridges` contract.
    func vote(_ command: [UInt8]) async throws {
        try await self[0].administrator.stamp(
            "bridges", command, approvedBy: members.dropFirst().map(\.administrator))
        try await agree()
    }

    /// Waits until all messages of this network have ended.
    func relayed() async throws {
        try await agree()
        try await untilBridges("no message is pending") { $0.pending.isEmpty }
    }

    /// Waits until a condition holds for all bridges, at all running nodes.
    func untilBridges(_ what: String, _ condition: (WireBridgeState) -> Bool) async throws {
        try await eventually(what) {
            try members.filter(\.isRunning).flatMap { try $0.node.engine.state.overlay.bridges() }
                .allSatisfy(condition)
        }
    }
}
