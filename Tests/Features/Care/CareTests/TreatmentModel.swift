/// One medicine of one patient, day by day: what the round, the list, the pharmacy and the letter
/// must say of it. It shares no code with Cairn. An answer is `nil` where the rules leave it open.
struct TreatmentModel {
    /// What somebody does with the medicine.
    enum Act {
        case prescribe, change, renew, hold, resume, stop
        case give, giveAnotherDose, withhold, decide, dispense

        /// Whether a form that was opened before this act no longer applies.
        func outdates(_ opened: Act) -> Bool {
            switch self {
            case .prescribe, .change, .renew, .hold, .resume, .stop: true
            case .give, .withhold: [.give, .giveAnotherDose, .withhold].contains(opened)
            case .giveAnotherDose, .decide, .dispense: false
            }
        }
    }

    /// How it is prescribed.
    enum Plan: Equatable {
        /// Until it is stopped. One supply lasts `supplyDays`.
        case longTerm(everyDays: Int)
        /// Once a day.
        case course(days: Int)
        case stat
    }

    static let supplyDays = 28
    static let repeats = 2
    /// The `dueDay` of a stat dose that was omitted.
    private static let overdue = -1

    let plan: Plan
    private(set) var day = 0
    private(set) var wasPrescribed = false
    /// Which of its two doses is prescribed.
    private(set) var isHighDose = false
    private(set) var isHeld = false
    /// When the treatment began, whatever was changed or renewed since.
    private(set) var startDay = 0
    private(set) var givenDay: Int?
    private(set) var suppliesLeft = 0
    private var isStopped = true
    private var writtenDay = 0
    private var endDay = Int.max
    /// When the last course before this one ran out.
    private var formerEndDay: Int?
    /// The next dose that has no record; `nil` if that is open, or a stat dose is settled.
    private var dueDay: Int? = 0
    private var omittedDays = [Int]()
    /// Doses that may count as omitted or not, such as one that was made up for.
    private var doubtfulCount = 0
    /// A course that begins just after a dose has room for one more in its last minutes.
    private var endedCourseCount = 0
    private var isOnWard = false
    private var wasTakenAtHome = false
    private var wasHighAtHome = false
    private var wasChangedOnWard = false

    init(_ plan: Plan) { self.plan = plan }

    private var intervalDays: Int { if case .longTerm(let days) = plan { days } else { 1 } }
    private var isLongTerm: Bool { if case .longTerm = plan { true } else { false } }
    /// The first day that the last dose does not cover, under whichever order it was given.
    private var uncoveredDay: Int { givenDay.map { $0 + intervalDays } ?? 0 }

    // MARK: What the pages say

    var isCurrent: Bool { !isStopped && day < endDay }

    /// A stat dose is owed however long ago it was ordered.
    var isToBeGiven: Bool { plan == .stat ? !isStopped && dueDay != nil : isCurrent && !isHeld }

    /// Whether the medication list has it among the current medicines.
    var isListed: Bool? { plan == .stat && !isStopped ? nil : isCurrent }

    /// Whether the round asks for a dose now.
    var isDue: Bool? {
        if plan == .stat { return isToBeGiven }
        if !isToBeGiven || isTooSoon { return false }
        return dueDay == day ? true : nil
    }

    /// Whether another dose needs a question.
    var isTooSoon: Bool { plan != .stat && day < uncoveredDay }

    /// How many omitted doses the round shows.
    var omitted: ClosedRange<Int> {
        omittedDays.count...(omittedDays.count + doubtfulCount + endedCourseCount)
    }

    /// Whether it is on the pharmacy's worklist.
    var isAtPharmacy: Bool? {
        if isStopped || suppliesLeft == 0 || day > endDay { return false }
        let validDays = Self.supplyDays * (Self.repeats + 1)
        return isCurrent && day < writtenDay + validDays ? true : nil
    }

    /// A prescription is valid through the day on which its course runs out.
    var mayFormerBeAtPharmacy: Bool { day == formerEndDay }

