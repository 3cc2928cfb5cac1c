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
            let search = try ScopedSearch(queries, after: cursor, scope, self, Postings(db))
            let countMax = first.countsFewOnly ? planning.countMax : nil
            if first.countOnly {
                let total = try search.count(atMost: countMax)
                guard total != nil || first.countsFewOnly else { throw IndexError.queryTooLarge }
                return IndexPage(rows: [], next: nil, total: total.map(UInt64.init))
            }
            let limit = min(max(first.limit, 1), IndexLimits.pageRowsMax)
            let (matches, end) = try search.page(limit: limit)
            let total: Int? =
                if !first.wantsTotal {
                    nil
                } else if first.cursor == nil, end == nil {
                    matches.count
                } else {
                    try search.count(atMost: countMax)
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
            let postings = try Postings(db)
            guard
                let plan = try QueryPlanner(query, after: nil, chains, self, postings)?.countPlan()
            else { return }
            let matcher = Matcher(postings, chains, for: planning.judgesFor)
            try plan.forEach(postings) { candidate in
                guard try matcher.holds(plan.remaining, candidate) else { return true }
                let row = candidate.row
                guard let record = row.identifier(1) else {
                    throw IndexError.malformed(table: "resources", row: candidate.id)
                }
                try visit(record, row.identifier(8), row.buffer(10))
                return true
            }
        }
    }

    /// Whether a record matches all clauses. An `IndexScope` may call this within a query.
    package func holds(_ clauses: [IndexClause], for record: Identifier) throws -> Bool {
        try look { db in
            try lookUp(Self.selectCandidate, record: record, db) { row in
                let clause = try CompiledClause(
                    .all(clauses), type: row.integer(IndexRow.typeColumn), names, db)
                return try Matcher(Postings(db), .whole, for: planning.judgesFor).holds(
                    clause, Candidate(row))
            } ?? false
        }
    }

    private static let selectCandidate = Candidate.select + "resources r " + Postings.ofRecord

    /// Where the plans for a query's first page take their candidates from, for tests.
    func sources(of query: IndexQuery) throws -> [QueryPlan.Source] {
        try read { db in
            guard let planner = try QueryPlanner(query, after: nil, .whole, self, Postings(db))
            else { return [] }
            return try planner.pagePlans.filter { try !planner.isTooMuch($0) }.map(\.source)
        }
    }

    /// Rows between two deadline checks.
    static let rowsBetween = 64
}
