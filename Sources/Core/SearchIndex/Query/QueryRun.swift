import LedgerCore
import SQLite

/// Runs the plans of one request within its time.
struct QueryRun {
    struct Match {
        let place: IndexCursor
        let row: IndexRow
        let linked: [IndexRow]
    }

    /// The first matches of some queries, in their order.
    struct Best {
        var matches: [Match] = []
        /// The last row scanned before a timeout: millions of rows may be hidden or not match.
        var brokenOff: IndexCursor?
    }

    /// The matches of some queries.
    struct Tally {
        var total = 0
        var subjects: Set<Identifier> = []
        /// Whether they are too many, or take too long to count.
        var isAbandoned = false
    }

    let matcher: Matcher

    /// Passing so many keys costs about as much as reading one of the rows that a walk collected.
    private static let keysPerCollectedRow = 100

    /// The first `count` of a query's matches and those of earlier queries. It judges no candidate
    /// that sorts behind them.
    func first(_ count: Int, of planner: QueryPlanner, joining earlier: Best) throws -> Best {
        for plan in planner.pagePlans {
            guard matcher.attempt?.hasGivenUp != true, try !planner.isTooMuch(plan),
                let found = try first(count, planner, plan, joining: earlier.matches)
            else { continue }
            let brokenOff = [earlier.brokenOff, found.brokenOff].compactMap(\.self).min()
            return Best(matches: found.matches, brokenOff: brokenOff)
        }
        return earlier
    }

    /// Adds a query's matches to those of earlier queries, as `ScopedSearch.count` describes.
    func count(_ planner: QueryPlanner, joining earlier: Tally, atMost limit: Int?) throws -> Tally
    {
        // Records hidden from the caller must not affect whether a total is returned.
        if matcher.scope.isWhole {
            if let limit, try planner.hasCandidates(atLeast: limit) {
                return Tally(isAbandoned: true)
            }
            if let count = try planner.countWithoutRows() {
                return Tally(total: earlier.total + count)
            }
        }
        let counting = try planner.forCounting()
        guard var plan = try counting.countPlan() else { return earlier }
        var total = earlier.total
        var subjects = earlier.subjects
        let most = (limit ?? .max) - 1
        let subjectsMax = limit == nil ? Int.max : matcher.scope.countedPatientsMax
        let parts = plan.remaining.conjuncts
        let test = parts.count == 1 ? parts[0] : plan.remaining
        let patients = CountedPatients(
            type: (planner.query.type, plan.type), matcher, keysMax: counting.keysForCounting)
        plan.takesUnread = { resource in
            // The row after the last that counts is read, which ends the scan.
            guard total < most, patients.admits(resource) else { return false }
            total += 1
            return true
        }
        let ending = try scan(plan) { candidate in
            guard try matcher.holds(test, candidate) else { return true }
            if !matcher.scope.isWhole {
                let row = try IndexRow(candidate.row, type: planner.query.type)
                guard try matcher.admits(row) else { return true }
                if let subject = row.subject {
                    subjects.insert(subject)
                    try patients.note(subject)
                }
            }
            total += 1
            return total <= most && subjects.count <= subjectsMax
        }
        return Tally(total: total, subjects: subjects, isAbandoned: ending != .complete)
    }

    /// The first `count` matches after the cursor; `nil` if the plan cannot determine them.
    private func first(
        _ count: Int, _ planner: QueryPlanner, _ plan: QueryPlan, joining earlier: [Match]
    ) throws -> Best? {
        let order = planner.order
        let whole = CompiledClause.all(planner.clauses)
        let followsReferences = whole.followsReferences
        var matches = earlier
        var last: (id: Int64, lastUpdatedMs: Int64)?
        var worst: IndexCursor? { matches.count == count ? matches.last?.place : nil }
        let ending = try scan(plan) { key in
            guard plan.followsFirstKey, let worst else { return .read }
            return order.step(at: key, beating: worst)
        } _: { candidate in
            last = (candidate.id, candidate.lastUpdatedMs)
            let worst = worst
            if plan.followsFirstKey, let worst, order.isBehindInTime(candidate, worst) {
                return false
            }
            if !order.hasKeys, let worst, try order.place(of: candidate) > worst { return false }
            guard try matcher.holds(plan.remaining, candidate) else { return true }
            let place = try order.place(of: candidate)
            guard planner.cursor.map({ place > $0 }) ?? true, worst.map({ place < $0 }) ?? true
            else {
                return true
            }
            let position = matches.partitioningIndex { $0.place >= place }
            guard position == matches.count || matches[position].place != place else { return true }
            let row = try IndexRow(candidate.row, type: planner.query.type)
            guard try matcher.admits(row) else { return true }
            let linked = followsReferences ? try matcher.linked(whole, candidate) : nil
            matches.insert(Match(place: place, row: row, linked: linked ?? []), at: position)
            if matches.count > count { matches.removeLast() }
            return order.hasKeys || position < count - 1
        }
        switch ending {
        case .stopped: return Best(matches: matches)
        case .complete:
            // Resources without a value of the key are still to come.
            let isFull = worst?.key.first == 0
            return plan.followsFirstKey && !isFull ? nil : Best(matches: matches)
        case .usedUp: return nil
        case .outOfTime:
            guard !order.hasKeys, let last else { throw IndexError.queryTooLarge }
            let place = IndexCursor(
                sort: planner.query.sort, lastUpdatedMs: last.lastUpdatedMs, resource: last.id)
            return Best(matches: matches, brokenOff: place)
        }
    }

    private enum Ending { case complete, stopped, usedUp, outOfTime }

    /// Visits the candidates of a plan until `visit` returns `false`.
    private func scan(
        _ plan: QueryPlan, step: (KeyBytes) -> QueryPlan.Step = { _ in .read },
        _ visit: (Candidate) throws -> Bool
    ) throws -> Ending {
        var candidates = 0
        var ending = Ending.stopped
        var keys = 0
        // Millions of keys may be looked up in it.
        let collected: Set<Int64>? =
            if plan.followsFirstKey, let ids = plan.collected?.found { Set(ids) } else { nil }
        let keysMax = collected.map { Self.keysPerCollectedRow * $0.count } ?? plan.keysMax
        let isComplete = try plan.forEach(matcher.postings) { key in
            keys += 1
            guard keys <= keysMax else {
                ending = .usedUp
                return .endScan
            }
            let next = step(key)
            guard next == .read else { return next }
            let canMatch = collected?.contains(key.resource) ?? plan.considers(key.resource)
            return canMatch ? .read : .skip
        } _: { candidate in
            candidates += 1
            if candidates == 1 { _ = matcher.isLate() }
            guard candidates <= plan.candidatesMax, matcher.attempt?.mayVisit() ?? true else {
                ending = .usedUp
                return false
            }
            guard try visit(candidate) else { return false }
            guard candidates % Index.rowsBetween == 0, matcher.isLate() else { return true }
            ending = .outOfTime
            return false
        }
        return isComplete ? .complete : ending
    }
}

extension Array {
    /// The index of the first element of the second partition, by binary search.
    func partitioningIndex(where isInSecondPart: (Element) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if isInSecondPart(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
