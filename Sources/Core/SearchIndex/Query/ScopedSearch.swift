/// Pages through and counts the matches of some queries, each in the `Attempt` that costs least.
final class ScopedSearch {
    private let index: Index
    private let matcher: Matcher
    private let plain: [QueryPlanner]
    /// By their places in `plain`, the queries that have needed the scope's whole bound.
    private var bounded: [Int: QueryPlanner] = [:]

    init(
        _ queries: [IndexQuery], after cursor: IndexCursor?, _ scope: IndexScope, _ index: Index,
        _ postings: Postings
    ) throws {
        self.index = index
        matcher = Matcher(postings, scope, for: index.planning.judgesFor)
        plain = try queries.compactMap {
            try QueryPlanner($0, after: cursor, scope, index, postings)
        }
    }

    /// The first matches of all queries in their order, and where the next page begins; `nil` on
    /// the last.
    func page(limit: Int) throws -> (matches: [QueryRun.Match], end: IndexCursor?) {
        var best = QueryRun.Best()
        for place in plain.indices {
            let earlier = best
            best = try run(place, after: earlier, isCounting: false) {
                try QueryRun(matcher: matcher).first(limit + 1, of: $0, joining: earlier)
            }
        }
        var matches = best.matches
        // If one type's scan timed out, drop the other types' matches beyond that point.
        if let brokenOff = best.brokenOff { matches.removeAll { $0.place > brokenOff } }
        guard matches.count > limit else { return (matches, best.brokenOff) }
        return (Array(matches.prefix(limit)), matches[limit - 1].place)
    }

    /// Counts the matches; `nil` if that takes too long. With a limit, also if there are that many,
    /// or if they are about more than `IndexScope.countedPatientsMax`.
    func count(atMost limit: Int?) throws -> Int? {
        matcher.restartClock()
        // What is too much among some patients is too much among all.
        let isSettled: (QueryRun.Tally) -> Bool = { $0.isAbandoned }
        var tally = QueryRun.Tally()
        for place in plain.indices where !tally.isAbandoned {
            let earlier = tally
            tally = try run(place, after: earlier, isCounting: true, isSettled: isSettled) {
                try QueryRun(matcher: matcher).count($0, joining: earlier, atMost: limit)
            }
        }
        return tally.isAbandoned || tally.total >= (limit ?? .max) ? nil : tally.total
    }

    /// The first query within the whole bound, unless its few candidates are quicker to judge;
    /// `nil` if it can match nothing.
    func withinBound() throws -> QueryPlanner? {
        guard let planner = plain.first, let listing = try matcher.scope.bound?(planner.query),
            try planner.looksAtAll || planner.hasCandidates(atLeast: Attempt.fewRefusals),
            let reach = try listing(.max), reach.isComplete
        else { return plain.first }
        return try narrowed(planner, to: reach)
    }

    /// Works on one query.
    ///
    /// - Parameter earlier: the result if it can match nothing.
    private func run<Result>(
        _ place: Int, after earlier: Result, isCounting: Bool, isSettled: ((Result) -> Bool)? = nil,
        _ work: (QueryPlanner) throws -> Result
    ) throws -> Result {
        let planner = plain[place]
        guard matcher.scope.bound != nil else { return try work(planner) }
        if let known = bounded[place] { return try work(known) }
        defer { matcher.attempt = nil }
        return try Attempt.choose(
            for: planner.query, in: matcher.scope,
            startsAtOnce: planner.startsAtOnce(isCounting: isCounting), isSettled: isSettled
        ) { attempt in
            matcher.attempt = attempt
            guard let reach = attempt.reach else { return try work(planner) }
            guard let within = try narrowed(planner, to: reach) else { return earlier }
            if reach.isComplete { bounded[place] = within }
            return try work(within)
        }
    }

    private func narrowed(_ planner: QueryPlanner, to reach: IndexScope.Reach) throws
        -> QueryPlanner?
    {
        var query = planner.query
        query.clauses.insert(reach.clause, at: 0)
        return try QueryPlanner(
            query, after: planner.cursor, matcher.scope, index, matcher.postings)
    }
}
