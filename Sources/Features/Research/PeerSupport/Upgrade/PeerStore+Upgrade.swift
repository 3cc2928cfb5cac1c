import CairnKit
import FoundationEssentials

extension PeerStore {
    static let formerProfiles = StoreDeclaration("peer-profiles", .legacy)
    static let formerMessages = StoreDeclaration("peer-messages", .legacy)

    func addMigration(_ context: NodeContext) throws {
        let sent = try FeatureStore<[PeerMessage]>(Self.formerMessages, context)
        try profiles.migrate(.peerSupport, from: Self.formerProfiles, context) {
            [self] (_, profile: Profile) in
            try await adopt(profile, sent)
        } finish: {
            try sent.removeLegacyFolder()
        }
    }

    private func adopt(_ profile: Profile, _ sent: FeatureStore<[PeerMessage]>) async throws {
        let record = try await profiles.adopt(profile)
        var damage: NodeError?
        for peer in profile.contacts.keys {
            let digest = Digest.sha256(Array("\(profile.pseudonym)/\(peer)".utf8))
            let file = try Identifier(field: Data(digest.bytes.prefix(Identifier.size)), of: "file")
            do {
                if let record {
                    for (place, message) in try (sent.read(file) ?? []).enumerated() {
                        try await messages.adopt(
                            SentMessage(message, id: "\(place)", by: profile, record, to: peer))
                    }
                }
                try sent.remove(file)
            } catch let error as NodeError where error.code == .damaged { damage = error }
        }
        if let damage { throw damage }
    }
}
