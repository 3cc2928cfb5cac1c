import Erasure
package import FeatureKit
import NodeSupport

/// Electronic prescriptions that any pharmacy of the network can redeem with the patient's token.
package enum PrescriptionsFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        let issuer = Issuer(PrescriptionLedger(access: context.access))
        let pharmacy = Pharmacy(issuer, Backlog(context.services), context.services)
        context.services.add(issuer)
        context.services.add(pharmacy)
        context.services.add(
            PrescriptionWorker(pharmacy: pharmacy, eraser: context.services[Eraser.self]))
        context.services.add(Recalls())
    }
}

extension PrescriptionsFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [.dispenseRecalled, .medicineRecalled]
}
