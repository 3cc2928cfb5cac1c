import CivilTime

/// When the doses of a regimen are due.
extension Regimen {
    /// Where a regimen stands at one moment.
    package struct Standing: Sendable {
        /// The most urgent first.
        package enum State: Comparable, Sendable {
            case late, due, unscheduled, later, asNeeded, held, done
        }

        package let state: State
        package var dueMs: Int64?
        /// When the doses were due that have no record and whose turn has passed, oldest first.
        package var missed: [Int64] = []
        /// How many doses of the current step are still to be given, if it states a count.
        package var remaining: Int?
    }

    /// The time for one dose.
    struct Slot {
        /// It is on time from the earliest to the latest.
        let earliestMs, dueMs, latestMs: Int64
        /// A dose that is recorded from this time on is this one.
        var opensMs: Int64
        /// From this time on it is no longer late, but missed.
        var lapsesMs: Int64
        var steps: [Step] = []
    }

    /// Bounds the work for a stay that nobody has closed.
    private static let lookBackMs = 366 * dayMs
    /// Within this many days, every named time comes again.
    private static let cycleDays = 8

    /// What is due, and what was missed. A single dose stays late until it is given.
    ///
    /// - Parameter sinceMs: when the ward became responsible for it.
    package func standing(atMs nowMs: Int64, recorded: [Dose], sinceMs: Int64) -> Standing {
        if isStopped { return Standing(state: .done) }
        if isOnHold { return Standing(state: .held) }
        if plan.isEmpty { return Standing(state: nowMs < endMs ?? .max ? .unscheduled : .done) }
        let all = progress(after: recorded)
        let open = unrecorded(all, sinceMs: sinceMs, untilMs: nowMs, recorded)
        let untimed = all.filter { !$0.isScheduled && $0.left != 0 && nowMs < $0.endMs }
        let current = untimed.filter { $0.startMs <= nowMs }
        var standing: Standing
        if !current.isEmpty {
            standing = Standing(state: current.allSatisfy(\.isAsNeeded) ? .asNeeded : .unscheduled)
        } else if let next = open.first(where: { $0.lapsesMs > nowMs }) {
            let state: Standing.State =
                nowMs > next.latestMs ? .late : nowMs >= next.earliestMs ? .due : .later
            standing = Standing(state: state, dueMs: next.dueMs)
        } else {
            standing = Standing(
                state: untimed.isEmpty ? .done : .later, dueMs: untimed.first?.startMs)
        }
        standing.missed = open.filter { $0.lapsesMs <= nowMs }.map(\.dueMs)
        let step = all.last { $0.startMs <= nowMs } ?? all[0]
        standing.remaining = step.timing.count == nil ? nil : step.left
        return standing
    }

    /// `Standing.missed` at the end of an interval, whatever the status is now.
    package func missed(sinceMs: Int64, untilMs: Int64, recorded: [Dose]) -> [Int64] {
        unrecorded(progress(after: recorded), sinceMs: sinceMs, untilMs: untilMs, recorded)
            .filter { $0.lapsesMs <= untilMs }.map(\.dueMs)
    }

    /// Whether a dose at this time is too close to those given; `nil` without a frequency.
    package func isSoon(atMs ms: Int64, recorded: [Dose]) -> Bool? {
        var given = recorded.filter(\.wasGiven).map(\.atMs)
        let current = plan.count == 1 ? plan : steps(atMs: ms, recorded: recorded)
        guard let step = current.first else { return nil }
        if step.isScheduled, step.namesTimes {
            let near = slots(of: plan, from: ms, until: ms)
            if let leastMs = zip(near, near.dropFirst()).map({ $1.dueMs - $0.dueMs }).min() {
                let opensMs = near.last { $0.opensMs <= ms }?.opensMs ?? ms
                let closeMs = leastMs * 2 / 3
                return given.contains { abs(ms - $0) < closeMs || (opensMs...ms).contains($0) }
            }
        }
        guard current.count == 1, let rate = step.timing.most else { return nil }
        if let former = step.formerRate {
            let before = given.filter { $0 < step.startMs }
            if before.contains(where: { abs(ms - $0) < former.intervalMs * 2 / 3 }) { return true }
            given.removeAll { $0 < step.startMs }
        }
        // Scheduled rounds may run early or late, but an as-needed interval is a strict limit.
        let eighths: Int64 = step.isAsNeeded ? 8 : 7
        let gaps = given.map { abs(ms - $0) }
        return gaps.contains { $0 < rate.intervalMs * 2 / 3 }
            || gaps.count { $0 < rate.ms / 8 * eighths } >= rate.count
    }

    /// The doses without a record, up to the first after `untilMs` at least, oldest first.
    private func unrecorded(_ all: [Step], sinceMs: Int64, untilMs: Int64, _ recorded: [Dose])
        -> [Slot]
    {
        let times = recorded.map(\.atMs).filter { $0 <= untilMs + Self.onTimeMs }.sorted()
        let floorMs = untilMs - Self.lookBackMs
        let named = slots(
            of: all.filter(\.isScheduled), from: max(sinceMs, floorMs), until: max(sinceMs, untilMs)
        )
        let filled = Set(times.compactMap { ms in named.lastIndex { $0.opensMs <= ms } })
        let empty = named.indices.filter { !filled.contains($0) }.map { named[$0] }
            .filter { $0.latestMs >= sinceMs }
        var open = empty.filter { !$0.steps[0].isAlone }
        for (place, step) in all.enumerated() where step.isScheduled && step.isAlone {
            let fromMs = max(step.startMs, sinceMs)
            var own = [Slot]()
            if step.namesTimes {
                own = empty.filter { $0.steps[0].startMs == step.startMs }
            } else if step.isSingle, fromMs < step.endMs {
                // A loading dose that was withheld has its record, and the next step goes ahead.
                let isLast = place == all.count - 1
                if isLast || !recorded.contains(where: { $0.isOwn && step.applies(atMs: $0.atMs) })
                {
                    own = [Self.slot(dueMs: fromMs, lapsesMs: isLast ? .max : step.endMs)]
                }
            } else if !step.isSingle {
                own = Self.spaced(step, from: fromMs, within: floorMs...untilMs, recorded: times)
            }
            open += own.prefix(step.left ?? .max)
        }
        return open.sorted { $0.dueMs < $1.dueMs }
    }

