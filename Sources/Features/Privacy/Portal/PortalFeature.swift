package import CairnKit
import Releases
import Sharing

/// A patient's one account for all members, and clinicians' requests for access.
package enum PortalFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any NoticeKindProvider.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, ShareExchange.self,
    ]

    package static func open(_ context: NodeContext) throws {
        context.services.add(LinkedAccounts(context), as: (any KeyGrantSource).self)
        context.services.add(
            CustodianService(), as: (any ClosableService).self, (any MemberCallHandler).self)
        let requests = RecordsRequests(context)
        try requests.addMigrations(context)
        context.services.add(
            requests, as: (any AccessReleaseSource).self,
            (any BackgroundWorker).self, (any BlockObserver).self, (any IntentValidator).self,
            (any MemberCallHandler).self, (any RecordNoticeSource).self)
    }
}

extension PortalFeature: StoreOwner {
    package static let stores = [RecordsRequests.formerFolder]
}

extension PortalFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [
        .accessRequested, .accessGranted, .accessDeclined,
    ]
}

extension CairnNode {
    var recordsRequests: RecordsRequests { services[RecordsRequests.self] }
}
