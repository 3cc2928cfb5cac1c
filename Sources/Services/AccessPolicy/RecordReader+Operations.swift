import AccessAudit
import Contracts
import FHIR
package import FHIRSearch
import Identity
package import LedgerCore
package import NodeSupport
package import RecordStore
import SearchIndex

/// Reads of whole sets of records, for operations that choose among them by content. Listing leaves
/// out what is hidden and reveals nothing by itself; `scan` writes the audit events.
extension RecordReader {
    /// Records opened at a time, so that a scan of any length needs little memory.
    private static let scanBatchRecords = 256

    /// Why copies of other members' records are missing from lists; `nil` where none are.
    package var withheldCopies: NodeError? { silence ?? sensitiveSilence }

    /// All current records of a type that the caller may search, or those about one patient and
    /// the Patients linked to them.
    ///
    /// - Parameter subject: `Sidecar.patient`.
    package func list(_ type: String, about subject: Identifier? = nil) throws -> [FoundRecord] {
        if let person = try subject.flatMap(linked(subject:)) { return try list(type, of: person) }
        return try list(type, subject.map { [.subject(anyOf: [$0])] } ?? [])
    }

    /// One person's current records of a type, without duplicates.
    package func list(_ type: String, of person: CombinedPatient) throws -> [FoundRecord] {
        try withoutDuplicates(list(type, [.subject(anyOf: person.subjects)]), of: person)
    }

    /// All matches of a search, whatever its page size.
    package func list(matching search: SearchQuery) async throws -> [FoundRecord] {
        let plan = try plan(try await resolved([search]))
        try requireIndexedChains(plan, in: doing(.search).scope)
        let (found, linked) = try all(plan)
        for record in linked { _ = try doing(.search).note(.listing, record) }
        if found.isEmpty { trail.add(AccessNote(.listing, of: nil, nil)) }
        return found
    }

    /// The matches of all pages in the order of creation, and the records that their chains pass.
    func all(_ plan: SearchPlan) throws -> (found: [FoundRecord], linked: [FoundRecord]) {
        var plan = plan
        plan.queries = plan.queries.map {
            IndexQuery(type: $0.type, clauses: $0.clauses, limit: IndexLimits.pageRowsMax)
        }
        let scope = doing(.search).scope
        var (found, linked) = ([FoundRecord](), [FoundRecord]())
        while true {
            let page = try page(plan, in: scope)
            found += page.found
            linked += page.linked
            guard let cursor = page.nextCursor else { return (found, linked) }
            for place in plan.queries.indices { plan.queries[place].cursor = cursor }
        }
    }

    private func list(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
        try records.index.rows(
            IndexQuery(type: type, clauses: clauses, limit: .max), in: doing(.search).scope)
    }

    /// The target of a reference; `nil` alike where it is unknown, deleted or hidden.
    package func referenced(type: String, id: String) throws -> FoundRecord? {
        guard let found = try records.index.found(type: type, fhirID: id), !found.row.deleted,
            try doing(.read).judge(found, .read).decision.isPermitted
        else { return nil }
        return found
    }

    /// Decides about, audits and opens records in order, until `visit` returns `false`. A record
    /// that was erased meanwhile is skipped; one that cannot be read fails the scan.
    package func scan(
        _ found: [FoundRecord], _ visit: (StoredVersion) throws -> Bool
    ) async throws {
        var rest = found[...]
        while !rest.isEmpty {
            let rows = rest.prefix(RecordReader.scanBatchRecords).map(\.row)
            let count = try await records.fitting(rows, room)
            await records.bring(Array(rows.prefix(count)))
            for record in rest.prefix(count) {
                guard try doing(.reading).note(.opening, record) else { continue }
                for stored in try await records.open([record.row], isDecided: true, room: room) {
                    guard try visit(stored) else { return }
                }
            }
            rest = rest.dropFirst(count)
        }
    }
}
