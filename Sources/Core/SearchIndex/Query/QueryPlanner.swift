import SQLite

/// Chooses how a query is answered.
///
/// There are three strategies. *Collect*: take the rows of the most selective clause, intersect
/// them with the postings of others where that is cheap, and test the rest. *Along a key*: scan the
/// postings of an exact value, already in creation order, until the page is full. *In order*: if no
/// clause is selective, scan and test all resources in order; if that does not fill a page soon,
/// collect after all, unless there are millions of rows. Counting scans to the end by the cheapest
/// strategy.
struct QueryPlanner {
    let query: IndexQuery
    let order: SortOrder
    let cursor: IndexCursor?
    /// All that must hold.
    let clauses: [CompiledClause]
    private let type: Int64
    private let planning: IndexPlanning
    private let postings: Postings
    private var driver: Driver?

    /// The clause whose rows are the candidates.
    private struct Driver {
        let sought: SoughtRows
        /// Counted no further than `IndexPlanning.manyRows`.
        let rows: Int
        /// The clauses still to be tested on its rows.
        let remaining: [CompiledClause]
    }

    /// A clause, with the seek that may save testing it on rows.
    private typealias Test = (clause: CompiledClause, seek: ClauseSeek?)

    /// Seeking fewer patients takes a few milliseconds at most.
    private static let manySubjects = 256
    /// Seeking a patient's records costs about as much as testing so many rows.
    private static let rowsPerSubject = 8
    /// The keys of one value that a count collects: a few milliseconds, and more than a long chart.
    private static let intersectedMax = 100_000

    /// `nil` if nothing can match.
    init?(
        _ query: IndexQuery, after cursor: IndexCursor?, _ scope: IndexScope, _ index: Index,
        _ postings: Postings
    ) throws {
        let db = postings.db
        guard let type = try index.names.number(.type, query.type, db) else { return nil }
        let whole = try CompiledClause(.all(query.clauses), type: type, index.names, db)
        guard !whole.isNever else { return nil }
        self.query = query
        self.type = type
        planning = index.planning
        self.postings = postings
        // Chains cost most, and so are tested last.
        clauses =
            whole.conjuncts.filter { !$0.followsReferences }
            + whole.conjuncts.filter(\.followsReferences)
        order = try SortOrder(query.sort, index.names, db)
        self.cursor = cursor
        let seeks = try clauses.map { clause -> ClauseSeek? in
            if !scope.isWhole, try isQuickerToTest(clause) { return nil }
            return try ClauseSeek(clause, type: type, db)
        }
        guard let (place, ids) = try chooseDriver(seeks), let seek = seeks[place] else { return }
        var tests: [Test] = zip(clauses, seeks).map { (clause: $0, seek: $1) }
        if seek.isExact, scope.isWhole || !clauses[place].followsReferences {
            tests.remove(at: place)
        } else {
            tests[place].seek = nil
        }
        if ids.count < planning.manyRows, !seek.looksAtAll, !seek.isEstimated {
            driver = try intersect(ids, of: seek, with: tests)
        } else {
            driver = Driver(
                sought: SoughtRows(seek, found: nil), rows: ids.count,
                remaining: tests.map(\.clause))
        }
    }

    /// Whether a clause names so many patients that the type's rows cost less than their seeks.
    private func isQuickerToTest(_ clause: CompiledClause) throws -> Bool {
        let subjects = clause.subjectCount
        guard subjects >= Self.manySubjects else { return false }
        let rows = Self.rowsPerSubject * subjects
        return try countAll(upTo: rows) < rows
    }

    /// Narrows all the ids of a seek by the postings of other clauses, where that is cheap.
    private func intersect(_ ids: [Int64], of seek: ClauseSeek, with tests: [Test]) throws -> Driver
    {
        var candidates = ids.sortedUniquely()
        var remaining = [CompiledClause]()
        for (clause, other) in tests {
            let keysMax = planning.keysPerRow * min(candidates.count, planning.manyRows)
            let fewer = try other?.filter(candidates, postings, keysMax: keysMax)
            candidates = fewer ?? candidates
            if fewer == nil || other?.isExact == false { remaining.append(clause) }
        }
        return Driver(
            sought: SoughtRows(seek, found: candidates), rows: candidates.count,
            remaining: remaining)
    }

