package import CairnKit
import Erasure
import InsuranceContract
import Sharing

/// Policies, claims and payments between providers, patients and insurers.
package enum InsuranceFeature: NodeFeature, ContractProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any ContractProvider.Type).self,
        (any EndpointProvider.Type).self, (any IndexContributor.Type).self,
        (any NodeFeature.Type).self, (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let contract: any LedgerContract.Type = ClaimsContract.self

    package static let requiredServices: [any Sendable.Type] = [
        Eraser.self, MemberCalls.self, ShareExchange.self,
    ]

    package static func open(_ context: NodeContext) throws {
        let service = try InsuranceService(context)
        context.services.add(service)
        context.services.add(service.cases, as: (any BlockObserver).self)
        context.services.add(
            service.worker, as: (any BackgroundWorker).self, (any BlockObserver).self)
        context.services.add(service.calls, as: (any MemberCallHandler).self)
        context.services.add(service.policyRegister, as: (any IntentValidator).self)
        context.services.add(SubmittedClaimRule(insurance: service), as: (any WriteRuleSource).self)
        context.services.add(service.departures, as: (any DepartureSource).self)
        context.services.add(service.eraser, as: (any RemainderSource).self)
        context.services.add(
            ReceivedClaimSource(insurance: service), as: (any ComputedResourceSource).self)
        context.services.add(UnmigratedFiles(service: service), as: (any RemainderSource).self)
        context.records.index.observe { [weak service] changes in service?.worker.note(changes) }
    }
}

extension InsuranceFeature: StoreOwner {
    package static let stores = [BillWithholder.declaration, ClaimReverser.declaration]
}

extension InsuranceFeature: IndexContributor {
    package static func indexEntries(of resource: JSONView?, _ row: VersionRow, isCopy: Bool)
        -> [SearchEntry]
    {
        if row.type == CaseStore.type { return CaseStore.indexEntries(of: resource) }
        return isCopy ? [] : SubmittedClaimRule.indexEntries(of: resource, row)
    }
}

extension CairnNode {
    var insurance: InsuranceService { services[InsuranceService.self] }
}
