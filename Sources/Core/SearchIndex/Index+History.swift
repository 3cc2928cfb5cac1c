import ChainStore
package import LedgerCore
import SQLite

/// Asks for the versions of many records, newest first, including deletions.
package struct IndexHistoryQuery: Sendable {
    /// `nil` for all types.
    package var type: String?
    /// Only records about these patients; `nil` for all records.
    package var subjects: [Identifier]?
    /// Only versions written at or after this time, in ms since 1970.
    package var sinceMs: Int64?
    /// The most versions of the page.
    package var limit: Int
    /// From the page before.
    package var cursor: String?
    /// Only versions that were the newest at some moment of this period, in ms since 1970.
    package var currentMs = Int64.min...Int64.max

    package init(type: String?, sinceMs: Int64?, limit: Int, cursor: String?) {
        self.type = type
        self.sinceMs = sinceMs
        self.limit = limit
        self.cursor = cursor
    }
}

/// One page of a history.
package struct IndexHistoryPage: Sendable {
    /// Each version with the newest one of its record, by which access is decided.
    package var versions: [(version: IndexVersionRow, newest: IndexRow)] = []
    /// For the page after this one; `nil` on the last.
    package var next: String?
}

extension Index {
    /// A page of a history as of one commit, as if the records that the scope does not admit were
    /// not there. Like a page of a search, it ends early where it takes too long.
    ///
    /// - Throws: `IndexError.cursorUnusable`.
    package func history(
        _ query: IndexHistoryQuery, in scope: IndexScope
    ) throws -> IndexHistoryPage {
        try read { db in
            var among = try query.subjects.map { try resources(about: $0, type: query.type, db) }
            if among == nil, let type = query.type, let bound = scope.bound {
                let missesMax = ScopedSearch.boundedFrom
                if let page = try history(query, among: nil, scope, missesMax: missesMax, db) {
                    return page
                }
                among = try bound(IndexQuery(type: type)).flatMap {
                    try resources(within: $0, type: type, db)
                }
            }
            return try history(query, among: among, scope, missesMax: .max, db)
                ?? IndexHistoryPage()
        }
    }

    /// `nil` once the scope has refused `missesMax` versions more than it has admitted.
    private func history(
        _ query: IndexHistoryQuery, among: [Int64]?, _ scope: IndexScope, missesMax: Int,
        _ db: Database
    ) throws -> IndexHistoryPage? {
        var page = IndexHistoryPage()
        guard let rows = try candidates(query, among: among, db) else { return page }
        var last: [UInt8] = []
        var seen = 0
        var misses = 0
        var end: ContinuousClock.Instant?
        while let row = try rows.next() {
            seen += 1
            end = end ?? ContinuousClock.now + planning.judgesFor * (scope.isWhole ? 10 : 1)
            let type = try names.text(.type, row.integer(IndexVersionRow.typeColumn), db) ?? ""
            if query.type ?? type == type, type != Index.unlistedType {
                let key = [row.integer(0), row.integer(3)].map(SQLValue.integer)
                let version = try db.first(Index.selectByKey, key) {
                    try IndexVersionRow($0, type: type)
                }
                if let version, let newest = try resource(record: version.record),
                    try scope.admits(newest)
                {
                    guard page.versions.count < max(query.limit, 1) else {
                        page.next = try cursors.text(sealing: last)
                        break
                    }
                    page.versions.append((version, newest))
                    last = Index.position(row)
                } else {
                    misses += 1
                    guard misses - page.versions.count < missesMax else { return nil }
                }
            }
            if let end, seen % Index.rowsBetween == 0, ContinuousClock.now > end {
                page.next = try cursors.text(sealing: Index.position(row))
                break
            }
        }
        return page
    }

    /// Some patients' resources, deleted ones too.
    ///
    /// - Parameter type: `nil` for all types.
    private func resources(about subjects: [Identifier], type: String?, _ db: Database) throws
        -> [Int64]
    {
        var keys = subjects.map { PostingKey.subject($0) }
        if let type {
            guard let number = try names.number(.type, type, db) else { return [] }
            keys = keys.map { $0.name(number) }
        }
        return try Postings(db).resources(keys.map { KeyScan($0) })
    }

    /// At least the resources that match a scope's bound, and the deleted ones, which have no
    /// entries to match; `nil` if they are too many to sort.
    private func resources(within bound: IndexClause, type: String, _ db: Database) throws
        -> [Int64]?
    {
        guard let number = try names.number(.type, type, db) else { return [] }
        let clause = try CompiledClause(bound, type: number, names, db)
        guard let seek = try ClauseSeek(clause, type: number, db) else { return nil }
        var ids = try db.all(
            "SELECT id FROM resources WHERE type = ? AND deleted = 1 LIMIT ?",
            [.integer(number), .int(planning.manyRows)]
        ) { $0.integer(0) }
        try seek.forEach(Postings(db)) { id in
            ids.append(id)
            return ids.count < planning.manyRows
        }
        return ids.count < planning.manyRows ? ids.sortedUniquely() : nil
    }

    private static let selectByKey = IndexVersionRow.select { "r.id = ?1 AND \($0).version = ?2" }

    /// The sort key of a row of `candidates`: time, resource and version.
    private static func position(_ row: Row) -> [UInt8] {
        var bytes: [UInt8] = []
        for column in [1, 0, 3] { bytes.append(bigEndian: row.integer(column)) }
        return bytes
    }

    /// The versions to look at, in order; `nil` where there are none. Those of a few resources are
    /// collected and sorted. Otherwise all versions are walked by time, whatever their type.
    ///
    /// It selects only keys, because sorting thousands of whole rows takes a temporary file.
    private func candidates(_ query: IndexHistoryQuery, among: [Int64]?, _ db: Database) throws
        -> RowCursor?
    {
        var key = [query.currentMs.upperBound, .max, .max]
        if let cursor = query.cursor {
            let bytes = try cursors.bytes(opening: cursor)
            guard bytes.count == 24 else { throw IndexError.cursorUnusable }
            key = [0, 8, 16].map { bytes.bigEndian(Int64.self, at: $0) }
        }
        var values = ([query.sinceMs ?? .min] + key).map(SQLValue.integer)
        var few: String?
        if let among {
            few = "r.id IN (SELECT value FROM json_each(?5))"
            values.append(among.json)
        } else if let name = query.type {
            guard let type = try names.number(.type, name, db) else { return nil }
            let count = try db.integer(
                "SELECT count(*) FROM (SELECT 1 FROM resources WHERE type = ? LIMIT ?)",
                [.integer(type), .int(planning.manyRows)])
            if count ?? 0 < planning.manyRows { few = "r.type = \(type)" }
        }
        let since = query.currentMs.lowerBound
        let select = IndexVersionRow.select(isByTime: few == nil, isKeyOnly: true) { version in
            let isNewest = version == "r"
            let id = isNewest ? "r.id" : "v.resource"
            // The unary `+` keeps SQLite from walking all resources by time for a few of them.
            let time = (few == nil ? "" : "+") + version + ".last_updated"
            let wasCurrent = """
                r.last_updated > \(since) AND NOT EXISTS (SELECT 1 FROM earlier_versions n
                    WHERE n.resource = r.id AND n.version > v.version
                        AND n.last_updated <= \(since))
                """
            return """
                \(time) BETWEEN ?1 AND ?2 AND (\(time), \(id), \(version).version) < (?2, ?3, ?4)
                    AND \(few ?? "1") AND \(isNewest || since == .min ? "1" : wasCurrent)
                """
        }
        return try db.rows(select + " ORDER BY last_updated DESC, id DESC, version DESC", values)
    }
}
