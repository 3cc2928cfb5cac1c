import Foundation
import GRDB
package import LedgerCore

extension Index {
    /// Answers a query as of one commit, as if what the scope does not admit were not there.
    ///
    /// Throws `IndexError.cursorUnusable` for a cursor of another sort, and `.queryTooLarge`.
    package func find(_ query: IndexQuery, in scope: IndexScope = .whole) throws -> IndexPage {
        try find([query], in: scope)
    }

    /// The same for queries of several types that agree in all but their clauses: one page of all.
    package func find(_ queries: [IndexQuery], in scope: IndexScope) throws -> IndexPage {
        guard let first = queries.first else { return IndexPage(rows: [], next: nil, total: 0) }
        // Before the index is asked: what it holds, hidden or not, must not decide about a refusal.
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

    /// Whether a record holds all clauses. A scope may ask this within a query.
    package func holds(_ clauses: [IndexClause], for record: Identifier) throws -> Bool {
        try look { db in
            let row = try Row.fetchOne(
                db, sql: Candidate.select + "resources r WHERE r.record = ?",
                arguments: [Data(record.bytes)])
            guard let row else { return false }
            let clause = try CompiledClause(
                .all(clauses), type: row[IndexRow.typeColumn], names, db)
            return try Matcher(db, .whole, for: planning.judgesFor).holds(
                clause, Candidate(row: row))
        }
    }

    /// SQLite's plan for a query, one step a line: for tests that hold the promise of seeks.
    package func explain(_ query: IndexQuery) throws -> [String] {
        try read { db in
            guard let planner = try QueryPlanner(query, after: nil, .whole, self, db) else {
                return []
            }
            return try planner.pagePlans.filter { try !planner.isTooMuch($0) }.flatMap { plan in
                try Row.fetchAll(
                    db, sql: "EXPLAIN QUERY PLAN " + plan.sql,
                    arguments: StatementArguments(plan.arguments)
                ).map { $0["detail"] as String }
            }
        }
    }

    /// Rows between two looks at the clock.
    static let rowsBetween = 64
}
