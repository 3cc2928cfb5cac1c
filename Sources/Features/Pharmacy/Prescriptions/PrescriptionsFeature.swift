import Formulary
import SupplyChain
import Terminology
import AccessPolicy
import Erasure
package import FeatureKit
import MemberCalls
import NodeSupport
import Sharing
import Synchronization

/// Electronic prescriptions that any pharmacy of the network can redeem with the patient's token.
package enum PrescriptionsFeature: NodeFeature {
    package static let requiredServices: [any Sendable.Type] = [
        Eraser.self, FormularyStore.self, MemberCalls.self, ShareExchange.self, SupplyChain.self,
        TermStore.self,
    ]

    package static func open(_ context: NodeContext) throws {
        let issuer = Issuer(PrescriptionLedger(access: context.access), context.services)
        let pharmacy = Pharmacy(issuer, context)
        context.services.add(issuer)
        context.services.add(pharmacy)
        context.services.add(pharmacy.channelPacks)
        context.services.add(
            PrescriptionWorker(pharmacy: pharmacy, eraser: context.services[Eraser.self]))
        context.services.add(Recalls())
        context.services.add(MedicineNotices(issuer))
        context.services.add(StopReportSender(issuer, context.services))
        let reads = try DispenseReads(issuer.ledger)
        context.services.add(reads)
        context.access.addressee.withLock {
            $0.address = { [weak reads] in try reads?.address($0) ?? $0 }
        }
    }
}

extension PrescriptionsFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [
        .dispenseRecalled, .medicineRecalled, .allergyConflict, .medicineStopped,
    ]
}
