import Contracts
import FHIR
package import LedgerCore
import SearchIndex
package import Synchronization

/// Patients of whom a record became more sensitive, or came after what is derived from it: the
/// labels of their other records have yet to follow.
package final class GrownLabels: Sendable {
    /// By patient, the record that it began with.
    private let waiting = Mutex<[Identifier: Identifier]>([:])
    /// Medications that came after the prescriptions that name them.
    private let medicines = Mutex<Set<Identifier>>([])

    /// Records that got another patient, until somebody has looked at their files.
    package let moved = Mutex<Set<Identifier>>([])
    /// Set when a Patient or a Task is written: a queued import may then have a patient.
    package let mayMatchQueue = Atomic(false)

    package func note(_ patient: Identifier, by record: Identifier) {
        waiting.withLock { $0[patient] = record }
    }

    func note(medicine: Identifier) { medicines.withLock { _ = $0.insert(medicine) } }

    /// One that waits, and waits no longer.
    package func nextMedicine() -> Identifier? { medicines.withLock { $0.popFirst() } }

    /// One that waits, and waits no longer.
    package func next() -> (patient: Identifier, record: Identifier)? {
        waiting.withLock { $0.popFirst() }.map { (patient: $0.key, record: $0.value) }
    }
}

/// What tells in the index which records are derived from one that was not there yet: search rows
/// that no search parameter reaches.
enum AwaitedMark {
    fileprivate static let parameter = "cairn-awaited"

    /// - Parameter names: `Type/id`.
    static func entries(_ names: [String]) -> [SearchEntry] {
        names.compactMap { name in
            guard case .relative(let type, let id, _) = ReferenceTarget(name) else { return nil }
            return SearchEntry(parameter, .reference(type: type, id: id))
        }
    }
}

extension RecordIndex {
    /// The records that are derived from one that was not there yet.
    package func found(awaiting row: VersionRow) throws -> [FoundRecord] {
        try ask {
            try $0.resources(naming: row.fhirID, type: row.type, parameter: AwaitedMark.parameter)
        }.map(found)
    }
}

extension Indexer {
    /// Takes note of a published version from which a record is derived that came before it, or
    /// that is derived itself from what came at the same time.
    func noteLate(_ version: IndexedVersion) throws {
        let (row, label) = (version.row, version.access.sensitivity)
        if row.type == "Patient" || row.type == "Task" {
            grown.mayMatchQueue.store(true, ordering: .releasing)
        }
        if row.version == 1, row.type == "Medication", try !index.found(awaiting: row).isEmpty {
            grown.note(medicine: row.record)
        }
        guard let patient = version.patient else { return }
        var isLate = false
        if row.version == 1, !label.isEmpty { isLate = try !index.found(awaiting: row).isEmpty }
        for name in version.awaited where !isLate {
            guard case .relative(let type, let id, _) = ReferenceTarget(name),
                let source = try index.found(type: type, fhirID: id)
            else { continue }
            isLate = !source.data.sensitivity.isCovered(by: label)
        }
        if isLate { grown.note(patient, by: row.record) }
    }
}
