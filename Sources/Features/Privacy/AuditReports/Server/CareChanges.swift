import CairnKit

/// How the records show that a person cares for a patient.
enum CareEvidence {
    /// The person wrote in the chart. Only a change to that chart can undo this.
    case authorship
    /// The chart names the person or their ward. A change to staff or places can undo this too.
    case assignment
}

/// Collects the changes to records that may have ended somebody's care of a patient.
final class CareChanges: Sendable {
    /// The changes between two reviews.
    struct Batch {
        /// The hashes of the patients' ids, so that no id outlives an erasure here.
        fileprivate var charts: Set<Int> = []
        fileprivate var hasStaff = false
        /// Reindexing changes entries without telling observers.
        fileprivate var isUnknown = false

        /// - Parameter chart: the hash of the patient's id.
        func mayUndo(_ evidence: CareEvidence, chart: Int) -> Bool {
            charts.contains(chart) || (evidence == .assignment && (hasStaff || isUnknown))
        }
    }

    /// The types that say whom a chart's participants and places stand for.
    private static let staffTypes: Set = [
        "CareTeam", "Location", "Organization", "Practitioner", "PractitionerRole",
    ]

    private let index: RecordIndex
    private let batch = Mutex(Batch())

    init(_ index: RecordIndex) {
        self.index = index
        index.observe { [weak self] in self?.note($0) }
    }

    /// The changes since the last call.
    func take() -> Batch {
        var next = Batch()
        next.isUnknown = !index.reindexing.state.jobs.isEmpty
        return batch.withLock { batch in
            defer { batch = next }
            return batch
        }
    }

    private func note(_ changes: [FoundRecord]) {
        // A new record of these types ends nobody's care, but a changed or erased one may.
        let hasStaff = changes.contains { found in
            guard Self.staffTypes.contains(found.row.type) else { return false }
            return found.row.version > 1 || (try? index.current(record: found.row.record)) == nil
        }
        let charts = changes.compactMap { $0.data.subject?.hashValue }
        batch.withLock { batch in
            batch.charts.formUnion(charts)
            if hasStaff { batch.hasStaff = true }
        }
    }
}
