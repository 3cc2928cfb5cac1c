package import CairnKit

extension PeerSupportFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = routes + pages.joined()

    /// The longest message, with every character escaped.
    private static let bodyBytesMax = 32 * 1_024
    private static let patients = Permissions.Rule.roles([.patient, .guardian])
    private static let problems = [404, 409, 410, 422, 429, 503, 507]

    private static let routes: [Endpoint] = [
        .json(
            PeerRoutes.overview, name: "readPeerSupport", permission: patients,
            traits: [.onRecords],
            summary: "Your pseudonyms, conversations and conditions.", problems: problems,
            ignoring: .unknownParameters
        ) { try await PeerHandler($0).overview() },
        .json(
            PeerRoutes.join, name: "joinPeerSupport", permission: patients, traits: [.onRecords],
            summary: "Joins for one of your conditions.", problems: problems,
            bodyBytesMax: bodyBytesMax, ignoring: .unknownParameters
        ) { try await PeerHandler($0).join($1.condition ?? "", about: $1.about ?? "").report },
        .json(
            PeerRoutes.leave, name: "leavePeerSupport", permission: patients, traits: [.onRecords],
            summary: "Deletes a pseudonym and its messages.", problems: problems,
            ignoring: .unknownParameters
        ) { try await PeerHandler($0).leave() },
        .json(
            PeerRoutes.peers, name: "listPeers", permission: patients,
            summary: "Others with the condition, at all members.", problems: problems,
            ignoring: .unknownParameters
        ) { try await PeerHandler($0).peers() },
        .json(
            PeerRoutes.read, name: "readPeerMessages", permission: patients,
            summary: "A conversation, which then counts as read.", problems: problems,
            ignoring: .unknownParameters
        ) { try await PeerHandler($0).conversation() },
        .json(
            PeerRoutes.send, name: "sendPeerMessage", permission: patients,
            summary: "Sends a message.",
            problems: problems, bodyBytesMax: bodyBytesMax, ignoring: .unknownParameters
        ) { try await PeerHandler($0).send($1) },
        .json(
            PeerRoutes.block, name: "blockPeer", permission: patients, summary: "Blocks somebody.",
            problems: problems, ignoring: .unknownParameters
        ) { try await PeerHandler($0).block(true) },
        .json(
            PeerRoutes.unblock, name: "unblockPeer", permission: patients, summary: "Ends a block.",
            problems: problems, ignoring: .unknownParameters
        ) { try await PeerHandler($0).block(false) },
    ]

    private static let pages: [[Endpoint]] = [
        Endpoint.form(
            "/peer-support", name: "peerSupportPage", permission: patients,
            summary: "Your conditions' groups, and joining one."
        ) { try await PeerHandler($0).overviewPage() }.translated,
        Endpoint.form(
            "/peer-support/{own}", name: "peersPage", permission: patients, traits: [],
            summary: "Your conversations and peers, and leaving."
        ) { try await PeerHandler($0).peersPage() }.translated,
        Endpoint.form(
            "/peer-support/{own}/peers/{peer}", name: "peerConversationPage", permission: patients,
            traits: [], summary: "A conversation, and blocking."
        ) { try await PeerHandler($0).conversationPage() }.translated,
    ]
}
