package import FHIR
import NodeSupport
package import RecordStore
package import SearchIndex

/// What every ``PatientRecordStore`` needs of the node. It opens before the features that have one.
package enum PrivateRecordsFeature: NodeFeature, IndexContributor {
    package static let extensionPoints: [Any.Type] = [
        (any IndexContributor.Type).self, (any NodeFeature.Type).self,
    ]

    package static func open(_ context: NodeContext) {
        context.services.add(
            PrivateRecordEraser(context), as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any ErasureParticipant).self)
    }

    package static func indexEntries(of resource: JSONView?, _ row: VersionRow, isCopy: Bool)
        -> [SearchEntry]
    {
        guard row.isPrivate else { return [] }
        return (resource?["keys"]?.elements.compactMap(\.string) ?? []).map {
            SearchEntry(PrivateRecord.parameter, .token(system: nil, code: $0))
        }
    }
}
