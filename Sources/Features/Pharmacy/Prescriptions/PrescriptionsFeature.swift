package import CairnKit
import Erasure
import Formulary
import PrescriptionsContract
import Sharing
import SupplyChain
import Terminology

/// Electronic prescriptions that any pharmacy of the network can redeem with the patient's token.
package enum PrescriptionsFeature: NodeFeature, ContractProvider {
    package static let extensionPoints: [Any.Type] = [
        (any ChartContributor.Type).self, (any CommandProvider.Type).self,
        (any ContractProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any NoticeKindProvider.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let contract: any LedgerContract.Type = PrescriptionContract.self

    package static let requiredServices: [any Sendable.Type] = [
        Eraser.self, FormularyStore.self, MemberCalls.self, ShareExchange.self, SupplyChain.self,
        TermStore.self, UnfitDispenses.self,
    ]

    package static func open(_ context: NodeContext) throws {
        let issuer = Issuer(PrescriptionLedger(access: context.access), context.services)
        let pharmacy = try Pharmacy(issuer, context)
        context.services.add(
            issuer, as: (any MedicationGate).self, (any DeathCancellations).self,
            (any MemberCallHandler).self)
        context.services.add(pharmacy, as: (any DepartureSource).self, (any RemainderSource).self)
        context.services.add(
            pharmacy.channelPacks, as: (any BackgroundWorker).self, (any ChannelWorker).self)
        context.services.add(
            pharmacy.handedPacks, as: (any BackgroundWorker).self, (any HandOverSource).self)
        context.services.add(
            PrescriptionWorker(
                pharmacy: pharmacy, eraser: context.services[Eraser.self],
                idleStop: IdleStop("prescriptions", context.records.index)),
            as: (any BackgroundWorker).self, (any BlockObserver).self, (any ClosableService).self,
            (any ErasureParticipant).self)
        context.services.add(
            UndoObserver(list: Worklist(FillRule(issuer), context)), as: (any BlockObserver).self)
        context.services.add(Recalls(), as: (any RecordNoticeSource).self)
        let reviews = OrderReviews(issuer)
        context.services.add(reviews, as: (any BackgroundWorker).self)
        context.services.add(
            MedicineNotices(issuer, reviews, context), as: (any BackgroundWorker).self,
            (any RecordNoticeSource).self)
        context.services.add(
            StopReportSender(issuer, context.services), as: (any BackgroundWorker).self)
        let reads = try DispenseReads(issuer.ledger)
        context.services.add(reads, as: (any BlockObserver).self)
        context.access.addressee.withLock {
            $0.address = { [weak reads] in try reads?.address($0) ?? $0 }
        }
    }
}

extension PrescriptionsFeature: StoreOwner {
    package static let stores = [CountedStock.declaration, HandedPacks.declaration]
}

extension PrescriptionsFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [
        .dispenseRecalled, .medicineRecalled, .allergyConflict, .medicineStopped, .medicineHeld,
        .medicineAlert, .medicineUnsigned, .medicineGiven, .medicineHidden, .ownMedicineHidden,
        .dispenseUnfit,
    ]
}
