import SQLite

/// Where the candidates of a query come from, and what is still to be tested on each.
struct QueryPlan {
    var sql: String
    let arguments: [SQLValue]
    let remaining: CompiledClause
    /// After this many candidates the next plan is tried from the start.
    var candidatesMax = Int.max
    /// The seek whose rows the plan collects, if they may be too many.
    var collected: ClauseSeek?
    var entriesColumn = IndexRow.entriesColumn
    /// Whether it is `SortOrder.walk`.
    var followsFirstKey = false

    /// Leaves out the columns that `remaining` does not test, for a count that needs no others.
    mutating func selectEntriesOnly() {
        let testsEntries = remaining.conjuncts.allSatisfy {
            if case .entry = $0 { true } else { false }
        }
        guard testsEntries, sql.hasPrefix(Candidate.select) else { return }
        sql =
            Candidate.selectEntries
            + String(Substring(sql.utf8.dropFirst(Candidate.select.utf8.count)))
        entriesColumn = 1
    }
}

/// Chooses how a query is answered.
///
/// There are three strategies. *Collect*: sort the rows of the most selective clause and test the
/// others. *Along a key*: scan the rows of an exact value, already in creation order, until the
/// page is full. *In order*: if no clause is selective, scan and test all resources in order; if
/// that does not fill a page soon, collect after all, unless there are millions of rows. Counting
/// scans to the end by the cheapest strategy.
struct QueryPlanner {
    let query: IndexQuery
    let order: SortOrder
    let cursor: IndexCursor?
    /// All that must hold.
    let clauses: [CompiledClause]
    private let type: Int64
    private let planning: IndexPlanning
    private let db: Database
    private var driver: Driver?

    /// The clause whose rows are the candidates.
    private struct Driver {
        let seek: ClauseSeek
        /// Counted no further than `IndexPlanning.manyRows`.
        let rows: Int
        /// The clauses still to be tested on its rows.
        let remaining: [CompiledClause]
    }

    /// `nil` if nothing can match.
    init?(
        _ query: IndexQuery, after cursor: IndexCursor?, _ scope: IndexScope, _ index: Index,
        _ db: Database
    ) throws {
        guard let type = try index.names.number(.type, query.type, db) else { return nil }
        let whole = try CompiledClause(.all(query.clauses), type: type, index.names, db)
        guard !whole.isNever else { return nil }
        self.query = query
        self.type = type
        planning = index.planning
        self.db = db
        // Chains cost most, and so are tested last.
        clauses =
            whole.conjuncts.filter { !$0.followsReferences }
            + whole.conjuncts.filter(\.followsReferences)
        order = try SortOrder(query.sort, index.names, db)
        self.cursor = cursor
        var steps = 0
        let seeks = clauses.map { ClauseSeek($0, type: type, steps: &steps) }
        guard let (place, rows) = try chooseDriver(seeks), var seek = seeks[place] else { return }
        var remaining = clauses
        if seek.isExact, scope.isWhole || !clauses[place].followsReferences {
            remaining.remove(at: place)
        }
        if query.wantsTotal, rows < planning.manyRows, clauses[place].followsReferences,
            !seek.looksAtAll
        {
            seek = try seek.evaluated(db)
        }
        driver = Driver(seek: seek, rows: rows, remaining: remaining)
    }

    /// The plans to try for a page, one after the other.
    var pagePlans: [QueryPlan] {
        guard !order.hasKeys else {
            // Sorting by keys takes every match, unless an index has the order of the first.
            guard driver?.rows ?? .max >= planning.manyRows / 10,
                let walk = order.walk(type: type, after: cursor, clauses)
            else { return plans(.creation, after: nil) }
            let first = QueryPlan(
                sql: walk.sql, arguments: walk.arguments, remaining: .all(clauses),
                candidatesMax: 4 * planning.walkMax + query.limit, followsFirstKey: true)
            return [first] + plans(.creation, after: nil)
        }
        let plans = plans(query.sort, after: cursor)
        guard plans.count > 1, var first = plans.last else { return plans }
        first.candidatesMax = planning.walkMax
        return [first] + plans
    }

    /// The plan that visits every match.
    func countPlan() throws -> QueryPlan? {
        try plans(.creation, after: nil).first { try !isTooMuch($0) }
    }

    /// SQL for the row ids of the matches, if the index alone can answer.
    var numbers: ClauseSeek.Condition? {
        guard let driver else {
            let all = "SELECT id FROM resources WHERE type = ? AND deleted = 0"
            return clauses.isEmpty
                ? ClauseSeek.Condition(sql: all, arguments: [.integer(type)]) : nil
        }
        guard driver.remaining.isEmpty else { return nil }
        let seek = driver.seek
        let sql = seek.ordered == nil ? "SELECT DISTINCT * FROM (\(seek.sql))" : seek.sql
        return ClauseSeek.Condition(sql: sql, arguments: seek.arguments)
    }

    /// Whether counting would look at so many rows.
    func hasCandidates(atLeast limit: Int) throws -> Bool {
        guard let driver else {
            return try count(
                "SELECT id FROM resources WHERE type = ? AND deleted = 0", [.integer(type)], limit)
                == limit
        }
        guard limit > planning.manyRows, driver.rows == planning.manyRows else {
            return driver.rows >= limit
        }
        return try cost(of: driver.seek, limit) == limit
    }

    /// Whether to skip a plan that would collect millions of rows, which cannot be interrupted and
    /// ties up a reader. The check takes about 30 ms, so it runs only when a plan is tried.
    func isTooMuch(_ plan: QueryPlan) throws -> Bool {
        guard let seek = plan.collected else { return false }
        return try cost(of: seek, planning.collectMax) >= planning.collectMax
    }

