import CairnKit

/// When a vaccine's doses are due and when they count, such as "6 weeks from 6 weeks, 10 weeks gap
/// 4 weeks, booster 12-23 months, until 5 years". Days are `CivilDate.dayNumber`.
package struct VaccineCourse: Sendable {
    /// An age or an interval. Months are those of the calendar.
    package struct Span: Sendable {
        let days: Int
        let months: Int

        /// The months are counted first, then the days.
        package init(days: Int = 0, months: Int = 0) {
            self.days = days
            self.months = months
        }

        /// The day that lies this long after another.
        package func after(_ day: Int) -> Int {
            let start = CivilDate(dayNumber: day)
            let total = start.year * 12 + start.month - 1 + months
            let year = total / 12
            let month = total % 12 + 1
            let day = min(start.day, CivilDate.daysInMonth(year: year, month: month))
            return CivilDate(year: year, month: month, day: day).dayNumber + days
        }

        fileprivate var length: Int { after(0) }
    }

    /// One dose of the course.
    package struct Step: Sendable {
        package let isBooster: Bool
        let due: Span
        /// The first age beyond a range such as "12-23 months".
        let end: Span?
        /// The minimum age, and the minimum interval after the last dose that counted.
        var from: Span?
        var gap: Span?
    }

    /// What a dose is worth.
    package enum Verdict: Equatable, Sendable {
        case counts, extra, boosterOnly
        /// With the first day on which it would count.
        case tooYoung(Int)
        case tooSoon(Int)
    }

    /// The state of one patient's course.
    package struct Progress: Sendable {
        /// One for each dose given.
        package var verdicts: [Verdict] = []
        package var count = 0
        /// `nil` once the course is complete.
        package var next: (due: Int, overdue: Int)?
    }

    /// Without stated minimums, a dose counts from two weeks before its age and 24 days after the
    /// one before.
    private static let earlyDays = 14
    private static let shortestGap = Span(days: 24)
    /// The usual interval, and how long a dose is due before it is overdue.
    private static let fourWeeks = Span(days: 28)
    /// From this age, Td takes the place of DTP.
    private static let schoolAge = Span(months: 7 * 12)

    package private(set) var steps: [Step] = []
    /// After this age, no dose is due.
    package private(set) var until: Span?
    package private(set) var isForGirls = false

    /// `nil` if the text cannot be read, or its ages do not rise.
    package init?(_ text: String) {
        for part in text.lowercased().replacing("birth", with: "0 days").split(separator: ",") {
            var words = Words(part)
            if words.take("girls") {
                isForGirls = true
            } else if words.take("until") {
                guard until == nil, let age = words.span(), age.length > lastDue else { return nil }
                until = age
            } else {
                guard until == nil, let step = words.step(),
                    step.due.length > lastDue || step.due.length == lastDue && step.gap != nil,
                    step.isBooster ? !steps.isEmpty : !hasBoosters
                else { return nil }
                steps.append(step)
            }
            guard words.rest.isEmpty else { return nil }
        }
        if steps.isEmpty { return nil }
    }

    private var lastDue: Int { steps.last?.due.length ?? -1 }
    package var hasBoosters: Bool { steps.last?.isBooster == true }

    /// What each dose is worth, and when the next is due.
    ///
    /// - Parameter doses: the earliest first.
    package func progress(_ doses: [(day: Int, isBoosterOnly: Bool)], born: Int) -> Progress {
        var progress = Progress()
        var lastCounted: Int?
        var lastGiven: Int?
        // A dose that did not count also delays the next one, but by no long interval.
        func spaced(_ step: Step?, usual: Span) -> Int {
            let gap = step?.gap ?? usual
            let counted = step == nil ? nil : lastCounted.map(gap.after)
            return max(
                counted ?? .min, lastGiven.map { min(gap.after($0), usual.after($0)) } ?? .min)
        }
        for (day, isBoosterOnly) in doses {
            let step = steps.dropFirst(progress.count).first
            let unstated = step?.gap == nil ? step.map { $0.due.after(born) - Self.earlyDays } : nil
            let oldEnough = step?.from?.after(born) ?? unstated ?? born
            let rested = spaced(step, usual: Self.shortestGap)
            if isBoosterOnly, step?.isBooster == false, day < Self.schoolAge.after(born) {
                progress.verdicts.append(.boosterOnly)
            } else if day < max(oldEnough, rested) {
                progress.verdicts.append(
                    oldEnough > rested ? .tooYoung(oldEnough) : .tooSoon(rested))
            } else if step == nil {
                progress.verdicts.append(.extra)
            } else {
                progress.verdicts.append(.counts)
                progress.count += 1
                lastCounted = day
            }
            lastGiven = day
        }
        if let step = steps.dropFirst(progress.count).first {
            let due = max(step.due.after(born), spaced(step, usual: Self.fourWeeks))
            progress.next = (due, max(Self.fourWeeks.after(due), step.end?.after(born) ?? due))
        }
        return progress
    }
}

/// Reads one part of a course.
private struct Words {
    typealias Span = VaccineCourse.Span

    var rest: ArraySlice<Substring>

    init(_ text: Substring) {
        var spaced = ""
        for character in text {
            if character.isNumber != spaced.last?.isNumber { spaced.append(" ") }
            spaced.append(character == "–" ? "-" : character)
        }
        rest = spaced.split(whereSeparator: \.isWhitespace)[...]
    }

    mutating func take(_ word: Substring) -> Bool {
        guard rest.first == word else { return false }
        rest.removeFirst()
        return true
    }

    private mutating func number() -> Int? {
        rest.popFirst().flatMap { $0.count <= 3 ? Int($0) : nil }
    }

    private mutating func unit() -> ((Int) -> Span)? {
        switch rest.popFirst() {
        case "day", "days": return { Span(days: $0) }
        case "week", "weeks": return { Span(days: 7 * $0) }
        case "month", "months": return { Span(months: $0) }
        case "year", "years": return { Span(months: 12 * $0) }
        default: return nil
        }
    }

    mutating func span() -> Span? {
        guard let count = number(), let unit = unit() else { return nil }
        return unit(count)
    }

    mutating func step() -> VaccineCourse.Step? {
        let isBooster = take("booster")
        guard let low = number(), let high = take("-") ? number() : low, high >= low,
            let unit = unit()
        else { return nil }
        var step = VaccineCourse.Step(
            isBooster: isBooster, due: unit(low), end: high > low ? unit(high + 1) : nil)
        if take("from") {
            guard let age = span(), age.length <= step.due.length else { return nil }
            step.from = age
        }
        if take("gap") {
            guard let gap = span(), gap.length > 0 else { return nil }
            step.gap = gap
        }
        return step
    }
}
