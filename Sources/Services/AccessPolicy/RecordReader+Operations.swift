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

    /// All current records of a type that the caller may search, or those about one patient.
    ///
    /// - Parameter subject: `Sidecar.patient`.
    package func list(_ type: String, about subject: Identifier? = nil) throws -> [FoundRecord] {
        try list(IndexQuery(type: type, clauses: subject.map { [.subject(anyOf: [$0])] } ?? []))
    }

    /// All matches of a search, whatever its page size.
    package func list(matching search: SearchQuery) async throws -> [FoundRecord] {
        let clauses = try await resolved([search]).flatMap { plan($0).clauses }
        var query = IndexQuery(type: search.type, clauses: clauses, limit: IndexLimits.pageRowsMax)
        let finding = doing(.search)
        let scope = finding.scope
        var found: [FoundRecord] = []
        repeat {
            let page = try records.index.page([query], in: scope)
            found += page.found
            for linked in page.linked { _ = try finding.note(.listing, linked) }
            query.cursor = page.nextCursor
        } while query.cursor != nil
        if found.isEmpty { trail.add(AccessNote(.listing, of: nil, nil)) }
        return found
    }

    private func list(_ query: IndexQuery) throws -> [FoundRecord] {
        var query = query
        query.limit = .max
        return try records.index.rows(query, in: doing(.search).scope)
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
