import FHIR
package import FHIRSearch
import NodeSupport
package import SearchIndex
import Synchronization

/// The search parameters and the reindexing jobs at one moment.
package struct ReindexSnapshot: Sendable {
    package fileprivate(set) var state: ReindexState
    /// SearchParameter resources that have no effect.
    package fileprivate(set) var inactive: [InactiveParameter] = []
    /// The search parameters derived from `state` and `inactive`.
    package fileprivate(set) var parameters: SearchParameters
    /// Goes up whenever the active parameters change.
    fileprivate var revision = 0
}

/// Keeps a `ReindexSnapshot` in step with the index.
final class ReindexTracker: Sendable {
    /// Held during every write of entries, so that none races a parameter change. It also guards
    /// the cache of checked definitions, keyed by mark.
    fileprivate let writing = Mutex<[String: ParameterDefinition]>([:])
    /// Changed only under `writing`; readers do not wait for the disk.
    fileprivate let current: Mutex<ReindexSnapshot>

    init(_ state: ReindexState) {
        current = Mutex(ReindexSnapshot(state: state, parameters: state.parameters()))
    }

    var parameters: SearchParameters { current.withLock { $0.parameters } }
}

extension RecordIndex {
    /// What is being reindexed now.
    package var reindexing: ReindexSnapshot { tracker.current.withLock { $0 } }

    /// Whether the index has the marks that access decisions need, such as care team departures and
    /// active prescriptions. They exist since index reading 3 (release 0.4.0).
    package var hasAllMarks: Bool { get throws { try ask { try $0.storedReading } >= 3 } }

    /// The answer to a search by a parameter that is not indexed yet. It gives no number of
    /// records, because some may be hidden from the caller.
    func notIndexed(_ error: SearchError) -> NodeError {
        let state = reindexing.state
        let codes = error.parameter.split { $0 == "." || $0 == ":" }
        let named = state.custom.filter { codes.contains($0.code[...]) }.compactMap(state.job)
        let percent = (named.isEmpty ? state.jobs : named).map(\.percent).min() ?? 99
        let text = "\(error.diagnostics); reindexing is at \(percent) %"
        return NodeError(.unavailable, text, issues: [Issue(.transient, text)])
    }

    /// The first records after a position that have a mark.
    package func rows(
        marked mark: OutdatedMark, types: Set<String>? = nil, after position: Int64, limit: Int
    ) throws -> [PositionedRow] {
        try ask {
            try $0.rows(
                withToken: mark.rawValue, of: OutdatedMark.parameter, types: types,
                after: position, limit: limit)
        }
    }

    /// How many records have a mark.
    package func count(marked mark: OutdatedMark) throws -> Int {
        try ask { try $0.count(withToken: mark.rawValue, of: OutdatedMark.parameter) }
    }

    /// Brings the active parameters in line with the stored SearchParameter resources.
    package func loadCustomParameters() throws {
        try tracker.writing.withLock { try loadCustomParameters(&$0) }
    }

    /// Stores reindexed rows with the progress of their jobs, and ends the jobs that are done.
    /// Where the parameters have changed since the snapshot, the step is dropped.
    package func commit(
        _ rows: [ReindexedRow], readWith snapshot: ReindexSnapshot,
        advancing jobs: [ReindexState.Job] = [], to position: Int64 = 0
    ) throws {
        try tracker.writing.withLock { definitions in
            var next = reindexing
            guard next.revision == snapshot.revision else { return }
            for (place, job) in next.state.jobs.enumerated() where jobs.contains(job) {
                next.state.jobs[place].position = position
            }
            try store(next, rows)
            // An earlier release's index had no marks for definitions.
            if rows.contains(where: { $0.row.type == ParameterDefinition.type }) {
                try loadCustomParameters(&definitions)
            }
            next = reindexing
            try next.state.jobs.removeAll { job in
                try job.hasVisitedAll
                    && self.rows(marked: .waiting, types: job.types, after: 0, limit: 1).isEmpty
            }
            try store(next)
        }
    }

    /// Writes new versions. One that was indexed before a parameter became active, and arrives
    /// after that parameter's job began, is marked as waiting.
    func write(
        _ versions: [IndexedVersion], as rows: [IndexableVersion],
        _ apply: (Index, [IndexableVersion]) throws -> Void
    ) throws {
        try tracker.writing.withLock { definitions in
            var next = reindexing
            var rows = rows
            for parameter in next.state.custom {
                for (place, version) in versions.enumerated()
                where !version.parameters.has(parameter, for: version.row.type)
                    && next.parameters.has(parameter, for: version.row.type)
                {
                    rows[place].entries.append(OutdatedMark.waiting.entry)
                    next.state.awaitMarkedRecords(for: parameter)
                }
            }
            try store(next)
            let replaced = try versions.map(\.row).map { row -> [SearchEntry]? in
                guard row.type == "Patient", row.version > 1 else { return nil }
                return try ask { try $0.entries(row.record) }
            }
            try ask { try apply($0, rows) }
            notify(
                zip(versions, replaced).map { version, formerEntries in
                    var data = version.access
                    data.entries = version.entries
                    var change = FoundRecord(row: version.row, data: data)
                    change.formerEntries = formerEntries
                    return change
                })
            if rows.contains(where: {
                $0.type == ReplacedMark.type && ReplacedMark.isIn($0.entries)
            }) {
                merges.add(1, ordering: .releasing)
            }
            if rows.contains(where: { $0.type == ParameterDefinition.type }) {
                try loadCustomParameters(&definitions)
            }
        }
    }

    private func loadCustomParameters(_ known: inout [String: ParameterDefinition]) throws {
        let marks = try ask {
            try $0.tokens(of: ParameterDefinition.parameter, type: ParameterDefinition.type)
        }
        let definitions = try marks.map { try known[$0] ?? ParameterDefinition(mark: $0) }
        known = Dictionary(zip(marks, definitions)) { first, _ in first }
        let (active, inactive) = ParameterDefinition.select(definitions)
        var next = reindexing
        next.inactive = inactive
        if active != next.state.custom {
            next.revision += 1
            next.state.activate(active, lastPosition: try ask { try $0.lastPosition })
        }
        try store(next)
    }

    /// On the disk first: after a crash, recovery indexes with the stored parameters.
    private func store(_ next: ReindexSnapshot, _ rows: [ReindexedRow] = []) throws {
        var next = next
        let before = reindexing.state
        let after = next.state
        if after != before || !rows.isEmpty {
            try ask {
                try $0.reindex(
                    rows, meta: try after.meta,
                    completesReading: before.upgrade != nil && after.upgrade == nil)
            }
        }
        if after.custom != before.custom || after.jobs.map(\.name) != before.jobs.map(\.name)
            || next.inactive != reindexing.inactive
        {
            next.parameters = after.parameters(inactive: next.inactive)
        }
        tracker.current.withLock { $0 = next }
    }
}

extension SearchParameters {
    fileprivate func has(_ custom: CustomParameter, for type: String) -> Bool {
        customParameters(of: type).contains { $0.entryNames[0] == custom.entryName }
    }
}
