package import LedgerCore
import NodeSupport
package import SearchIndex

extension RecordIndex {
    /// A version with its record as it is now, and its place for `Index.historyCursor`.
    package typealias PlacedVersion = (row: VersionRow, of: FoundRecord, place: [UInt8])

    /// A page of the versions of many records, newest first.
    package func history(
        _ query: IndexHistoryQuery, in scope: IndexScope
    ) throws -> (versions: [PlacedVersion], nextCursor: String?) {
        do {
            let page = try ask { try $0.history(query, in: scope) }
            let versions: [PlacedVersion] = try page.versions.map {
                (row($0.version), try found($0.newest), $0.place)
            }
            return (versions, page.next)
        } catch IndexError.cursorUnusable {
            throw NodeError(
                .badRequest, "the _cursor is not valid for this history",
                hint: "follow the page's next link unchanged")
        }
    }

    /// A record's versions that were written at or after `sinceMs`, and were the newest at some
    /// moment of a period. Newest first.
    package func history(record: Identifier, sinceMs: Int64?, currentMs: ClosedRange<Int64>) throws
        -> [VersionRow]
    {
        let rows = try history(record: record).filter { $0.lastUpdatedMs <= currentMs.upperBound }
        let first = rows.first { $0.lastUpdatedMs <= currentMs.lowerBound }
        let oldestMs = max(sinceMs ?? .min, first?.lastUpdatedMs ?? .min)
        return rows.filter { $0.lastUpdatedMs >= oldestMs }
    }

    /// Whether a version creates its resource: the first, or the first after a deletion.
    func isCreation(_ row: VersionRow) throws -> Bool {
        guard !row.deleted else { return false }
        return try row.version == 1 || version(record: row.record, row.version - 1)?.deleted == true
    }
}

extension Records {
    /// A page of one resource's versions, as far as `reader` may see them; `nil` hides nothing.
    package func history(
        type: String, id: String, _ asked: HistoryQuery, as reader: (any WriteAuthorizer)?
    ) async throws -> HistoryPage {
        let before = try asked.before()
        guard let reader else {
            return try await history(
                type: type, id: id, count: asked.count, before: before, sinceMs: asked.sinceMs,
                currentMs: asked.currentMs)
        }
        return try await reader.history(
            type: type, id: id, count: asked.count, before: before, sinceMs: asked.sinceMs,
            currentMs: asked.currentMs)
    }

    /// A history entry for a version that the caller may read.
    package func historyEntry(
        _ row: VersionRow, isDecided: Bool, room: ResponseMemoryBudget?
    ) async throws -> HistoryEntry {
        HistoryEntry(
            row: row,
            stored: row.deleted
                ? nil : try await open(row, for: .decided, isDecided: isDecided, room: room),
            isCreation: try index.isCreation(row))
    }
}
