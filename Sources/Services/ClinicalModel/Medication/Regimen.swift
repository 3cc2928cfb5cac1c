import CivilTime
package import FHIR
package import Localization

/// The one reading of a dosage: what is to be taken at any moment.
///
/// Steps with the same `sequence` apply together, and others follow each other. `MedicationCourse`
/// decides when each ends. What cannot be read has no timetable and is never compared.
package struct Regimen: Sendable {
    /// What the formulary reads in free text. It fills the gaps of a dosage that has one step.
    package struct Words: Sendable {
        let frequency: (doses: Int, hours: Int)?
        let isAsNeeded, isSingle: Bool

        package init(
            frequency: (doses: Int, hours: Int)? = nil, isAsNeeded: Bool = false,
            isSingle: Bool = false
        ) {
            self.frequency = frequency
            self.isAsNeeded = isAsNeeded
            self.isSingle = isSingle
        }
    }

    /// A dose that was given, withheld or refused. Lists of them may be in any order.
    package struct Dose: Sendable {
        package let atMs: Int64
        package let wasGiven: Bool
        /// False for a dose under another order. It delays the next dose, but uses up no count.
        package let isOwn: Bool

        package init(atMs: Int64, wasGiven: Bool = true, isOwn: Bool = true) {
            self.atMs = atMs
            self.wasGiven = wasGiven
            self.isOwn = isOwn
        }
    }

    /// How an amount relates to the dose that is prescribed for a moment.
    package enum Comparison: Equatable, Sendable {
        case matches
        case differs(prescribed: String)
        /// It is before the start, after the end or the last dose, or on another weekday.
        case notDue
        /// The dosage cannot be read, or is in a unit that does not convert.
        case notCompared
    }

    /// `nil` if the record has no date.
    package let startMs: Int64?
    /// `nil` if it goes on until it is stopped.
    package let endMs: Int64?
    package let isOnHold: Bool
    /// Whether its status says that it is not to be taken at all.
    let isStopped: Bool
    /// The steps as prescribed; empty if their order cannot be read.
    let plan: [Step]
    let zone: Local.Zone?
    private let resource: JSONView
    /// Whether it has several steps and was dispensed late, so that it may have begun late.
    private let mayLag: Bool

    static let dayMs = Duration.days(1).signedMs
    /// How early or late a dose is still on time.
    static let onTimeMs = Duration.hours(1).signedMs

    /// Of a MedicationRequest or MedicationStatement.
    ///
    /// - Parameters:
    ///   - dispenses: the times at which the medicine was dispensed, oldest first.
    ///   - zone: the clinic's. Without one, named times and weekdays give no timetable.
    package init(
        _ resource: JSONView, dispenses: [Int64] = [], zone: Local.Zone? = Local.zone,
        words: Words = Words()
    ) {
        let plan = Self.steps(of: resource, dispenses: dispenses, zone: zone, words: words)
        let course = MedicationCourse(resource)
        let courseEndMs = course.endMs(after: dispenses)
        let lastMs = plan.map(\.endMs).max() ?? courseEndMs
        let lagMs = (courseEndMs ?? 0) - (course.endMs(after: []) ?? 0)
        // At the beginning of time no course has ended, which leaves what the status says.
        isStopped = !MedicationState(resource, nowMs: .min).isCurrent
        isOnHold = resource["status"]?.string == "on-hold"
        startMs = course.startMs.map { plan.map(\.startMs).min() ?? $0 }
        endMs = lastMs == Int64.max ? nil : lastMs
        mayLag = lagMs > Self.dayMs && plan.dropFirst().contains { $0.statedStart == nil }
        self.plan = plan
        self.zone = zone
        self.resource = resource
    }

    /// Whether it is one dose in all.
    package var isSingle: Bool { plan.count == 1 && plan[0].isSingle }

    /// Whether every step has a coded dose, which its words do not contradict.
    package var isCoded: Bool {
        !plan.isEmpty && plan.allSatisfy { $0.dose != nil && $0.json["doseAndRate"] != nil }
    }

    /// Whether what is to be taken changes in its course.
    package var hasPhases: Bool {
        plan.contains { $0.startMs != plan[0].startMs || $0.endMs != plan[0].endMs }
    }

    /// Whether the step that applies can be told.
    private func isPlaced(by recorded: [Dose]) -> Bool {
        !plan.isEmpty && (!mayLag || !hasPhases || recorded.contains(where: \.isOwn))
    }

    /// The steps that a dose at this time belongs to: the morning's, say, and not the evening's.
    package func steps(atMs: Int64, recorded: [Dose] = []) -> [Step] {
        guard isPlaced(by: recorded) else { return [] }
        let firstMs = startMs ?? atMs
        let ms = atMs >= firstMs - Self.onTimeMs ? max(atMs, firstMs) : atMs
        let all = progress(after: recorded).filter { $0.left != 0 }
        let weekday = CivilDate(ms: ms + Self.offsetMs(at: ms, zone)).weekday
        func isToday(_ step: Step) -> Bool {
            zone == nil || step.timing.weekdays.isEmpty || step.timing.weekdays.contains(weekday)
        }
        let current = all.filter { $0.applies(atMs: ms) && isToday($0) }
        guard let slot = slots(of: all, from: ms, until: ms).last(where: { $0.opensMs <= ms }),
            ms < slot.lapsesMs
        else { return current }
        let isOnTime = slot.earliestMs <= ms && ms <= slot.latestMs
        let timed = slot.steps.filter { isOnTime || isToday($0) }
        guard !timed.isEmpty else { return current }
        return timed + current.filter { !$0.namesTimes && !$0.isAlone }
    }

    /// The dose for this time, if there is exactly one.
    package func dose(atMs: Int64, recorded: [Dose] = []) -> DoseAmount? {
        let current = steps(atMs: atMs, recorded: recorded)
        return current.count == 1 ? current[0].dose : nil
    }

    /// Compares an amount with the dose for this time, whatever the status is.
    ///
    /// - Parameter recorded: the doses before this one.
    package func compare(_ amount: DoseAmount?, atMs: Int64, recorded: [Dose] = []) -> Comparison {
        guard isPlaced(by: recorded) else { return .notCompared }
        let current = steps(atMs: atMs, recorded: recorded)
        guard !current.isEmpty else { return .notDue }
        // Two regular doses for one time may add up, or be a taper that lacks its dates.
        guard let amount, current.count(where: { !$0.isAsNeeded }) <= 1 else { return .notCompared }
        let verdicts: [Bool?] = current.map { $0.dose?.allows(amount) }
        if verdicts.contains(true) { return .matches }
        if verdicts.contains(nil) { return .notCompared }
        return .differs(prescribed: current.compactMap { $0.dose?.text }.joined(separator: " / "))
    }

    /// How to take it, in the reader's language. A course in phases begins with the current one.
    package func directions(atMs: Int64, recorded: [Dose] = []) -> String? {
        guard let whole = DosageText.shown(resource) else { return nil }
        guard hasPhases, !isStopped, !isOnHold, isPlaced(by: recorded) else { return whole }
        let current = progress(after: recorded).filter { $0.applies(atMs: atMs) }
        guard let now = DosageText.shown(steps: current.map(\.json), hasDates: true) else {
            return whole
        }
        return localized("Now: \(now). Whole course: \(whole)")
    }

    /// The time of the last dose, if its doses are counted and no more are to come.
    func completedMs(recorded: [Dose]) -> Int64? {
        let all = progress(after: recorded)
        guard let lastMs = recorded.filter({ $0.isOwn && $0.wasGiven }).map(\.atMs).max(),
            all.last?.left == 0, all.allSatisfy({ $0.left == 0 || $0.endMs <= lastMs })
        else { return nil }
        return lastMs
    }

    /// Whether it is for a limited time, or changes with time.
    var isCourse: Bool {
        endMs != nil || hasPhases
            || plan.contains { $0.json["timing"]?["repeat"]?["boundsDuration"] != nil }
    }

    /// The directions for a letter, which is read later: a course has the dates of each step.
    func datedDirections(recorded: [Dose]) -> String? {
        let whole = DosageText.shown(resource)
        guard isCourse, startMs != nil else { return whole }
        guard hasPhases, !isOnHold, isPlaced(by: recorded) else {
            let dates = period(from: startMs, until: isOnHold || isSingle ? nil : endMs)
            return DosageText.joined([whole, dates], ", ")
        }
        var text: String?
        var formerMs: Int64?
        for step in progress(after: recorded) {
            let words = DosageText.shown(steps: [step.json], hasDates: false)
            let dates = period(from: step.startMs, until: step.endMs == .max ? nil : step.endMs)
            let done: String? = step.left == 0 ? localized("all doses given") : nil
            let part = DosageText.joined([words, dates, done], ", ") ?? ""
            if let before = text, formerMs != step.startMs {
                text = localized("\(before), then \(part)")
            } else {
                text = DosageText.joined([text, part], " / ")
            }
            formerMs = step.startMs
        }
        return text
    }

    /// Whole days are named alone. Other bounds have their time, since two steps share that day.
    func period(from fromMs: Int64?, until untilMs: Int64?) -> String? {
        func words(_ ms: Int64, isEnd: Bool) -> String {
            let isMidnight = (ms + Self.offsetMs(at: ms, zone)) % Self.dayMs == 0
            return isMidnight ? Local.day(isEnd ? ms - 1 : ms) : Local.minute(ms)
        }
        let start: String? = fromMs.map { words($0, isEnd: false) }
        let end: String? = untilMs.map { words($0, isEnd: true) }
        let parts: [String?] = [
            start.map { localized("from \($0)", context: "date") },
            end.map { localized("until \($0)") },
        ]
        return DosageText.joined(parts, " ")
    }

    /// The directions for a pack, which outlasts the moment: all steps, and a start still to come.
    package func label(atMs: Int64) -> String? {
        // Several steps are shown with their dates anyway.
        let start = plan.count == 1 && plan[0].startMs > atMs ? plan[0].statedStart : nil
        let from = start.map { localized("from \(Local.day($0))", context: "date") }
        return DosageText.joined([DosageText.shown(resource), from], ", ")
    }
}
