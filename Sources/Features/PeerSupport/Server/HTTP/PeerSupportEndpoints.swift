import ConsoleKit
import FHIR
import FoundationEssentials
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport

extension PeerSupportFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = apiRoutes + pageRoutes.joined()

    /// The longest message, with every character escaped.
    private static let bodyBytesMax = 32 * 1_024
    private static let patients = Permissions.Rule.roles([.patient, .guardian])
    private static let problems = [404, 409, 410, 413, 422, 429, 503, 507]
    private static let conversation = "/{own}/peers/{peer}"

    private static let apiRoutes = [
        route(.get, "", "readPeerSupport", "Your pseudonyms, conversations and conditions.") {
            request, _ in try await request.overview()
        },
        route(
            .post, "", "joinPeerSupport", "Joins for one of your conditions.",
            fields: ["condition", "about?"]
        ) { try await $0.join($1["condition"] ?? "", about: $1["about"] ?? "").report },
        route(.delete, "/{own}", "leavePeerSupport", "Deletes a pseudonym and its messages.") {
            request, _ in
            try await request.exchange.store.remove(request.profile.pseudonym)
            return try await request.overview()
        },
        route(.get, "/{own}/peers", "listPeers", "Others with the condition, at all members.") {
            request, _ in try await request.exchange.peers(of: request.profile)
        },
        route(.get, conversation, "readPeerMessages", "A conversation, which then counts as read.")
        {
            request, _ in
            try await request.exchange.conversation(of: request.profile, with: request.peer)
        },
        route(.post, conversation, "sendPeerMessage", "Sends a message.", fields: ["text"]) {
            try await $0.send($1["text"] ?? "", as: $0.profile)
            return try await $0.profile.report
        },
        route(.put, conversation + "/block", "blockPeer", "Blocks somebody.") { request, _ in
            try await request.exchange.block(true, request.peer, for: request.profile)
            return try await request.profile.report
        },
        route(.delete, conversation + "/block", "unblockPeer", "Ends a block.") { request, _ in
            try await request.exchange.block(false, request.peer, for: request.profile)
            return try await request.profile.report
        },
    ]

    private static let pageRoutes: [[Endpoint]] = [
        page("", "peerSupportPage", "Your conditions' groups, and joining one.") {
            try await PeerRequest($0, $1).overviewPage()
        },
        page("/{own}", "peersPage", "Your conversations and peers, and leaving.") {
            try await PeerRequest($0, $1).peersPage()
        },
        page(conversation, "peerConversationPage", "A conversation, and blocking.") {
            try await PeerRequest($0, $1).conversationPage()
        },
    ]

    /// A page, and the route to which its forms are posted.
    private static func page(
        _ path: String, _ name: String, _ summary: String, handler: @escaping Endpoint.Handler
    ) -> [Endpoint] {
        Endpoint.form(
            "/peer-support" + path, name: name, permission: patients,
            traits: path.isEmpty ? [.onRecords] : [], summary: summary, handler: handler)
    }

    /// - Parameter fields: of the body, which are texts; optional ones end in `?`.
    private static func route(
        _ method: HTTPRequest.Method, _ path: String, _ name: String, _ summary: String,
        fields: [String] = [],
        _ handler: @escaping @Sendable (PeerRequest, [String: String]) async throws -> any Encodable
    ) -> Endpoint {
        let body = [(APIOperation.json, APISchema.object(fields.map { ($0, APISchema.string) }))]
        return Endpoint(
            method, "/api/v1/peer-support" + path, name: name, permission: patients,
            traits: path.contains("/peers") ? [] : [.onRecords],
            documentation: APIOperation(
                summary: summary, body: fields.isEmpty ? [] : body,
                answers: [(200, [(APIOperation.json, APISchema.any)])], problems: problems)
        ) { handlers, call in
            let values = try await call.body.collect(limitBytes: bodyBytesMax) {
                try read($0, fields.map { $0.replacing("?", with: "") })
            }
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
            let answer = try await handler(PeerRequest(handlers, call), values)
            return .json([UInt8](try encoder.encode(answer)), isFHIR: false)
        }
    }

    private static func read(_ body: [UInt8], _ known: [String]) throws -> [String: String] {
        guard !known.isEmpty else { return [:] }
        let root: JSONView
        do { root = try JSONDocument(input: body).root } catch {
            throw NodeError(.badRequest, "\(error)")
        }
        guard root.kind == .object,
            root.members.allSatisfy({
                known.contains($0.key.string ?? "") && $0.value.string != nil
            })
        else {
            throw NodeError(
                .badRequest,
                "the body must be a JSON object with texts, and only "
                    + known.joined(separator: ", "))
        }
        return known.reduce(into: [:]) { $0[$1] = root[$1]?.string }
    }
}
