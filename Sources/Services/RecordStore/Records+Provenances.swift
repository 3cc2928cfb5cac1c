import LedgerCore
package import SearchIndex

extension Records {
    /// Targets in one query of the index.
    private static let targetsMax = 500

    /// The queue of records that are about to get their patient.
    package var unfiled: UnfiledRecords { committer.indexer.grown.unfiled }

    /// The Provenances that target any of some records and no Patient, under whomever they are
    /// filed; perhaps some twice. Those of a moved record are left out: they may be about its
    /// former patient.
    package func provenances(targeting targets: [FoundRecord], in scope: IndexScope) throws
        -> [FoundRecord]
    {
        let names = try targets.filter { try !wasMoved($0) }
            .map { ReferenceMatch(type: $0.row.type, id: $0.row.fhirID) }
        return try stride(from: 0, to: names.count, by: Self.targetsMax).flatMap { first in
            let some = Array(names[first...].prefix(Self.targetsMax))
            let clauses: [IndexClause] = [
                .reference(parameter: "target", anyOf: some), .missing(parameter: "patient", true),
            ]
            return try index.rows(
                IndexQuery(type: "Provenance", clauses: clauses, limit: .max), in: scope)
        }.filter { !$0.row.isImportNote }
    }
}

extension FoundRecord {
    /// Whether it is about no patient, and so goes along with any record that refers to it.
    package var isSupporting: Bool { data.subject == nil && !row.isImportNote }
}
