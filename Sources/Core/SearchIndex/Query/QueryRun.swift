import LedgerCore
import SQLite

/// Runs the plans of one request within its time.
struct QueryRun {
    struct Match {
        let place: IndexCursor
        let row: IndexRow
        let linked: [IndexRow]
    }

    let matcher: Matcher

    /// The first matches of all queries in their order, and where the next page begins; `nil` on
    /// the last.
    func page(_ planners: [QueryPlanner], limit: Int) throws -> (
        matches: [Match], end: IndexCursor?
    ) {
        var matches = [Match]()
        var brokenOff: IndexCursor?
        for planner in planners where !matcher.hasGivenUp {
            for plan in planner.pagePlans where try !planner.isTooMuch(plan) {
                guard let found = try first(limit + 1, planner, plan) else { continue }
                matches += found.matches
                brokenOff = [brokenOff, found.brokenOff].compactMap(\.self).min()
                break
            }
        }
        // If one type's scan timed out, drop the other types' matches beyond that point.
        if let brokenOff { matches.removeAll { $0.place > brokenOff } }
        matches.sort { $0.place < $1.place }
        guard matches.count > limit else { return (matches, brokenOff) }
        return (Array(matches.prefix(limit)), matches[limit - 1].place)
    }

    /// Counts the matches; `nil` if that takes too long. With a limit, also if there are that many,
    /// or if they are about more than `IndexScope.countedPatientsMax`.
    func count(_ planners: [QueryPlanner], atMost limit: Int?) throws -> Int? {
        var total = 0
        var subjects: Set<Identifier> = []
        matcher.restartClock()
        let most = (limit ?? .max) - 1
        let subjectsMax = limit == nil ? Int.max : matcher.scope.countedPatientsMax
        for var planner in planners {
            // Records hidden from the caller must not affect whether a total is returned.
            if matcher.scope.isWhole {
                if let limit, try planner.hasCandidates(atLeast: limit) { return nil }
                if let count = try planner.countWithoutRows() {
                    total += count
                    continue
                }
            }
            planner = try planner.forCounting()
            guard var plan = try planner.countPlan() else { continue }
            let parts = plan.remaining.conjuncts
            let test = parts.count == 1 ? parts[0] : plan.remaining
            let patients = CountedPatients(
                type: (planner.query.type, plan.type), matcher, keysMax: planner.keysForCounting)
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
            guard ending == .complete else { return nil }
        }
        return total <= most ? total : nil
    }

    /// The first `count` matches after the cursor; `nil` if the plan cannot determine them.
    ///
    /// `brokenOff` is the last row scanned before a timeout: millions of rows may be hidden or not
    /// match.
    private func first(
        _ count: Int, _ planner: QueryPlanner, _ plan: QueryPlan
    ) throws -> (matches: [Match], brokenOff: IndexCursor?)? {
        let order = planner.order
        let whole = CompiledClause.all(planner.clauses)
        let followsReferences = whole.followsReferences
        var matches = [Match]()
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
            return order.hasKeys || matches.count < count
        }
        switch ending {
        case .stopped: return (matches, nil)
        // Resources without a value of the key are still to come.
        case .complete: return plan.followsFirstKey && matches.count < count ? nil : (matches, nil)
        case .usedUp: return nil
        case .outOfTime:
            guard !order.hasKeys, let last else { throw IndexError.queryTooLarge }
            let place = IndexCursor(
                sort: planner.query.sort, lastUpdatedMs: last.lastUpdatedMs, resource: last.id)
            return (matches, place)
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
        let isComplete = try plan.forEach(matcher.postings) { key in
            keys += 1
            guard keys <= plan.keysMax else {
                ending = .usedUp
                return .endScan
            }
            let next = step(key)
            return next == .read && !plan.considers(key.resource) ? .skip : next
        } _: { candidate in
            candidates += 1
            if candidates == 1 { _ = matcher.isLate() }
            guard candidates <= plan.candidatesMax, matcher.mayVisit() else {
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
