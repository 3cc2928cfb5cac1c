import LedgerCore
import SQLite

/// A row of `resources` while a cursor stands on it. Its columns are read only when needed.
final class Candidate {
    static let select = "SELECT \(IndexRow.columns), r.entries FROM "

    let row: Row
    private var entries: [UInt8]?

    init(_ row: Row) { self.row = row }

    var id: Int64 { row.integer(IndexRow.idColumn) }
    var fhirId: String { row.fhirId }
    var lastUpdatedMs: Int64 { row.integer(6) }

    /// Whether any value of a parameter passes a test.
    func hasValue(of parameter: Int64, _ test: (PackedView.Value) throws -> Bool) throws -> Bool {
        let entries = try entries ?? row.packedEntries(IndexRow.entriesColumn)
        self.entries = entries
        var found = false
        let isWhole = try entries.withUnsafeBytes { entries in
            try PackedView.forEach(entries) { bytes in
                var head = bytes
                guard head.takeVarint() == parameter, let entry = PackedView(bytes) else {
                    return true
                }
                found = try test(entry.value)
                return !found
            }
        }
        guard isWhole else { throw IndexError.malformed(table: "resources", row: id) }
        return found
    }
}

/// Tests the candidates of one query. Chains pass only through what the scope admits.
final class Matcher {
    let postings: Postings
    let scope: IndexScope
    /// If not `nil`, collects the resources through which chains matched.
    private var linked: [IndexRow]?

    private let duration: Duration
    private var deadline: ContinuousClock.Instant?
    private var followedRows = 0
    /// The attempt that the running scans belong to; `nil` if they never give up.
    var attempt: Attempt?

    init(_ postings: Postings, _ scope: IndexScope, for duration: Duration) {
        self.postings = postings
        self.scope = scope
        self.duration = duration
    }

    /// Resets the deadline for the next scan. It counts from the first candidate, because finding
    /// and sorting candidates may itself take that long, on every page.
    func restartClock() { deadline = nil }

    /// Whether the time is up; the first call starts it.
    func isLate(by grace: Duration = .zero) -> Bool {
        let end = deadline ?? .now + duration
        deadline = end
        return .now > end + grace
    }

    /// Whether the scope admits a match.
    func admits(_ row: IndexRow) throws -> Bool {
        try attempt?.admits(row, in: scope) ?? scope.admits(row)
    }

    func holds(_ clause: CompiledClause, _ candidate: Candidate) throws -> Bool {
        switch clause {
        case .entry(let parameter, let test): try candidate.hasValue(of: parameter, test.passes)
        case .fhirId(let ids): ids.contains(candidate.fhirId)
        case .record(let records): candidate.row.identifier(1).map(records.contains) ?? false
        case .subject(let subjects): candidate.row.identifier(8).map(subjects.contains) ?? false
        case .lastUpdated(let matches):
            matches.contains {
                $0.matches(low: candidate.lastUpdatedMs, high: candidate.lastUpdatedMs)
            }
        case .link(let link): try follow(link, from: candidate)
        case .not(let inner): try !holds(inner, candidate)
        case .any(let parts): try parts.contains { try holds($0, candidate) }
        case .all(let parts): try parts.allSatisfy { try holds($0, candidate) }
        }
    }

    /// The resources through which a candidate matches a clause's chains; `nil` for no match.
    func linked(_ clause: CompiledClause, _ candidate: Candidate) throws -> [IndexRow]? {
        let outer = linked
        defer { linked = outer }
        linked = []
        return try holds(clause, candidate) ? linked : nil
    }

    private func follow(_ link: CompiledLink, from candidate: Candidate) throws -> Bool {
        for reference in try link.references(of: candidate) {
            let found = try link.known[reference] ?? path(link, reference)
            link.known[reference] = found
            guard found.isEmpty else {
                linked? += found
                return true
            }
        }
        return false
    }

    private func path(_ link: CompiledLink, _ reference: CompiledLink.Reference) throws
        -> [IndexRow]
    {
        var path = [IndexRow]()
        try link.forEachRow(of: reference, postings) { row in
            followedRows += 1
            // A page can end between candidates, but not within one.
            if followedRows % 1_024 == 0, isLate(by: duration) { throw IndexError.queryTooLarge }
            guard let further = try linked(link.inner, Candidate(row)) else { return true }
            let far = try IndexRow(row, type: link.farName)
            if try scope.admits(far) { path = [far] + further } else { attempt?.noteRefusal() }
            return path.isEmpty
        }
        return path
    }
}