    /// The headings under which the discharge letter may have it.
    var headings: Set<String> {
        if !isCurrent { return ["Medicines stopped"] }
        if isHeld { return ["Medicines on hold"] }
        if !wasTakenAtHome { return ["Medicines started"] }
        // It was stopped on the ward, and begun again.
        if startDay > 0 {
            return ["Medicines started", "Medicines changed", "Medicines continued"]
        }
        if isHighDose != wasHighAtHome { return ["Medicines changed"] }
        return wasChangedOnWard
            ? ["Medicines changed", "Medicines continued"] : ["Medicines continued"]
    }

    /// Whether its last dose may have been given.
    var mayBeCompleted: Bool {
        if case .longTerm = plan { return false }
        return plan == .stat || day + 1 == endDay
    }

    // MARK: What happens

    /// What somebody might try now.
    var acts: [Act] {
        var acts: [Act] = omittedDays.isEmpty ? [] : [.decide]
        let isCourseComplete = isTooSoon && day + 1 == endDay
        if isToBeGiven, !isCourseComplete { acts += [.give, .give, .giveAnotherDose] }
        if isToBeGiven, dueDay == day { acts.append(.withhold) }
        guard isCurrent else { return isToBeGiven ? acts : acts + [.prescribe] }
        if isListed == true || isToBeGiven { acts.append(.stop) }
        // A course that is collected late begins late.
        if isAtPharmacy == true, !isHeld, isLongTerm || day == writtenDay { acts.append(.dispense) }
        if plan != .stat { acts += isHeld ? [.change, .resume] : [.change, .hold] }
        return isLongTerm ? acts + [.renew] : acts
    }

    /// Takes an act that was saved.
    mutating func apply(_ act: Act) {
        switch act {
        case .prescribe: begin()
        case .renew: write()
        case .change:
            isHighDose.toggle()
            wasChangedOnWard = true
            write()
        case .hold: isHeld = true
        case .resume:
            isHeld = false
            schedule()
        case .stop: isStopped = true
        case .give: give()
        case .giveAnotherDose: break
        case .withhold: omit()
        case .dispense: suppliesLeft -= 1
        case .decide:
            if dueDay == Self.overdue { dueDay = nil }
            omittedDays = []
            doubtfulCount = 0
        }
    }

    /// She comes in on the day after her home medicines were prescribed.
    mutating func admit() {
        day += 1
        dueDay = day
        isOnWard = true
        wasTakenAtHome = isCurrent
        wasHighAtHome = isHighDose
    }

    mutating func passDay() {
        if isOnWard, isToBeGiven, dueDay == day { omit() }
        if isOnWard, isToBeGiven, dueDay == nil { doubtfulCount += 1 }
        if plan != .stat, isToBeGiven, day + 1 == endDay { endedCourseCount += 1 }
        day += 1
    }

    private mutating func begin() {
        if !isStopped { formerEndDay = endDay }
        wasPrescribed = true
        isStopped = false
        isHeld = false
        isHighDose.toggle()
        startDay = day
        switch plan {
        case .longTerm: endDay = .max
        case .course(let days): endDay = day + days
        case .stat: endDay = day + 1
        }
        write()
    }

    private mutating func write() {
        writtenDay = day
        suppliesLeft = isLongTerm ? Self.repeats + 1 : 1
        schedule()
    }

    /// After an omitted dose, the timetable may go on as it was or begin now.
    private mutating func schedule() {
        let firstDay = max(day, uncoveredDay)
        if plan == .stat {
            dueDay = day
        } else {
            dueDay = (dueDay ?? .max) > firstDay ? nil : firstDay
        }
    }

    private mutating func omit() {
        omittedDays.append(day)
        dueDay = plan == .stat ? Self.overdue : day + intervalDays
    }

    /// A late dose may make up for the last one that was omitted, and for no earlier one.
    private mutating func give() {
        givenDay = day
        if plan == .stat {
            if dueDay == Self.overdue { omittedDays.removeLast() }
            dueDay = nil
        } else {
            let lastDay = day - intervalDays
            doubtfulCount += omittedDays.filter { $0 > lastDay }.count
            omittedDays.removeAll { $0 > lastDay }
            dueDay = day + intervalDays
        }
    }
}