    func count(_ sql: String, _ arguments: [SQLValue], _ limit: Int) throws -> Int {
        Int(try db.integer("SELECT count(*) FROM (\(sql) LIMIT ?)", arguments + [.int(limit)]) ?? 0)
    }

    private func cost(of seek: ClauseSeek, _ limit: Int) throws -> Int {
        try count(seek.cost.sql, seek.cost.arguments, limit)
    }

    /// Whether a seek has more than so many rows. Skipping them costs less than counting them.
    private func exceeds(_ seek: ClauseSeek, _ rows: Int) throws -> Bool {
        let cost = seek.cost
        return try db.integer(cost.sql + " LIMIT 1 OFFSET ?", cost.arguments + [.int(rows)])
            != nil
    }

    /// Plans that give every match in an order that SQL can produce; the last is never skipped.
    private func plans(_ sort: IndexSort, after cursor: IndexCursor?) -> [QueryPlan] {
        let builder = Builder(type: type, sort: sort, cursor: cursor)
        guard let driver else { return [builder.inOrder(clauses)] }
        if sort == .creation, let plan = builder.alongKey(driver.seek, driver.remaining) {
            return [plan]
        }
        var collecting = builder.collect(driver.seek, driver.remaining)
        if driver.rows < planning.manyRows { return [collecting] }
        collecting.collected = driver.seek
        return [collecting, builder.inOrder(clauses)]
    }

    /// The clause with the fewest rows, counted no further than needed. One that must look at every
    /// value is not counted, and is taken only if the others have many.
    private func chooseDriver(_ seeks: [ClauseSeek?]) throws -> (index: Int, rows: Int)? {
        let sought = seeks.indices.filter { seeks[$0]?.looksAtAll == false }
        let scanned = seeks.indices.first { seeks[$0]?.looksAtAll == true }
        for bound in [planning.fewRows, planning.manyRows] {
            var best: (index: Int, rows: Int)?
            for index in sought {
                guard let seek = seeks[index] else { continue }
                // A few rows are tested quickly, so another clause is better only if it has far
                // fewer.
                if let best, best.rows < planning.fewRows, try exceeds(seek, best.rows / 4) {
                    continue
                }
                let rows = try cost(of: seek, min(bound, best?.rows ?? bound))
                // If both clauses have many rows, prefer the one whose rows are already in order.
                let isBetter = best.map { best in
                    rows < best.rows || (rows == bound && seeks[best.index]?.ordered == nil)
                }
                if isBetter ?? true { best = (index, rows) }
            }
            if let best, best.rows < bound { return best }
            if bound == planning.manyRows, scanned == nil, let best { return best }
        }
        return scanned.map { ($0, 0) }
    }
}

/// Puts the SQL together.
private struct Builder {
    let type: Int64
    let sort: IndexSort
    let cursor: IndexCursor?

    func collect(_ seek: ClauseSeek, _ remaining: [CompiledClause]) -> QueryPlan {
        // The unary `+` keeps SQLite from scanning all resources of the type instead.
        let condition = "r.id IN (\(seek.sql)) AND +r.type = ? AND +r.deleted = 0"
        let (after, arguments) = afterCursor(time: "+r.last_updated", id: "r.id")
        return QueryPlan(
            sql: Candidate.select
                + "resources r WHERE \(condition) \(after) ORDER BY \(order(sign: "+"))",
            arguments: seek.arguments + [.integer(type)] + arguments, remaining: .all(remaining))
    }

    func alongKey(_ seek: ClauseSeek, _ remaining: [CompiledClause]) -> QueryPlan? {
        guard let (table, condition) = seek.ordered else { return nil }
        let (after, arguments) = afterCursor(time: "", id: "k.resource")
        return QueryPlan(
            sql: Candidate.select
                + "\(table) k CROSS JOIN resources r ON r.id = k.resource "
                + "WHERE k.type = ? AND k.parameter = ? AND \(condition) "
                + "AND +r.deleted = 0 \(after) ORDER BY k.resource",
            arguments: seek.arguments + arguments, remaining: .all(remaining))
    }

    func inOrder(_ remaining: [CompiledClause]) -> QueryPlan {
        let index = sort == .creation ? "resources_in_order" : "resources_by_time"
        let (after, arguments) = afterCursor(time: "r.last_updated", id: "r.id")
        return QueryPlan(
            sql: Candidate.select
                + "resources r INDEXED BY \(index) WHERE r.type = ? AND r.deleted = 0 \(after) "
                + "ORDER BY \(order(sign: ""))",
            arguments: [.integer(type)] + arguments, remaining: .all(remaining))
    }

    private func order(sign: String) -> String {
        switch sort {
        case .creation, .keys: "r.id"
        case .lastUpdatedAscending: "\(sign)r.last_updated, r.id"
        case .lastUpdatedDescending: "\(sign)r.last_updated DESC, r.id DESC"
        }
    }

    private func afterCursor(time: String, id: String) -> (String, [SQLValue]) {
        guard let cursor else { return ("", []) }
        switch sort {
        case .creation, .keys: return ("AND \(id) > ?", [.integer(cursor.resource)])
        case .lastUpdatedAscending, .lastUpdatedDescending:
            let sign = sort == .lastUpdatedAscending ? ">" : "<"
            return (
                "AND (\(time), \(id)) \(sign) (?, ?)",
                [.integer(cursor.lastUpdatedMs), .integer(cursor.resource)]
            )
        }
    }
}
