package import CairnKit
import Studies
import Terminology

/// Counts, means and histograms over the patients of a study, without moving their records.
package enum CohortsFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any IndexContributor.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [
        MemberCalls.self, StudyService.self, TermStore.self,
    ]

    package static let stores = [CohortService.declaration]

    package static func open(_ context: NodeContext) throws {
        let sums = SecureSums(context)
        context.services.add(sums)
        context.services.add(SumResponder(context), as: (any MemberCallHandler).self)
        context.services.add(try CohortService(context, sums), as: (any SummandSource).self)
    }
}

extension CohortsFeature: IndexContributor {
    package static func indexEntries(of resource: JSONView?, _ row: VersionRow, isCopy: Bool)
        -> [SearchEntry]
    {
        guard row.type == "Patient", !isCopy, let resource else { return [] }
        return Demographics.entries(of: resource)
    }
}

extension CairnNode {
    /// Sums vectors over the members of a study.
    package var secureSums: SecureSums { services[SecureSums.self] }

    var cohorts: CohortService { services[CohortService.self] }
}
