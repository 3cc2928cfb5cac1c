import AccessAudit
import Contracts
import FHIR
import Identity
import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex

extension RecordReader {
    /// A page of the versions of one resource, newest first.
    package func history(type: String, id: String, _ asked: HistoryQuery) async throws
        -> HistoryPage
    {
        try await records.history(type: type, id: id, asked, as: self)
    }

    /// A page of the versions of all resources of a type, or of all types, newest first. It is
    /// decided and audited as a search is, and each earlier version as when it is read.
    package func history(type: String?, _ asked: HistoryQuery) async throws -> HistoryPage {
        let finding = doing(.search)
        var query = IndexHistoryQuery(
            type: type, sinceMs: asked.sinceMs, limit: asked.count, cursor: asked.cursor)
        query.currentMs = asked.currentMs
        if isPatientOrGuardian { query.subjects = try ownSubjects() }
        // Features keep records of types of their own, such as EPCIS events.
        let scope = IndexScope { [visible = finding.scope] row in
            try FHIRDefinitions.shared.isResourceType(row.type) && visible.admits(row)
        }
        var page = try records.index.history(query, in: scope)
        query.limit = try await records.fitting(page.versions.map(\.row), room)
        if query.limit < page.versions.count {
            page = try records.index.history(query, in: scope)
        }
        let shown = try page.versions.filter {
            try finding.note($0.row.type == "Patient" ? .listing : .opening, $0.of)
        }
        if shown.isEmpty { trail.add(AccessNote(.listing, of: nil, nil)) }
        await records.bring(shown.map(\.row).filter { !$0.deleted })
        var entries = [HistoryEntry]()
        for (row, found) in shown {
            do {
                let entry = try await records.historyEntry(row, isDecided: true, room: room)
                if try entry.stored.map({ try isShown($0, of: found, by: .search) }) ?? true {
                    entries.append(entry)
                }
            } catch let error as NodeError where error.code == .gone {
                // It was erased since the index was asked.
            }
        }
        let isWhole = asked.cursor == nil && page.nextCursor == nil
        return HistoryPage(
            versions: entries, total: isWhole ? entries.count : nil, nextCursor: page.nextCursor)
    }
}
