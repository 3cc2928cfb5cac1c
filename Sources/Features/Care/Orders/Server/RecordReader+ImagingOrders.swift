package import AccessPolicy
import FHIR
import NodeSupport
package import RecordStore
import SearchIndex

extension RecordReader {
    /// Each query of a scanner opens them all.
    private static let imagingOrdersMax = 10_000

    /// Visits the visible orders on radiology's worklist that are known to be for imaging, with
    /// their names in the catalogue. A visitor that shows one MUST `note` the read.
    ///
    /// - Returns: whether it visited all.
    package func forEachImagingOrder(
        _ visit: (FoundRecord, StoredVersion, String?) async throws -> Void
    ) async throws -> Bool {
        let catalogue = access.testCatalogue
        let found = try find(
            "ServiceRequest",
            IndexClause.waiting + [.any(IndexClause.marks(of: [.radiology], catalogue))],
            sort: .lastUpdatedDescending, limit: Self.imagingOrdersMax)
        var isWhole = found.count < Self.imagingOrdersMax
        for one in found.reversed() {
            do {
                let order = try Order(try await records.open(one.row, isDecided: true), catalogue)
                guard order.departments.contains(.radiology), try isPerformedHere(order) else {
                    continue
                }
                try await visit(one, order.stored, order.entry?.name)
            } catch let error as NodeError {
                // One damaged record must not hide the others.
                FailureLog.note("reading an imaging order", error)
                isWhole = false
            }
        }
        return isWhole
    }
}
