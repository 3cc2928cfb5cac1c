package import CairnKit

/// Access logs for patients, opening a chart with a reason, reports of unusual reads, and the
/// suspension of who reads too much.
package enum AuditReportsFeature: NodeFeature, NoticeKindProvider, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any ChartContributor.Type).self, (any CommandProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PageContributor.Type).self,
        (any StoreOwner.Type).self,
    ]

    package static let stores = [AccessLimits.declaration, ReadReview.declaration]
    package static let noticeKinds: [Notice.Kind] = [.suspension, .wideReading, .recallList]

    package static func open(_ context: NodeContext) throws {
        context.services.add(
            try AccessLimits(context), as: (any AccessRuleSource).self, (any ReceiverPolicy).self,
            (any RecordNoticeSource).self, (any ShareSuspender).self)
        context.services.add(
            try ReadReview(context), as: (any BackgroundWorker).self, (any ClosableService).self)
    }
}