    private static func slot(dueMs: Int64, lapsesMs: Int64) -> Slot {
        Slot(
            earliestMs: dueMs - onTimeMs, dueMs: dueMs, latestMs: dueMs + onTimeMs,
            opensMs: dueMs - onTimeMs, lapsesMs: lapsesMs)
    }

    /// The unrecorded doses of a step without named times, where each follows from the one before.
    private static func spaced(
        _ step: Step, from firstMs: Int64, within range: ClosedRange<Int64>, recorded: [Int64]
    ) -> [Slot] {
        guard let rate = step.timing.fewest else { return [] }
        let intervalMs = rate.intervalMs
        var open = [Slot]()
        var dueMs = firstMs
        // Passes over the doses that are due by one time. They have lapsed by the other.
        func pass(until limitMs: Int64, lapsedMs: Int64) {
            dueMs += max(0, range.lowerBound - dueMs) / intervalMs * intervalMs
            while dueMs < step.endMs, dueMs <= limitMs {
                let overMs = max(step.endMs, dueMs + onTimeMs)
                open.append(slot(dueMs: dueMs, lapsesMs: min(dueMs + intervalMs, overMs, lapsedMs)))
                dueMs += intervalMs
            }
        }
        let first = step.formerRate == nil ? 0 : recorded.count { $0 < step.startMs }
        if let former = step.formerRate, first > 0 {
            dueMs = max(firstMs, recorded[first - 1] + former.intervalMs)
        }
        for place in first..<recorded.count {
            // A dose in the last quarter of an interval is the next one, given early.
            pass(until: recorded[place] - intervalMs * 3 / 4, lapsedMs: recorded[place])
            dueMs = max(firstMs, next(after: recorded[first...place], rate))
        }
        pass(until: max(dueMs, range.upperBound + intervalMs), lapsedMs: .max)
        return open
    }

    /// The dose after the recorded ones. Several doses a day keep the times of the day before, so
    /// that a ward's own hours are not called late.
    private static func next(after recorded: ArraySlice<Int64>, _ rate: DoseTiming.Rate) -> Int64 {
        let lastMs = recorded[recorded.endIndex - 1]
        let sameTimeMs = recorded.dropLast(rate.count - 1).last.map { $0 + rate.ms }
        let intervalMs = rate.intervalMs
        let plausible = lastMs + intervalMs * 2 / 3..<lastMs + intervalMs * 2
        return sameTimeMs.flatMap { plausible.contains($0) ? $0 : nil } ?? lastMs + intervalMs
    }

    /// The named times of some steps in an interval and a week around it, oldest first. A step that
    /// begins later has those of its first week.
    func slots(of steps: [Step], from fromMs: Int64, until untilMs: Int64) -> [Slot] {
        guard zone != nil else { return [] }
        var byTime = [Int64: Slot]()
        for step in steps where step.namesTimes {
            let firstDay = max(
                CivilDate.dayNumber(ms: fromMs) - Self.cycleDays,
                CivilDate.dayNumber(ms: step.startMs) - 1)
            let lastDay = CivilDate.dayNumber(ms: min(max(untilMs, step.startMs), step.endMs))
            for number in stride(from: firstDay, through: lastDay + Self.cycleDays, by: 1) {
                for slot in slots(of: step, on: CivilDate(dayNumber: number)) {
                    byTime[slot.dueMs, default: slot].steps.append(step)
                }
            }
        }
        var all = byTime.values.sorted { $0.dueMs < $1.dueMs }
        for place in all.indices.dropFirst() {
            let slot = all[place]
            let gapMs = slot.dueMs - all[place - 1].dueMs
            let opensMs = max(min(slot.earliestMs, slot.dueMs - gapMs / 4), slot.dueMs - gapMs / 2)
            all[place].opensMs = opensMs
            all[place - 1].lapsesMs = min(all[place - 1].lapsesMs, opensMs)
        }
        return all
    }

    private func slots(of step: Step, on day: CivilDate) -> [Slot] {
        let weekdays = step.timing.weekdays
        guard weekdays.isEmpty || weekdays.contains(day.weekday) else { return [] }
        func time(_ minutes: Int) -> Int64 {
            Self.moment(local: day.startMs + Duration.minutes(minutes).signedMs, zone)
        }
        // A dose belongs to the step that applies when its time, or else its day, runs out.
        return step.timing.windows.filter { step.applies(atMs: time(min($0.latest, 24 * 60 - 1))) }
            .map { window in
                let earliestMs = time(window.earliest)
                let latestMs = time(window.latest)
                return Slot(
                    earliestMs: earliestMs, dueMs: time(window.due), latestMs: latestMs,
                    opensMs: earliestMs, lapsesMs: max(latestMs, step.endMs))
            }
    }
}
