import Sharing
import MemberCalls
package import FeatureKit
import NodeSupport

/// A patient's one account for all members, and clinicians' requests for access.
package enum PortalFeature: NodeFeature {
    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, ShareExchange.self,
    ]

    package static func open(_ context: NodeContext) throws {
        context.services.add(CustodianService())
        context.services.add(try RecordsRequests(context))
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
