import Foundation
import GRDB
package import LedgerCore

extension Index {
    /// Answers a query as of one commit, as if what the scope does not admit were not there.
    ///
    /// Throws `IndexError.cursorUnusable` for a cursor of another sort, and `.queryTooLarge`.
    package func find(_ query: IndexQuery, in scope: IndexScope = .whole) throws -> IndexPage {
        try read { db in
            let total = query.wantsTotal || query.countOnly ? try count(query, scope, db) : nil
            if query.countOnly {
                guard total != nil else { throw IndexError.queryTooLarge }
                return IndexPage(rows: [], next: nil, total: total)
            }
            for plan in try QueryPlan.make(query, .rows, self, db)
            where try !plan.isTooMuch(planning, db) {
                if let page = try page(query, plan, scope, total: total, db) { return page }
            }
            return IndexPage(rows: [], next: nil, total: total)
        }
    }

    /// `nil` if the plan ran out of candidates that it may look at.
    private func page(
        _ query: IndexQuery, _ plan: QueryPlan, _ scope: IndexScope, total: UInt64?,
        _ db: Database
    ) throws -> IndexPage? {
        let limit = min(max(query.limit, 1), IndexLimits.pageRowsMax)
        var rows = [IndexRow]()
        var last: IndexCursor?
        var hasMore = false
        let isDone = try forEachMatch(plan, scope, type: query.type, db) { row, id in
            if rows.count == limit {
                hasMore = true
                return false
            }
            rows.append(row)
            last = IndexCursor(sort: query.sort, lastUpdatedMs: row.lastUpdatedMs, resource: id)
            return true
        } brokenOff: { row, id in
            hasMore = true
            last = IndexCursor(sort: query.sort, lastUpdatedMs: row.lastUpdatedMs, resource: id)
        }
        guard isDone else { return nil }
        let next = hasMore ? try last.map(cursors.text) : nil
        return IndexPage(rows: rows, next: next, total: total)
    }

    /// `nil` where that takes too long.
    private func count(
        _ query: IndexQuery, _ scope: IndexScope, _ db: Database
    ) throws -> UInt64? {
        let purpose: QueryPlan.Purpose = scope.isWhole ? .number : .judgedNumber
        guard let plan = try QueryPlan.make(query, purpose, self, db).first else { return 0 }
        if scope.isWhole, plan.remaining.isEmpty {
            let statement = try db.makeStatement(sql: "SELECT count(*) FROM (\(plan.sql))")
            let count = try Int64.fetchOne(
                statement, arguments: StatementArguments(plan.arguments))
            return UInt64(count ?? 0)
        }
        var total: UInt64 = 0
        var isWhole = true
        _ = try forEachMatch(plan, scope, type: query.type, db) { _, _ in
            total += 1
            return true
        } brokenOff: { _, _ in
            isWhole = false
        }
        return isWhole ? total : nil
    }

    /// Rows between two looks at the clock.
    static let rowsBetween = 64

    /// Visits the candidates that hold the remaining clauses and are in the scope; `false` stops.
    /// Gives `false` if the plan's candidates were used up before.
    ///
    /// - Parameter brokenOff: gets the last row that was looked at, where that took too long. There
    ///   may be millions that do not match, or that who asks never sees.
    private func forEachMatch(
        _ plan: QueryPlan, _ scope: IndexScope, type: String, _ db: Database,
        _ visit: (IndexRow, _ id: Int64) throws -> Bool,
        brokenOff: (IndexRow, _ id: Int64) -> Void
    ) throws -> Bool {
        let statement = try db.makeStatement(sql: plan.sql)
        let cursor = try Row.fetchCursor(
            statement, arguments: StatementArguments(plan.arguments))
        var candidates = 0
        var end: ContinuousClock.Instant?
        while let row = try cursor.next() {
            candidates += 1
            // To find and sort them may take as long: each further page would begin with that.
            if candidates == 1 {
                // Who sees all finds something sooner, and counts what a hospital has.
                end = ContinuousClock.now + planning.judgesFor * (scope.isWhole ? 10 : 1)
            }
            if candidates > plan.candidatesMax { return false }
            let found = try IndexRow(row, type: type)
            let holds = try row.withUnsafeData(atIndex: IndexRow.entriesColumn) { data in
                try (data ?? Data()).withUnsafeBytes { entries in
                    try plan.remaining.allSatisfy { try $0.holds(for: found, entries: entries) }
                }
            }
            let id: Int64 = row[IndexRow.idColumn]
            if holds, try scope.admits(found), try !visit(found, id) { return true }
            if let end, candidates % Index.rowsBetween == 0, ContinuousClock.now > end {
                brokenOff(found, id)
                return true
            }
        }
        return true
    }
}

extension Index {
    /// Whether a record holds all clauses. A scope may ask this within a query.
    package func holds(_ clauses: [IndexClause], for record: Identifier) throws -> Bool {
        try look { db in
            let row = try Row.fetchOne(
                db,
                sql: "SELECT \(IndexRow.columns), r.entries FROM resources r WHERE r.record = ?",
                arguments: [Data(record.bytes)])
            guard let row else { return false }
            let found = try IndexRow(row, type: "")
            let entries = row[IndexRow.entriesColumn] as Data
            return try clauses.allSatisfy { clause in
                let compiled = try CompiledClause(clause, names, db)
                return try entries.withUnsafeBytes { try compiled.holds(for: found, entries: $0) }
            }
        }
    }
}

extension Index {
    /// SQLite's plan for a query, one step a line: for tests that hold the promise of seeks.
    package func explain(_ query: IndexQuery) throws -> [String] {
        try read { db in
            let plans = try QueryPlan.make(query, .rows, self, db)
            return try plans.filter { try !$0.isTooMuch(planning, db) }.flatMap { plan in
                try Row.fetchAll(
                    db, sql: "EXPLAIN QUERY PLAN " + plan.sql,
                    arguments: StatementArguments(plan.arguments)
                ).map { $0["detail"] as String }
            }
        }
    }
}
