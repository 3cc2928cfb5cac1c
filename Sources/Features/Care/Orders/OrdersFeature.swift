package import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import Terminology

/// Orders for tests and images, their results, and the acknowledgement of these.
package enum OrdersFeature: NodeFeature, SiteFileOwner {
    package static let requiredServices: [any Sendable.Type] = [TermStore.self]
    package static let siteFiles = [SiteFile(CatalogueStore.fileName)]

    /// The roles that acknowledge results: a doctor any, a nurse those of their own orders.
    static let acknowledging: Set<Role> = [.practitioner, .nurse]
    /// The roles that have a worklist.
    static let performing = Set(Department.allCases.map(\.role))
    /// Those who may be above a requester.
    static let staff = Set(Role.allCases).subtracting([.patient, .guardian])

    package static func open(_ context: NodeContext) throws {
        context.services.add(try CatalogueStore(context.configuration.directory))
        context.services.add(CriticalResults(context))
        context.services.add(ResultNotices(ResultTracker(context.access)))
    }
}

extension OrdersFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [
        .resultAwaits, .criticalResult, .resultEscalated, .unrequestedResult,
    ]
}

extension CairnNode {
    var criticalResults: CriticalResults { services[CriticalResults.self] }
    var resultNotices: ResultNotices { services[ResultNotices.self] }
}
