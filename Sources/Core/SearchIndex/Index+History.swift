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
    /// Each version with the newest one of its record, by which access is decided, and with its
    /// place for `Index.historyCursor`.
    package var versions: [(version: IndexVersionRow, newest: IndexRow, place: [UInt8])] = []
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
            guard let type = query.type, query.subjects == nil else {
                let among = try query.subjects.map {
                    try resources(about: $0, type: query.type, db)
                }
                return try history(query, among: among, scope, Attempt(), db)
            }
            return try Attempt.choose(for: IndexQuery(type: type), in: scope) { attempt in
                let among = try attempt.reach.flatMap {
                    try resources(within: $0.clause, type: type, db)
                }
                return try history(query, among: among, scope, attempt, db)
            }
        }
    }

    /// The `IndexHistoryQuery.cursor` that follows a version of a page.
    package func historyCursor(after place: [UInt8]) throws -> String {
        try cursors.text(sealing: place)
    }

    private func history(
        _ query: IndexHistoryQuery, among: [Int64]?, _ scope: IndexScope, _ attempt: Attempt,
        _ db: Database
    ) throws -> IndexHistoryPage {
        var page = IndexHistoryPage()
        guard let rows = try candidates(query, among: among, db) else { return page }
        var seen = 0
        var end: ContinuousClock.Instant?
        while let row = try rows.next() {
            seen += 1
            end = end ?? ContinuousClock.now + planning.judgesFor * (scope.isWhole ? 10 : 1)
            let type = try names.text(.type, row.integer(IndexVersionRow.typeColumn), db) ?? ""
            if query.type ?? type == type, type != Index.unlistedType {
                guard attempt.mayVisit() else { break }
                let key = [row.integer(0), row.integer(3)].map(SQLValue.integer)
                let version = try db.first(Index.selectByKey, key) {
                    try IndexVersionRow($0, type: type)
                }
                if let version, let newest = try resource(record: version.record),
                    try attempt.admits(newest, in: scope)
                {
                    if page.versions.count >= query.limit, let last = page.versions.last {
                        page.next = try historyCursor(after: last.place)
                        break
                    }
                    page.versions.append((version, newest, Index.position(row)))
                }
            }
            if let end, seen % Index.rowsBetween == 0, ContinuousClock.now > end {
                page.next = try historyCursor(after: Index.position(row))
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

    private static let selectByKey = IndexVersionRow.select { "r.id = ?1 AND \($0).version = ?2" }

    /// The sort key of a row of `candidates`: time, resource and version.
    private static func position(_ row: Row) -> [UInt8] {
        var bytes: [UInt8] = []
        for column in [1, 0, 3] { bytes.append(bigEndian: row.integer(column)) }
        return bytes
    }

    /// The versions to look at, in order; `nil` where there are none. They may be of other types.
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
        var sources = VersionSource.all
        if let among {
            sources = VersionSource.sorted(where: "r.id IN (SELECT value FROM json_each(?5))")
            values.append(among.json)
        } else if let name = query.type {
            guard let type = try names.number(.type, name, db) else { return nil }
            let revised = try db.integer(
                """
                SELECT count(*) FROM (SELECT 1 FROM resources INDEXED BY resources_revised
                    WHERE type = ? AND version > 1 LIMIT ?)
                """, [.integer(type), .int(planning.manyRows)])
            let areFew = Int(revised ?? 0) < planning.manyRows
            sources = VersionSource.ofType(type, areFewRevised: areFew)
        }
        let selects = sources.map { $0.select(currentSince: query.currentMs.lowerBound) }
        let order = " ORDER BY last_updated DESC, id DESC, version DESC"
        return try db.rows(selects.joined(separator: " UNION ALL ") + order, values)
    }
}

/// Where a history finds either the newest versions `r` or the earlier versions `v`.
private struct VersionSource {
    let isNewest: Bool
    let tables: String
    var condition = "1"
    /// Whether an index has them by time. Otherwise they are collected and sorted.
    var isByTime = true

    private static let join = "CROSS JOIN earlier_versions v ON r.id = v.resource"
    private static let allEarlier = VersionSource(
        isNewest: false,
        tables: "earlier_versions v INDEXED BY earlier_versions_in_history "
            + "CROSS JOIN resources r ON r.id = v.resource")

    static let all = [
        VersionSource(isNewest: true, tables: "resources r INDEXED BY resources_in_history"),
        allEarlier,
    ]

    /// The versions of a few resources.
    static func sorted(where condition: String) -> [VersionSource] {
        [
            VersionSource(
                isNewest: true, tables: "resources r", condition: condition, isByTime: false),
            VersionSource(
                isNewest: false, tables: "resources r " + join, condition: condition,
                isByTime: false),
        ]
    }

    /// No index has a type's earlier versions, so those of all types are walked unless it has few.
    static func ofType(_ type: Int64, areFewRevised: Bool) -> [VersionSource] {
        let newest = [0, 1].map { (deleted: Int) in
            VersionSource(
                isNewest: true, tables: "resources r INDEXED BY resources_by_time",
                condition: "r.type = \(type) AND r.deleted = \(deleted)")
        }
        let few = VersionSource(
            isNewest: false, tables: "resources r INDEXED BY resources_revised " + join,
            condition: "r.type = \(type) AND r.version > 1", isByTime: false)
        return newest + [areFewRevised ? few : allEarlier]
    }

    /// Selects id, time, type and version, from the time `?1` to before the position `?2, ?3, ?4`.
    ///
    /// - Parameter since: versions that were replaced by then are left out.
    func select(currentSince since: Int64) -> String {
        let version = isNewest ? "r" : "v"
        let id = isNewest ? "r.id" : "v.resource"
        // The unary `+` keeps SQLite from walking all resources by time for a few of them.
        let time = (isByTime ? "" : "+") + version + ".last_updated"
        let wasCurrent = """
            r.last_updated > \(since) AND NOT EXISTS (SELECT 1 FROM earlier_versions n
                WHERE n.resource = r.id AND n.version > v.version AND n.last_updated <= \(since))
            """
        return """
            SELECT \(id) AS id, \(version).last_updated AS last_updated, r.type,
                \(version).version AS version
            FROM \(tables)
            WHERE \(time) BETWEEN ?1 AND ?2 AND (\(time), \(id), \(version).version) < (?2, ?3, ?4)
                AND \(condition) AND \(isNewest || since == .min ? "1" : wasCurrent)
            """
    }
}
