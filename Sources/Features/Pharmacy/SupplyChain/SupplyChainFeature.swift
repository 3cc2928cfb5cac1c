package import CairnKit
import EPCIS
import SupplyChainContract

/// Serialised packs of medicines, from the manufacturer to the pharmacy's counter.
package enum SupplyChainFeature: NodeFeature, ContractProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any ContractProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PageContributor.Type).self,
        (any StoreOwner.Type).self,
    ]

    package static let contract: any LedgerContract.Type = Packs.self

    package static let requiredServices: [any Sendable.Type] = [
        EventRepository.self, MemberCalls.self,
    ]

    /// The roles that register products, commission packs and recall lots.
    static let owners: Set<Role> = [.supplyChainOfficer, .administrator]
    /// The roles that dispense packs.
    static let dispensers: Set<Role> = [.pharmacist, .administrator]
    /// The roles that handle stock.
    package static let staff = owners.union(dispensers)

    package static func open(_ context: NodeContext) throws {
        let service = try SupplyChain(context)
        context.services.add(
            service, as: (any BackgroundWorker).self, (any CaptureParticipant).self,
            (any DepartureSource).self, (any MemberCallHandler).self, (any NoticeSource).self)
        context.services.add(UnfitDispenses(service), as: (any RecordNoticeSource).self)
        context.services.add(PackBridgeWorker(service), as: (any ChannelWorker).self)
    }
}

extension SupplyChainFeature: StoreOwner {
    package static let stores = [
        Catalogue.declaration, PendingEvents.declaration, WaitingEvents.declaration,
    ]
}

extension SupplyChainFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [.lotRecalled, .packUnfit]
}

extension CairnNode {
    /// Its packs, stock and shipments.
    package var supplyChain: SupplyChain { services[SupplyChain.self] }
}
