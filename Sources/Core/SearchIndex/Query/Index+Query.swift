package import LedgerCore
import SQLite

extension Index {
    /// Answers a query as of one commit, as if what the scope does not admit were not there.
    ///
    /// Throws `IndexError.cursorUnusable` for a cursor of another sort, and `.queryTooLarge`.
    package func find(_ query: IndexQuery, in scope: IndexScope = .whole) throws -> IndexPage {
        try find([query], in: scope)
    }

    /// Answers queries of several types, which differ only in their clauses, as one merged page.
    package func find(_ queries: [IndexQuery], in scope: IndexScope) throws -> IndexPage {
        guard let first = queries.first else { return IndexPage(rows: [], next: nil, total: 0) }
        // Validate first: the index's contents, hidden or not, must not influence a refusal.
        let cursor =
            first.countOnly
            ? nil : try first.cursor.map { try cursors.cursor($0, sort: first.sort) }
        guard
            queries.allSatisfy({ IndexClause.all($0.clauses).values <= IndexLimits.alternativesMax }
            )
        else {
            throw IndexError.queryTooLarge
        }
        return try read { db in
            let planners = try queries.compactMap {
                try QueryPlanner($0, after: cursor, scope, self, db)
            }
            let run = QueryRun(matcher: Matcher(db, scope, for: planning.judgesFor))
            if first.countOnly {
                guard let total = try run.count(planners, atMost: nil) else {
                    throw IndexError.queryTooLarge
                }
                return IndexPage(rows: [], next: nil, total: UInt64(total))
            }
            let limit = min(max(first.limit, 1), IndexLimits.pageRowsMax)
            let (matches, end) = try run.page(planners, limit: limit)
            let total: Int? =
                if !first.wantsTotal {
                    nil
                } else if first.cursor == nil, end == nil {
                    matches.count
                } else {
                    try run.count(planners, atMost: first.countsFewOnly ? planning.countMax : nil)
                }
            var known = Set<Identifier>()
            return IndexPage(
                rows: matches.map(\.row), next: try end.map(cursors.text),
                total: total.map(UInt64.init),
                linked: matches.flatMap(\.linked).filter { known.insert($0.record).inserted })
        }
    }

    /// Visits every match of a query as of one commit, in no order and however long it takes. It
    /// reads only the columns that an access decision needs.
    ///
    /// - Parameters:
    ///   - chains: what the query's chains may pass through.
    ///   - visit: gets `IndexRow.access` as bytes that are valid during the call.
    package func scan(
        _ query: IndexQuery, chains: IndexScope,
        _ visit: (_ record: Identifier, _ subject: Identifier?, UnsafeRawBufferPointer) throws ->
            Void
    ) throws {
        guard IndexClause.all(query.clauses).values <= IndexLimits.alternativesMax else {
            throw IndexError.queryTooLarge
        }
        try read { db in
            guard let plan = try QueryPlanner(query, after: nil, chains, self, db)?.countPlan()
            else { return }
            let matcher = Matcher(db, chains, for: planning.judgesFor)
            let rows = try db.rows(plan.sql, plan.arguments)
            while let row = try rows.next() {
                guard try matcher.holds(plan.remaining, Candidate(row: row)) else { continue }
                guard let record = row.identifier(1) else {
                    throw IndexError.malformed(
                        table: "resources", row: row.integer(IndexRow.idColumn))
                }
                try visit(record, row.identifier(8), row.buffer(10))
            }
        }
    }

    /// Whether a record matches all clauses. An `IndexScope` may call this within a query.
    package func holds(_ clauses: [IndexClause], for record: Identifier) throws -> Bool {
        try look { db in
            try db.first(Candidate.select + "resources r WHERE r.record = ?", [.blob(record.bytes)])
            { row in
                let clause = try CompiledClause(
                    .all(clauses), type: row.integer(IndexRow.typeColumn), names, db)
                return try Matcher(db, .whole, for: planning.judgesFor).holds(
                    clause, Candidate(row: row))
            } ?? false
        }
    }

    /// SQLite's plan for a query, one step a line, so that tests can verify index seeks.
    package func explain(_ query: IndexQuery) throws -> [String] {
        try read { db in
            guard let planner = try QueryPlanner(query, after: nil, .whole, self, db) else {
                return []
            }
            return try planner.pagePlans.filter { try !planner.isTooMuch($0) }.flatMap { plan in
                try db.all("EXPLAIN QUERY PLAN " + plan.sql, plan.arguments) { $0.text(3) }
            }
        }
    }

    /// Rows between two deadline checks.
    static let rowsBetween = 64
}
