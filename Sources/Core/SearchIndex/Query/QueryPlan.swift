import SQLite

/// Where the candidates of a query come from, and what is still to be tested on each.
struct QueryPlan {
    enum Source {
        /// Rows of `Candidate.select`, from a scan of all resources of the type.
        case inOrder(SQLSelect)
        /// The resources of a seek, in the order of a sort, after a cursor.
        case collected(SoughtRows, IndexSort, after: IndexCursor?)
        /// The resources of each scan in turn, in the order of its keys.
        case along([KeyScan], isDescending: Bool)
    }

    let source: Source
    let type: Int64
    let remaining: CompiledClause
    /// After this many candidates the next plan is tried from the start.
    var candidatesMax = Int.max
    /// The rows that the plan collects, if they may be too many. A walk reads only those.
    var collected: SoughtRows?
    /// Whether it is `SortOrder.walk`.
    var followsFirstKey = false
    /// If known, all resources that can match, ascending. A walk passes the keys of the others.
    var among: [Int64]?
    /// After this many keys of a walk the next plan is tried from the start.
    var keysMax = Int.max
    /// Whether a candidate is dealt with by its id, so that its row need not be read.
    var takesUnread: (Int64) -> Bool = { _ in false }

    /// What to do with a key of `Source.along`, before its row is read.
    enum Step { case read, skip, endScan }

    /// Whether a resource can match.
    func considers(_ resource: Int64) -> Bool { among?.containsSorted(resource) ?? true }

    static let selectCandidate =
        Candidate.select + "resources r WHERE r.id = ? AND r.type = ? AND r.deleted = 0"

    /// Visits the candidates until `visit` returns `false`.
    ///
    /// - Returns: whether it came to the end of everything.
    @discardableResult
    func forEach(
        _ postings: Postings, step: (KeyBytes) -> Step = { _ in .read },
        _ visit: (Candidate) throws -> Bool
    ) throws -> Bool {
        func visitAll(_ select: SQLSelect) throws -> Bool {
            let rows = try postings.db.rows(select.sql, select.arguments)
            while let row = try rows.next() {
                guard try visit(Candidate(row)) else { return false }
            }
            return true
        }
        switch source {
        case .inOrder(let select): return try visitAll(select)
        case .collected(let rows, let sort, let cursor):
            let ids = try rows.ids(postings)
            let statement = try postings.db.statement(Self.selectCandidate)
            guard sort == .creation else {
                return try forEach(ids, by: sort, after: cursor, postings.db) {
                    try read($0, statement, visit)
                }
            }
            return try ids.drop { $0 <= cursor?.resource ?? 0 }.allSatisfy {
                try read($0, statement, visit)
            }
        case .along(let scans, let isDescending):
            let statement = try postings.db.statement(Self.selectCandidate)
            var isComplete = true
            var goesOn = true
            for scan in scans where goesOn {
                let isAtEnd = try postings.forEachSorted(scan, isDescending: isDescending) { key in
                    let step = step(key)
                    if step == .read { goesOn = try read(key.resource, statement, visit) }
                    return goesOn && step != .endScan
                }
                isComplete = isComplete && isAtEnd
            }
            return isComplete
        }
    }

    /// Visits ascending ids in the order of time. It first looks for them among as many of the
    /// type's next resources, which fills most pages, and only then sorts the rest.
    private func forEach(
        _ ids: [Int64], by sort: IndexSort, after cursor: IndexCursor?, _ db: Database,
        _ visit: (Int64) throws -> Bool
    ) throws -> Bool {
        var cursor = cursor
        let next = sort.select(firstIds: ids.count, type: type, after: cursor)
        let rows = try db.rows(next.sql, next.arguments)
        while let row = try rows.next() {
            let id = row.integer(0)
            cursor = IndexCursor(sort: sort, lastUpdatedMs: row.integer(1), resource: id)
            if ids.containsSorted(id), try !visit(id) { return false }
        }
        let rest = sort.select(idsAmong: ids, type: type, after: cursor)
        return try db.all(rest.sql, rest.arguments) { $0.integer(0) }.allSatisfy(visit)
    }

