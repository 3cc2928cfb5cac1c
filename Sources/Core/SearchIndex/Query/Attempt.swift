/// One way to look for the rows that a scope admits: among all candidates, or within its bound.
///
/// Listing a caller's patients costs as much as the caller has of them. So candidates are judged
/// one by one while that is cheaper, and `choose` alone decides when it no longer is.
final class Attempt {
    /// What the candidates are to be taken from; `nil` for all.
    let reach: IndexScope.Reach?
    /// Whether it has wasted too much, so that its result is of no use.
    private(set) var hasGivenUp = false
    /// The rows that it may still read in vain; `nil` for any number.
    private var rowsLeft: Int?

    /// So many refusals cost about as much as listing a few patients.
    static let fewRefusals = 16
    /// So many cost about as much as listing and seeking `fewPatients`.
    private static let manyRefusals = 256
    /// The first listing ends after so many, which takes some 10 ms.
    private static let fewPatients = 1_000
    /// A refusal costs about as much as reading so many rows.
    private static let rowsPerRefusal = 16
    /// Admitted rows save up for at most so many refusals, so that a run of hidden ones is noticed.
    private static let savedRefusalsMax = 64

    /// - Parameter refusals: those that it may meet beyond the admitted rows; `nil` for any number.
    init(within reach: IndexScope.Reach? = nil, refusals: Int? = nil) {
        self.reach = reach
        rowsLeft = refusals.map { $0 * Self.rowsPerRefusal }
    }

    /// Does the work of a query in the way that costs least.
    ///
    /// - Parameters:
    ///   - startsAtOnce: whether the work reaches its first candidate without collecting many more.
    ///   - isSettled: whether a result for some of the caller's patients holds for all of them.
    ///   - work: is called until an attempt succeeds; its earlier results are dropped.
    static func choose<Result>(
        for query: IndexQuery, in scope: IndexScope, startsAtOnce: Bool = true,
        isSettled: ((Result) -> Bool)? = nil, _ work: (Attempt) throws -> Result
    ) throws -> Result {
        guard let listing = try scope.bound?(query) else { return try work(Attempt()) }
        if startsAtOnce {
            let brief = Attempt(refusals: fewRefusals)
            let result = try work(brief)
            if !brief.hasGivenUp { return result }
        }
        let few = try listing(fewPatients)
        guard few?.isComplete == false else { return try work(Attempt(within: few)) }
        if let isSettled {
            let result = try work(Attempt(within: few))
            if isSettled(result) { return result }
        }
        let longer = Attempt(refusals: manyRefusals)
        let result = try work(longer)
        guard longer.hasGivenUp else { return result }
        let all = try listing(.max)
        return try work(Attempt(within: all?.isComplete == true ? all : nil))
    }

    /// Whether another candidate may be visited.
    func mayVisit() -> Bool {
        guard let left = rowsLeft else { return true }
        hasGivenUp = hasGivenUp || left <= 0
        rowsLeft = left - 1
        return !hasGivenUp
    }

    /// Whether the scope admits a visited row. Each that it admits makes up for one refusal.
    func admits(_ row: IndexRow, in scope: IndexScope) throws -> Bool {
        // Its visit was counted as a row in vain.
        rowsLeft? += 1
        guard try scope.admits(row) else {
            noteRefusal()
            return false
        }
        if let left = rowsLeft, left < Self.savedRefusalsMax * Self.rowsPerRefusal {
            rowsLeft = left + Self.rowsPerRefusal
        }
        return true
    }

    /// Counts a row that the scope has refused.
    func noteRefusal() { rowsLeft? -= Self.rowsPerRefusal }
}
