package import CairnKit

/// A repository of GS1 EPCIS 2.0 events at each member.
package enum EPCISFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any IndexContributor.Type).self, (any NodeFeature.Type).self,
    ]

    /// Who captures and queries, at their own member.
    package static let roles: Set<Role> = [.administrator, .supplyChainOfficer, .pharmacist]

    package static func open(_ context: NodeContext) {
        context.services.add(EventRepository(records: context.records, services: context.services))
    }
}

extension EPCISFeature: IndexContributor {
    package static func indexEntries(of resource: JSONView?, _ row: VersionRow, isCopy: Bool)
        -> [SearchEntry]
    {
        guard row.type == RepositoryRecord.eventsType, let resource else { return [] }
        return FailureLog.attempt("indexing EPCIS events") {
            try EventBatch(RepositoryRecord.unwrap(resource)).indexEntries
        } ?? []
    }
}