    private func read(_ id: Int64, _ statement: Statement, _ visit: (Candidate) throws -> Bool)
        throws -> Bool
    {
        guard !takesUnread(id) else { return true }
        return try statement.first([.integer(id), .integer(type)]) { try visit(Candidate($0)) }
            ?? true
    }
}

/// The row ids of a seek, found at most once for a page and its total.
final class SoughtRows {
    let seek: ClauseSeek
    /// The result of `ids`, once it is known.
    var found: [Int64]?

    /// - Parameter found: the result of `ids`, if it is known; it may lack those that cannot match.
    init(_ seek: ClauseSeek, found: [Int64]?) {
        self.seek = seek
        self.found = found
    }

    /// Ascending, and each once.
    func ids(_ postings: Postings) throws -> [Int64] {
        if let found { return found }
        var ids = [Int64]()
        try seek.forEach(postings) { id in
            ids.append(id)
            return true
        }
        ids = ids.sortedUniquely()
        found = ids
        return ids
    }

    func count(_ postings: Postings) throws -> Int {
        try found?.count ?? ResourceSet(seek, postings, keysMax: .max)?.count ?? 0
    }
}

extension IndexSort {
    /// All undeleted resources of a type in this order, or by creation if it has keys.
    func select(type: Int64, after cursor: IndexCursor?) -> SQLSelect {
        let index = isByTime ? "resources_by_time" : "resources_in_order"
        let (after, arguments) = condition(after: cursor, time: "r.last_updated")
        return SQLSelect(
            sql: Candidate.select
                + "resources r INDEXED BY \(index) WHERE r.type = ? AND r.deleted = 0 \(after) "
                + "ORDER BY \(order(time: "r.last_updated"))",
            arguments: [.integer(type)] + arguments)
    }

    /// The ids and times of the next resources of a type by time, without reading their rows.
    fileprivate func select(firstIds count: Int, type: Int64, after cursor: IndexCursor?)
        -> SQLSelect
    {
        let (after, arguments) = condition(after: cursor, time: "r.last_updated")
        return SQLSelect(
            sql: "SELECT r.id, r.last_updated FROM resources r INDEXED BY resources_by_time "
                + "WHERE r.type = ? AND r.deleted = 0 \(after) "
                + "ORDER BY \(order(time: "r.last_updated")) LIMIT ?",
            arguments: [.integer(type)] + arguments + [.int(count)])
    }

    /// Selects only ids, because sorting thousands of whole rows takes a temporary file. The unary
    /// `+` keeps SQLite from scanning all resources of the type instead.
    fileprivate func select(idsAmong ids: [Int64], type: Int64, after cursor: IndexCursor?)
        -> SQLSelect
    {
        let (after, arguments) = condition(after: cursor, time: "+r.last_updated")
        return SQLSelect(
            sql: "SELECT r.id FROM resources r "
                + "WHERE \(IndexRow.among) AND +r.type = ? AND +r.deleted = 0 \(after) "
                + "ORDER BY \(order(time: "+r.last_updated"))",
            arguments: [ids.json, .integer(type)] + arguments)
    }

    private var isByTime: Bool { self == .lastUpdatedAscending || self == .lastUpdatedDescending }

    private func order(time: String) -> String {
        switch self {
        case .creation, .keys: "r.id"
        case .lastUpdatedAscending: "\(time), r.id"
        case .lastUpdatedDescending: "\(time) DESC, r.id DESC"
        }
    }

    private func condition(after cursor: IndexCursor?, time: String) -> (String, [SQLValue]) {
        guard let cursor else { return ("", []) }
        guard isByTime else { return ("AND r.id > ?", [.integer(cursor.resource)]) }
        return (
            "AND (\(time), r.id) \(self == .lastUpdatedAscending ? ">" : "<") (?, ?)",
            [.integer(cursor.lastUpdatedMs), .integer(cursor.resource)]
        )
    }
}

extension [Int64] {
    /// Whether ascending numbers contain one.
    fileprivate func containsSorted(_ number: Int64) -> Bool {
        let place = partitioningIndex { $0 >= number }
        return place < count && self[place] == number
    }
}
