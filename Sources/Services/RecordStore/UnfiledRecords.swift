import FHIR
package import LedgerCore
import SearchIndex
package import Synchronization

/// Records whose patient may have become known, because a record that they refer to has arrived or
/// has changed its patient, or a Patient has the identifier that they name. The queue is in memory;
/// a sweep of the index fills it at each start.
package final class UnfiledRecords: Sendable {
    private enum Awaited: Hashable {
        case record(type: String, id: String)
        /// By the value of one of its identifiers.
        case patient(String)
    }

    private struct State {
        var isWatched = false
        var needsSweep = false
        var isWorking = false
        var due = Set<Identifier>()
        var waiting: [Awaited: Set<Identifier>] = [:]
        /// Whether `waiting` lacks some, so that any arrival may matter.
        var hasOverflowed = false
    }

    /// Some 40 MB.
    private static let waitingMax = 200_000

    /// Types that many patients share, whatever they refer to, and those with no local references.
    private static let sharedTypes: Set<String> = [
        "Binary", "Bundle", "Group", "Location", "Medication", "Organization", "Practitioner",
        "PractitionerRole", "Schedule", "Slot",
    ]
    fileprivate static let types = Set(FHIRDefinitions.shared.resourceTypes)
        .subtracting(sharedTypes)
    /// The shared types that can still name a patient by an identifier.
    fileprivate static let namingTypes = ["Bundle", "Group", "Schedule"]

    private let state = Mutex(State())
    /// How many versions have named an unknown patient since the node started.
    package let namings = Atomic(0)

    /// Starts or stops queueing. Only a member's primary works the queue off.
    package func watch(_ isWatched: Bool) {
        state.withLock { $0 = State(isWatched: isWatched, needsSweep: isWatched) }
    }

    /// Whether nothing is queued or being filed.
    package var isSettled: Bool {
        state.withLock { $0.due.isEmpty && !$0.needsSweep && !$0.isWorking }
    }

    /// Waits until `isSettled`, and returns whether it came to that.
    @discardableResult
    package func settle(within limit: Duration) async throws -> Bool {
        let end = ContinuousClock.now + limit
        while !isSettled {
            guard ContinuousClock.now < end else { return false }
            try await Task.sleep(for: .milliseconds(10))
        }
        return true
    }

    /// Empties the queue into `work`.
    package func drain(
        _ work: (_ due: Set<Identifier>, _ needsSweep: Bool) async throws -> Void
    ) async rethrows {
        let (due, needsSweep) = state.withLock { state in
            defer {
                state.due = []
                state.needsSweep = false
                state.isWorking = true
            }
            if state.needsSweep {
                state.waiting = [:]
                state.hasOverflowed = false
            }
            return (state.due, state.needsSweep)
        }
        defer { state.withLock { $0.isWorking = false } }
        try await work(due, needsSweep)
    }

    /// Queues a record when one of the named ones gets a patient, or a Patient is written with one
    /// of the identifier values. Call it before looking them up.
    package func wake(
        _ record: Identifier, for names: [(type: String, id: String)], identifiers: [String]
    ) {
        let all =
            names.map { Awaited.record(type: $0.type, id: $0.id) }
            + identifiers.map(Awaited.patient)
        state.withLock { state in
            guard state.waiting.count < Self.waitingMax else { return state.hasOverflowed = true }
            for awaited in all { state.waiting[awaited, default: []].insert(record) }
        }
    }

    func add(_ records: [Identifier]) {
        state.withLock { if $0.isWatched { $0.due.formUnion(records) } }
    }

    /// Takes note of a version that is in the index.
    func note(_ version: IndexedVersion) {
        let row = version.row
        guard version.patient != nil else {
            let namesPatient = !PatientIdentifierMark.identifiers(in: version.entries).isEmpty
            if namesPatient { namings.add(1, ordering: .releasing) }
            if namesPatient || !Self.sources(of: row, version.entries).isEmpty { add([row.record]) }
            return
        }
        state.withLock { state in
            if state.hasOverflowed { state.needsSweep = true }
            guard !state.waiting.isEmpty else { return }
            var arrived = [Awaited.record(type: row.type, id: row.fhirID)]
            for entry in version.entries
            where row.type == "Patient" && entry.parameter == "identifier" {
                if case .token(_, let value) = entry.value { arrived.append(.patient(value)) }
            }
            for awaited in arrived {
                state.due.formUnion(state.waiting.removeValue(forKey: awaited) ?? [])
            }
        }
    }

    /// The references that could give a record its patient. An import's Provenance and queue item
    /// have none, since the import files those itself.
    fileprivate static func sources(of row: VersionRow, _ entries: [SearchEntry])
        -> [(type: String, id: String)]
    {
        guard types.contains(row.type), !row.isImportNote else { return [] }
        return entries.compactMap { entry in
            guard case .reference(let type?, let id) = entry.value, types.contains(type)
            else { return nil }
            return (type, id)
        }
    }
}

extension FoundRecord {
    /// Whether it is this member's, has no patient, and could get one through another record.
    package var isUnfiled: Bool {
        data.subject == nil && data.share == nil
            && (UnfiledRecords.types.contains(row.type) || row.type == "Bundle")
    }
}

extension RecordIndex {
    /// This member's records that have no patient and could still get one.
    package func unfiled() throws -> [FoundRecord] {
        try UnfiledRecords.types.union(UnfiledRecords.namingTypes).flatMap { type in
            try ask { try $0.records(aboutNobody: type, limit: .max) }.map(found)
        }.filter { $0.data.share == nil }
    }

    /// What a record refers to that could give it a patient.
    package func filingSources(of row: VersionRow) throws -> [(type: String, id: String)] {
        UnfiledRecords.sources(of: row, try ask { try $0.entries(row.record) })
    }

    /// This member's records among `names`. A Device passes from patient to patient, so one that
    /// was updated does not say whom an earlier record is about.
    package func found(filingSources names: [(type: String, id: String)]) throws -> [FoundRecord] {
        try names.compactMap { try found(type: $0.type, fhirID: $0.id) }.filter {
            $0.data.share == nil && ($0.row.type != "Device" || $0.row.version == 1)
        }
    }

    /// The unfiled records that depend on some records, directly or through each other.
    func unfiled(dependingOn rows: [VersionRow]) throws -> [VersionRow] {
        var dependents: [Identifier: [VersionRow]] = [:]
        for row in try unfiled().map(\.row) {
            // As at a write, an identifier takes precedence over references.
            let named = try patient(identifiedBy: patientIdentifiers(of: row))
            let sources = try named.map { [$0] } ?? found(filingSources: filingSources(of: row))
            for source in sources {
                dependents[source.row.record, default: []].append(row)
            }
        }
        var pending = rows
        var reached = Set<VersionRow>()
        while let row = pending.popLast() {
            pending += dependents[row.record, default: []].filter { reached.insert($0).inserted }
        }
        return Array(reached)
    }
}