    /// A planner for a count. Since that does not end with a page, it pays to intersect more rows.
    func forCounting() throws -> QueryPlanner {
        guard let driver, driver.rows >= planning.manyRows, !driver.remaining.isEmpty,
            driver.sought.seek.ordered != nil
        else { return self }
        let ids = try estimate(driver.sought.seek, upTo: Self.intersectedMax)
        guard ids.count < Self.intersectedMax else { return self }
        let tests: [Test] = try driver.remaining.map {
            (clause: $0, seek: try ClauseSeek($0, type: type, postings.db))
        }
        let narrowed = try intersect(ids, of: driver.sought.seek, with: tests)
        guard narrowed.rows < planning.manyRows else { return self }
        var planner = self
        planner.driver = narrowed
        return planner
    }

    /// The plans to try for a page, one after the other.
    var pagePlans: [QueryPlan] {
        guard !order.hasKeys else {
            // Sorting by keys takes every match, unless an index has the order of the first.
            return walks + plans(.creation, after: nil)
        }
        let plans = plans(query.sort, after: cursor)
        guard plans.count > 1, var first = plans.last else { return plans }
        first.candidatesMax = planning.walkMax
        return [first] + plans
    }

    /// The plans that follow the first key of the sort. The results of one code may be many, and
    /// yet rare among the latest. So if the first rows do not fill a page, the driver's ids are
    /// collected, and the walk begins again and reads only their rows.
    private var walks: [QueryPlan] {
        guard let walk else { return [] }
        guard case .ranges? = order.keys.first?.key.values, let driver, driver.sought.found == nil,
            !clauses.contains(where: \.followsReferences)
        else { return [walk] }
        var brief = walk
        brief.candidatesMax = planning.walkMax / 4 + query.limit
        var narrowed = walk
        narrowed.collected = driver.sought
        return [brief, narrowed]
    }

    /// The plan that follows the first key of the sort, if that may be quicker than reading every
    /// match. A patient's latest results are few among the node's, so it reads only their rows.
    private var walk: QueryPlan? {
        var ids: [Int64]?
        if case .ranges? = order.keys.first?.key.values { ids = driver?.sought.found }
        let isWorthTrying =
            ids.map { $0.count / 2 > query.limit }
            ?? ((driver?.rows ?? .max) >= planning.manyRows / 10)
        // Keys that fail a clause would be passed without counting towards `keysMax`.
        guard isWorthTrying,
            let source = order.walk(type: type, after: cursor, ids == nil ? clauses : [])
        else { return nil }
        return QueryPlan(
            source: source, type: type, remaining: .all(clauses),
            candidatesMax: 4 * planning.walkMax + query.limit, followsFirstKey: true, among: ids,
            keysMax: ids.map { planning.keysPerRow * $0.count } ?? .max)
    }

    /// The plan that visits every match.
    func countPlan() throws -> QueryPlan? {
        try plans(.creation, after: nil).first { try !isTooMuch($0) }
    }

    /// The number of matches, if it can be told without reading their rows.
    func countWithoutRows() throws -> Int? {
        guard let driver else { return clauses.isEmpty ? try countAll(upTo: .max) : nil }
        return driver.remaining.isEmpty ? try driver.sought.count(postings) : nil
    }

    /// The keys that may be scanned to save reading the rows of a count. None if clauses remain to
    /// be tested on the rows.
    var keysForCounting: Int {
        guard let driver, driver.remaining.isEmpty else { return 0 }
        return planning.keysPerRow * driver.rows
    }

    /// Whether it looks at every value of a parameter, so that its candidates are not estimated.
    var looksAtAll: Bool { driver?.sought.seek.looksAtAll ?? false }

    /// Whether a page or a count reaches its first candidate without collecting many more rows.
    func startsAtOnce(isCounting: Bool) -> Bool {
        guard !looksAtAll else { return false }
        guard let driver, driver.rows >= planning.fewRows, driver.sought.found == nil else {
            return true
        }
        let tried = isCounting ? plans(.creation, after: nil) : pagePlans
        guard case .collected = tried[0].source else { return true }
        return false
    }

