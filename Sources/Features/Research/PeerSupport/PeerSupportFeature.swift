import AuditReports
package import CairnKit

/// Patients with the same condition find and write to each other, under pseudonyms.
package enum PeerSupportFeature: NodeFeature, StoreOwner, NoticeKindProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any NoticeKindProvider.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [MemberCalls.self]
    package static let stores = [PeerStore.formerProfiles, PeerStore.formerMessages]
    package static let noticeKinds: [Notice.Kind] = [.peerMessage]

    package static func open(_ context: NodeContext) throws {
        let store = PeerStore(context)
        try store.addMigration(context)
        context.services.add(store, as: (any RecipientSource).self, (any RecordNoticeSource).self)
        context.services.add(PeerExchange(context, store), as: (any MemberCallHandler).self)
    }
}

extension Notice.Kind {
    /// For a patient: their pseudonym, a slash, and the sender's.
    static let peerMessage = Notice.Kind(
        "peer-message", isAwaited: true, headline: "Another patient has written to you"
    ) { about in
        let names = about.split(separator: "/")
        return "another patient has written to you: cairn peer-support read \(names.last ?? "") "
            + "--as \(names.first ?? "")"
    }
}
