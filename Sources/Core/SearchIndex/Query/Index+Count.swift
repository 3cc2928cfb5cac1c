import SQLite

extension Index {
    /// Rows that a count reads as of one commit: 0.1 s from a disk.
    private static let countedAtOnce = 2_048

    /// Counts a query's matches, however many there are. It intersects the postings of the clauses,
    /// and reads only the rows that those cannot judge. Blocking, but it yields between short
    /// reads, so that other tasks of its executor and erasures go on.
    ///
    /// A resource that is written meanwhile may or may not be counted.
    package func count(_ query: IndexQuery, in scope: IndexScope) async throws -> Int {
        guard let (candidates, clauses) = try read({ try findCandidates(query, scope, $0) }) else {
            return 0
        }
        guard !clauses.isEmpty || !scope.isWhole else { return candidates.count }
        var total = 0
        var next = candidates.first(from: 0)
        while next != nil {
            await Task.yield()
            try Task.checkCancellation()
            try read { db in
                guard let type = try names.number(.type, query.type, db) else { return next = nil }
                let test = try CompiledClause(.all(clauses), type: type, names, db)
                let matcher = Matcher(try Postings(db), scope, for: planning.judgesFor)
                let select = try db.statement(QueryPlan.selectCandidate)
                for _ in 0..<Self.countedAtOnce {
                    guard let id = next else { return }
                    let isMatch = try select.first([.integer(id), .integer(type)]) { row in
                        try matcher.holds(test, Candidate(row))
                            && (scope.isWhole || scope.admits(IndexRow(row, type: query.type)))
                    }
                    if isMatch == true { total += 1 }
                    next = candidates.first(from: id + 1)
                    if matcher.isLate() { return }
                }
            }
        }
        return total
    }

    /// The resources that may match, and the clauses to test on them; `nil` if there are none.
    private func findCandidates(_ query: IndexQuery, _ scope: IndexScope, _ db: Database) throws
        -> (ResourceSet, [IndexClause])?
    {
        let postings = try Postings(db)
        let search = try ScopedSearch([query], after: nil, scope, self, postings)
        guard let planner = try search.withinBound(),
            let type = try names.number(.type, query.type, db)
        else { return nil }
        let all = try planner.clauses.compactMap { try ClauseSeek($0, type: type, db) }
        // One that looks at every value of its parameter cannot be ended early.
        let quick = all.filter { !$0.looksAtAll }
        var seeks = quick.isEmpty ? Array(all.prefix(1)) : quick
        var isExact =
            seeks.count == planner.clauses.count && seeks.allSatisfy(\.isExact)
            && (scope.isWhole || !planner.clauses.contains(where: \.followsReferences))
        var found = try seeks.isEmpty ? ResourceSet(type: type, db) : takeSmallest(&seeks, postings)
        for seek in seeks {
            // A key costs a hundredth of a row at most.
            if let other = try ResourceSet(seek, postings, keysMax: 100 * found.count) {
                found.formIntersection(other)
            } else {
                isExact = false
            }
        }
        return (found, isExact ? [] : planner.query.clauses)
    }

    /// Removes a seek with about the fewest keys, and returns what it finds.
    private func takeSmallest(_ seeks: inout [ClauseSeek], _ postings: Postings) throws
        -> ResourceSet
    {
        var keysMax = seeks.count == 1 ? Int.max : max(planning.manyRows, 1)
        while true {
            for (place, seek) in seeks.enumerated() {
                guard let found = try ResourceSet(seek, postings, keysMax: keysMax) else {
                    continue
                }
                seeks.remove(at: place)
                return found
            }
            keysMax *= 4
        }
    }
}
