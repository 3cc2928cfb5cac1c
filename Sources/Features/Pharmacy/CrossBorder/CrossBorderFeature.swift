import Bridges
package import CairnKit
import CrossBorderContract
import Prescriptions

/// Lets a pharmacy dispense and bill a prescription of a bridged network.
package enum CrossBorderFeature: NodeFeature, NoticeKindProvider, ContractProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any ContractProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PageContributor.Type).self,
    ]

    package static let contract: any LedgerContract.Type = CrossBorderContract.self

    package static let requiredServices: [any Sendable.Type] = [BridgeCalls.self]
    package static let noticeKinds: [Notice.Kind] = [.visitorsPackRecalled, .recalledAbroad]

    package static func open(_ context: NodeContext) {
        context.services.add(
            IssuerService(context), as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any BridgeCallHandler).self, (any ReceiverSource).self)
        context.services.add(
            RecallService(context), as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any RecordNoticeSource).self)
        context.services.add(
            FillLedger(records: context.records, side: .request), as: (any PackRequestSource).self)
    }
}