    /// Whether counting would look at so many rows.
    func hasCandidates(atLeast limit: Int) throws -> Bool {
        guard let driver else { return try countAll(upTo: limit) == limit }
        guard limit > planning.manyRows, driver.rows == planning.manyRows else {
            return driver.rows >= limit
        }
        return try estimate(driver.sought.seek, upTo: limit).count == limit
    }

    /// Whether to skip a plan that would collect millions of rows, which cannot be interrupted and
    /// ties up a reader. The check takes some milliseconds, so it runs only when a plan is tried.
    func isTooMuch(_ plan: QueryPlan) throws -> Bool {
        guard let sought = plan.collected, sought.found == nil else { return false }
        let ids = try estimate(sought.seek, upTo: planning.collectMax)
        // A walk can do without the ids.
        guard ids.count < planning.collectMax else { return !plan.followsFirstKey }
        if !sought.seek.isEstimated { sought.found = ids.sortedUniquely() }
        return false
    }

    private func countAll(upTo limit: Int) throws -> Int {
        let sql =
            "SELECT count(*) FROM (SELECT 1 FROM resources WHERE type = ? AND deleted = 0 LIMIT ?)"
        return Int(try postings.db.integer(sql, [.integer(type), .int(limit)]) ?? 0)
    }

    /// The first ids that a seek would visit, whose number tells its cost.
    private func estimate(_ seek: ClauseSeek, upTo limit: Int) throws -> [Int64] {
        var ids = [Int64]()
        guard limit > 0 else { return ids }
        try seek.forEach(postings, isEstimating: true) { id in
            ids.append(id)
            return ids.count < limit
        }
        return ids
    }

    /// Plans that give every match in the order of creation or time; the last is never skipped.
    private func plans(_ sort: IndexSort, after cursor: IndexCursor?) -> [QueryPlan] {
        func inOrder() -> QueryPlan {
            QueryPlan(
                source: .inOrder(sort.select(type: type, after: cursor)), type: type,
                remaining: .all(clauses))
        }
        guard let driver else { return [inOrder()] }
        let remaining = CompiledClause.all(driver.remaining)
        if sort == .creation, driver.sought.found == nil, let key = driver.sought.seek.ordered {
            var scan = KeyScan(key)
            if let cursor { scan.begin(at: key.resource(cursor.resource + 1)) }
            return [
                QueryPlan(
                    source: .along([scan], isDescending: false), type: type, remaining: remaining)
            ]
        }
        var collecting = QueryPlan(
            source: .collected(driver.sought, sort, after: cursor), type: type, remaining: remaining
        )
        if driver.rows < planning.manyRows { return [collecting] }
        collecting.collected = driver.sought
        return [collecting, inOrder()]
    }

    /// The clause with the fewest rows, and their estimate, which goes no further than needed. One
    /// that must look at every value is not estimated, and is taken only if the others have many.
    private func chooseDriver(_ seeks: [ClauseSeek?]) throws -> (index: Int, ids: [Int64])? {
        let sought = seeks.indices.filter { seeks[$0]?.looksAtAll == false }
        let scanned = seeks.indices.first { seeks[$0]?.looksAtAll == true }
        for bound in [planning.fewRows, planning.manyRows] {
            var best: (index: Int, ids: [Int64])?
            for index in sought {
                guard let seek = seeks[index] else { continue }
                let ids = try estimate(seek, upTo: min(bound, best?.ids.count ?? bound))
                // If both clauses have many rows, prefer the one whose rows are already in order.
                let isBetter = best.map { best in
                    ids.count < best.ids.count
                        || (ids.count == bound && seeks[best.index]?.ordered == nil)
                }
                if isBetter ?? true { best = (index, ids) }
            }
            if let best, best.ids.count < bound { return best }
            if bound == planning.manyRows, scanned == nil, let best { return best }
        }
        return scanned.map { ($0, []) }
    }
}

extension CompiledClause {
    /// How many patients it names as alternatives.
    fileprivate var subjectCount: Int {
        switch self {
        case .subject(let subjects): subjects.count
        case .any(let parts): parts.reduce(0) { $0 + $1.subjectCount }
        default: 0
        }
    }
}
