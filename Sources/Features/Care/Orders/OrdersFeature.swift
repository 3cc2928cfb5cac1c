package import FeatureKit
import LedgerCore
import NodeSupport

/// Orders for tests and images, their results, and the acknowledgement of these.
package enum OrdersFeature: NodeFeature {
    /// The roles that acknowledge results: a doctor any, a nurse those of their own orders.
    static let acknowledging: Set<Role> = [.practitioner, .nurse]
    /// The roles that have a worklist.
    static let performing = Set(Department.allCases.map(\.role))
    /// Those who may be above a requester.
    static let staff = Set(Role.allCases).subtracting([.patient, .guardian])

    package static func open(_ context: NodeContext) {
        context.services.add(ResultNotices(ResultTracker(context.access)))
    }
}

extension OrdersFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [
        .resultAwaits, .criticalResult, .resultEscalated,
    ]
}

extension CairnNode {
    var resultNotices: ResultNotices { services[ResultNotices.self] }
}
