import NodeSupport
package import SearchIndex

extension RecordIndex {
    /// A page of the versions of many records, newest first, each with its record as it is now.
    package func history(
        _ query: IndexHistoryQuery, in scope: IndexScope
    ) throws -> (versions: [(row: VersionRow, of: FoundRecord)], nextCursor: String?) {
        do {
            let page = try ask { try $0.history(query, in: scope) }
            return (try page.versions.map { (row($0.version), try found($0.newest)) }, page.next)
        } catch IndexError.cursorUnusable {
            throw NodeError(
                .badRequest, "the _cursor is not valid for this history",
                hint: "follow the page's next link unchanged")
        }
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
        var before = try asked.before()
        var sinceMs = asked.sinceMs
        var total = Int?.none
        let period = asked.currentMs
        if period != Int64.min...Int64.max, let row = try index.current(type: type, fhirID: id) {
            let rows = try index.history(record: row.record)
                .filter { $0.lastUpdatedMs <= period.upperBound }
            let first = rows.first { $0.lastUpdatedMs <= period.lowerBound }
            let oldestMs = max(sinceMs ?? .min, first?.lastUpdatedMs ?? .min)
            before = min(before ?? .max, (rows.first?.version ?? 0) + 1)
            sinceMs = oldestMs
            total = rows.count { $0.lastUpdatedMs >= oldestMs }
        }
        let page =
            if let reader {
                try await reader.history(
                    type: type, id: id, count: asked.count, before: before, sinceMs: sinceMs)
            } else {
                try await history(
                    type: type, id: id, count: asked.count, before: before, sinceMs: sinceMs)
            }
        guard let total, page.erasure == nil else { return page }
        return HistoryPage(versions: page.versions, total: total, nextCursor: page.nextCursor)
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
