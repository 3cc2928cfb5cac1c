import Sharing
import MemberCalls
import Erasure
package import FHIR
package import FeatureKit
import NodeSupport
package import RecordStore
package import SearchIndex

/// Policies, claims and payments between providers, patients and insurers.
package enum InsuranceFeature: NodeFeature {
    package static let requiredServices: [any Sendable.Type] = [
        Eraser.self, MemberCalls.self, ShareExchange.self,
    ]

    package static func open(_ context: NodeContext) {
        let service = InsuranceService(context)
        context.services.add(service)
        context.services.add(UnmigratedFiles(service: service))
    }
}

extension InsuranceFeature: IndexContributor {
    package static func indexEntries(of resource: JSONView?, _ row: VersionRow, isCopy: Bool)
        -> [SearchEntry]
    {
        row.type == CaseStore.type ? CaseStore.indexEntries(of: resource) : []
    }
}

extension CairnNode {
    var insurance: InsuranceService { services[InsuranceService.self] }
}
