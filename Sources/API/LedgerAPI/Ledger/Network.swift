import Contracts
import FeatureKit
import HTTPKit
import HTTPTypes
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication

/// Admitting members: an administrator invites, lists the join requests, and admits with an
/// ordinary transaction of the members contract.
struct AdmissionHandler: RouteHandler {
    let context: RouteContext

    struct Invitation: Codable, APIDescribed {
        static let schemaName: String? = "Invitation"
        let url, invitation: String
        let expiresMs: UInt64
    }

    struct JoinRequests: Codable, APIDescribed {
        struct Request: Codable {
            let member: Identifier
            let authorityFingerprint: Digest
            let name, invitation, admit: String
        }

        static let schemaName: String? = "JoinRequests"
        let requests: [Request]
    }

    static let endpoints: [Endpoint] = [
        .json(
            Route<NoBody, Invitation>(.post, "/api/v1/network/invitations"), name: "invite",
            permission: .rolesByOwnKey([.administrator]),
            summary: "Invites a member; requires a request signed with the caller's key.",
            query: [
                .init(
                    name: "kind", summary: "The kind of organisation, such as pharmacy.",
                    schema: APISchema.string)
            ],
            status: .created,
            problems: [400, 409, 429]
        ) { try await Self($0).invite() },
        .json(
            Route<NoBody, JoinRequests>(.get, "/api/v1/network/requests"), name: "joinRequests",
            permission: .roles([.administrator]), summary: "Pending join requests."
        ) { try Self($0).joinRequests() },
    ]

    func invite() async throws -> Invitation {
        try call.body.requireNone()
        guard try node.engine.state.node(node.identity.node)?.retired != true
        else {
            throw NodeError(
                .conflict, "this node was retired, or its member removed, so it cannot invite",
                hint: "ask a current member for an invitation")
        }
        let kind = try call.parameters().first { $0.name == "kind" }.map { parameter in
            guard let kind = MemberKind(rawValue: parameter.value) else {
                throw NodeError(
                    .badRequest, "\(parameter.value) is not a kind of member",
                    hint: "use one of: "
                        + MemberKind.choices.map(\.rawValue).joined(separator: ", "))
            }
            return kind
        }
        guard let url = await handlers.configuration.peerURL() else {
            throw NodeError(
                .conflict, "this node does not listen for other members",
                hint: "start the node with --peer-listen HOST:PORT")
        }
        return Invitation(
            url: url, invitation: try node.invitations.make(kind).text,
            expiresMs: clock() + Invitations.lifetimeMs)
    }

    func joinRequests() throws -> JoinRequests {
        JoinRequests(
            requests: try node.invitations.requests().map {
                .init(
                    member: $0.member, authorityFingerprint: $0.authorityFingerprint, name: $0.name,
                    invitation: "\($0.invitation)", admit: Base64.encode($0.admit))
            })
    }
}
