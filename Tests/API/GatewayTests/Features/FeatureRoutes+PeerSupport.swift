extension FeatureRoutes {
    static let peerSupport = FeatureRoutes(
        permissions: [
            "GET /api/v1/peer-support", "POST /api/v1/peer-support",
            "DELETE /api/v1/peer-support/{own}", "GET /api/v1/peer-support/{own}/peers",
            "GET /api/v1/peer-support/{own}/peers/{peer}",
            "POST /api/v1/peer-support/{own}/peers/{peer}",
            "PUT /api/v1/peer-support/{own}/peers/{peer}/block",
            "DELETE /api/v1/peer-support/{own}/peers/{peer}/block", "GET /peer-support",
            "POST /peer-support", "GET /peer-support/{own}", "POST /peer-support/{own}",
            "GET /peer-support/{own}/peers/{peer}", "POST /peer-support/{own}/peers/{peer}",
        ].map { ($0, "G") },
        // Refused to a nurse: PeerSupportTests asks as another patient.
        apart: [
            "readPeerSupport", "joinPeerSupport", "leavePeerSupport", "listPeers",
            "readPeerMessages", "sendPeerMessage", "blockPeer", "unblockPeer", "peerSupportPage",
            "peerSupportPageSubmit", "peersPage", "peersPageSubmit", "peerConversationPage",
            "peerConversationPageSubmit",
        ])
}
