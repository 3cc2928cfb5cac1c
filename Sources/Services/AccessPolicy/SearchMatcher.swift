import AccessAudit
import Contracts
package import FHIRSearch
import Identity
import LedgerCore
package import RecordStore
package import SearchIndex

/// A search that is asked about particular records and versions. It writes no audit events: whoever
/// reveals a match must.
package struct SearchMatcher {
    private let query: IndexQuery
    private let scope: IndexScope
    private let records: Records

    /// Prepares a search as the reader would run it, with value sets and linked Patients.
    package init(_ search: SearchQuery, _ reader: RecordReader) async throws {
        query = try SearchPlan(try await reader.resolved([search]), reader).queries[0]
        scope = reader.doing(.search).scope
        records = reader.records
    }

    /// The visible records whose newest versions match, and meet further conditions.
    package func matches(_ conditions: [IndexClause]) throws -> [FoundRecord] {
        try visible(query.clauses + conditions)
    }

    /// Whether `matches` may miss one, since a chain leads to embedded resources beyond the index.
    package func mayMiss(_ conditions: [IndexClause]) throws -> Bool {
        let skipped = query.clauses.flatMap(\.skippedTargets)
        let others = query.clauses.filter(\.skippedTargets.isEmpty)
        return try !skipped.isEmpty && !visible(others + conditions + [.anyOf(skipped)]).isEmpty
    }

    /// The visible records of the searched type that meet conditions, whether they match or not.
    package func visible(_ conditions: [IndexClause]) throws -> [FoundRecord] {
        try records.index.rows(
            IndexQuery(type: query.type, clauses: conditions, limit: .max), in: scope)
    }

    /// Whether a version matches, even if the index has a newer one. Chains are followed from the
    /// record's current version.
    package func matches(version row: VersionRow) async throws -> Bool {
        func needsIndex(_ clause: IndexClause) -> Bool {
            switch clause {
            case .subject, .fhirId, .lastUpdated: true
            default: clause.followsReferences
            }
        }
        guard !row.deleted,
            try !visible(query.clauses.filter(needsIndex) + [.record(anyOf: [row.record])]).isEmpty,
            let stored = try await records.open([row], for: .rule, isDecided: true).first
        else { return false }
        let entries = try IndexedVersion(
            sidecar: stored.sidecar, content: stored.content, locator: row.locator,
            contributors: records.index.contributors, parameters: records.index.parameters
        ).entries
        return query.clauses.allSatisfy { needsIndex($0) || $0.holds(for: entries) }
    }
}

extension RecordReader {
    /// A copy for work that goes on without the caller, which break-glass access does not cover.
    package var unattended: RecordReader {
        var reader = self
        reader.steps.removeAll { $0 == .emergency }
        return reader
    }

}
