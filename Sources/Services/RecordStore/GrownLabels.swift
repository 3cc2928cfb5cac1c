import Contracts
import FHIR
package import LedgerCore
import SearchIndex
package import Synchronization

/// Patients whose derived records need relabelling, because a source record became more sensitive
/// or arrived late.
package final class GrownLabels: Sendable {
    /// The record that triggered it, by patient.
    private let waiting = Mutex<[Identifier: Identifier]>([:])
    /// Medications that came after the prescriptions that name them.
    private let medicines = Mutex<Set<Identifier>>([])

    /// Records refiled under another patient, whose files have yet to be checked.
    package let moved = Mutex<Set<Identifier>>([])
    /// Set when a Patient or a Task is written: a queued import may then have a patient.
    package let mayMatchQueue = Atomic(false)
    let unfiled = UnfiledRecords()

    package func note(_ patient: Identifier, by record: Identifier) {
        waiting.withLock { $0[patient] = record }
    }

    func note(medicine: Identifier) { medicines.withLock { _ = $0.insert(medicine) } }

    /// Dequeues a Medication that arrived late.
    package func nextMedicine() -> Identifier? { medicines.withLock { $0.popFirst() } }

    /// Dequeues a patient with the triggering record.
    package func next() -> (patient: Identifier, record: Identifier)? {
        waiting.withLock { $0.popFirst() }.map { (patient: $0.key, record: $0.value) }
    }
}

/// Internal index entries on records derived from a source that did not exist yet.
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
    /// The records derived from `row` that were written before it existed.
    package func found(awaiting row: VersionRow) throws -> [FoundRecord] {
        try ask {
            try $0.resources(naming: row.fhirID, type: row.type, parameter: AwaitedMark.parameter)
        }.map(found)
    }
}

extension Indexer {
    /// Queues relabelling if a published version arrived after a record derived from it, or
    /// concurrently with its own source.
    func noteLate(_ version: IndexedVersion) throws {
        let row = version.row
        let label = version.access.sensitivity
        grown.unfiled.note(version)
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
