import CairnKit
import Formulary
import TestSupport
import Testing

/// JSON is written with apostrophes, and times are hours after a midnight in UTC, on a Friday.
@Suite struct RegimenTests {
    private static let hourMs: Int64 = 3_600_000
    private static let midnightMs = 20_000 * 24 * hourMs
    private static let zone = Local.Zone(name: "Etc/GMT-1") { _ in 60 }

    private func ms(_ hour: Int64) -> Int64 { Self.midnightMs + hour * Self.hourMs }

    private func doses(_ hours: [Int64]) -> [Regimen.Dose] {
        hours.map { Regimen.Dose(atMs: ms($0)) }
    }

    /// Prescribed at hour 8 unless it says otherwise, and read as the round reads it.
    private func regimen(
        _ steps: [String], more: String = "", atMs: Int64? = nil, dispenses: [Int64] = [],
        zone: Local.Zone? = RegimenTests.zone
    ) throws -> Regimen {
        let dosage = steps.map { "{\($0)}" }.joined(separator: ",")
        let time = Instant.format(atMs ?? ms(8))
        let text = "{'authoredOn':'\(time)','dosageInstruction':[\(dosage)]\(more)}"
        let order = try JSONDocument(parsing: Array(text.replacing("'", with: "\"").utf8)).root
        let medicine = ProposedMedicine(resource: order)
        let words = Regimen.Words(
            frequency: medicine.frequency, isAsNeeded: medicine.isAsNeeded,
            isSingle: medicine.isSingle)
        return Regimen(order, dispenses: dispenses, zone: zone, words: words)
    }

    private static func step(_ mg: Int, _ rule: String, sequence: Int? = nil) -> String {
        let place = sequence.map { ",'sequence':\($0)" } ?? ""
        return "'doseAndRate':[{'doseQuantity':{'value':\(mg),'unit':'mg'}}],"
            + "'timing':{'repeat':{\(rule)}}\(place)"
    }

    private static let daily = "'frequency':1,'period':1,'periodUnit':'d'"
    private static let threeDays = "\(daily),'boundsDuration':{'value':3,'code':'d'}"
    private static let loading = [
        step(300, "'count':1", sequence: 1), step(75, daily, sequence: 2),
    ]
    private static let taper = [step(40, threeDays, sequence: 1), step(20, threeDays, sequence: 2)]
    private static let mondays = [step(10, "'dayOfWeek':['mon']")]
    private static let split = [step(10, "'when':['MORN']"), step(20, "'when':['EVE']")]

    /// The steps, the hours of the recorded doses, the hour now, and what the round shows then:
    /// the state, the hour that is due, and the missed doses. The stay began at hour 8.
    private static let timetables: [([String], [Int64], Int64, String)] = [
        (["'text':'1 g q8h'"], [], 8, "due 8 0"), (["'text':'1 g q8h'"], [8], 12, "later 16 0"),
        (["'text':'1 g q8h'"], [8], 18, "late 16 0"), (["'text':'1 g q8h'"], [8], 24, "due 24 1"),
        (["'text':'1 g q8h'"], [8], 96, "due 96 10"),
        (["'text':'1 g qds'"], [8, 12, 18, 22], 31, "due 32 0"),
        (["'text':'10 mg weekly'"], [8], 100, "later 176 0"),
        (["'text':'2 g IV stat'"], [], 12, "late 8 0"),
        (["'text':'2 g IV stat'"], [], 90, "late 8 0"),
        (["'text':'one patch every 72 hours'"], [8], 80, "due 80 0"),
        (["'text':'1 g prn'"], [8], 90, "asNeeded - 0"),
        (["'text':'as directed'"], [8], 90, "unscheduled - 0"),
        (["'timing':{'repeat':{'count':1}}"], [9], 20, "done - 0"),
        (["'timing':{'repeat':{'timeOfDay':['09:00:00','21:00:00']}}"], [8], 22, "late 20 0"),
        (["'timing':{'code':{'coding':[{'code':'Q6H'}]}}"], [8], 12, "later 14 0"),
        ([step(5, "\(daily),'boundsPeriod':{'start':'2024-10-07'}")], [], 12, "later 71 0"),
        ([step(5, "'count':2,'period':6,'periodUnit':'h'")], [8, 14], 20, "done - 0"),
        ([step(5, threeDays)], [8, 26, 50], 74, "done - 0"),
        ([step(5, threeDays)], [8, 32], 200, "done - 1"),
        (loading, [8], 12, "later 32 0"), (loading, [], 32, "due 32 1"),
        (mondays, [], 12, "later 79 0"), (mondays, [], 90, "due 79 0"),
        (split, [8], 12, "later 17 0"), (split, [8], 31, "due 31 1"),
    ]

    @Test(arguments: timetables)
    func dosesFallDue(steps: [String], hours: [Int64], now: Int64, expected: String) throws {
        let standing = try regimen(steps).standing(
            atMs: ms(now), recorded: doses(hours), sinceMs: ms(8))
        let due = standing.dueMs.map { "\(($0 - Self.midnightMs) / Self.hourMs)" } ?? "-"
        #expect("\(standing.state) \(due) \(standing.missed.count)" == expected)
    }

    @Test func onlyItsOwnGivenDoseEndsASingleOne() throws {
        let stat = [Self.step(2, "'count':1")]
        let others = [
            Regimen.Dose(atMs: ms(8), wasGiven: false), Regimen.Dose(atMs: ms(9), isOwn: false),
        ]
        let standing = try regimen(stat).standing(atMs: ms(50), recorded: others, sinceMs: ms(8))
        #expect(standing.state == .late && standing.remaining == 1)
        let held = try regimen(stat, more: ",'status':'on-hold'")
        #expect(held.standing(atMs: ms(9), recorded: [], sinceMs: ms(8)).state == .held)
    }

    @Test func anAmountIsComparedWithTheDoseOfItsTime() throws {
        let range =
            "'doseAndRate':[{'doseRange':{'low':{'value':1,'unit':'tablet'},"
            + "'high':{'value':2,'unit':'tablet'}}}]"
        let five = Self.step(5, Self.daily)
        let cases: [([String], [Int64], Int64, String, Regimen.Comparison)] = [
            ([five], [], 9, "0.005 g", .matches), ([five], [], 9, "5000 micrograms", .matches),
            ([five], [], 9, "5 g", .differs(prescribed: "5 mg")),
            ([five], [], 9, "1 tablet", .notCompared), ([five], [], 2, "5 mg", .notDue),
            ([range], [], 9, "2 tablets", .matches),
            ([range], [], 9, "3 tablets", .differs(prescribed: "1 tablet to 2 tablet")),
            (Self.loading, [], 9, "300 mg", .matches),
            (Self.loading, [9], 12, "300 mg", .differs(prescribed: "75 mg")),
            (Self.loading, [], 480, "300 mg", .differs(prescribed: "75 mg")),
            (Self.taper, [8, 26, 50], 74, "20 mg", .matches),
            (Self.taper, [], 200, "20 mg", .notDue),
            (Self.mondays, [], 82, "10 mg", .matches), (Self.mondays, [], 130, "10 mg", .notDue),
            (Self.split, [], 18, "10 mg", .differs(prescribed: "20 mg")),
            ([five, Self.step(2, Self.daily)], [], 9, "5 mg", .notCompared),
            (["'text':'2 mg by mouth once a day'"], [], 9, "5 mg", .differs(prescribed: "2 mg")),
            (["'text':'2 mg daily'"], [], 9, "2 mg", .notCompared),
            ([five + ",'text':'2 mg once a day'"], [], 9, "5 mg", .notCompared),
            ([five + ",'text':'5 mg once a week'"], [], 9, "5 mg", .notCompared),
            ([five + ",'text':'5 mg once a day; then halve it'"], [], 9, "5 mg", .notCompared),
            ([five + ",'text':'5 mg once a day; max 10 mg'"], [], 9, "5 mg", .matches),
        ]
        for (steps, hours, now, typed, expected) in cases {
            let found = try regimen(steps).compare(
                DoseAmount(typed: typed), atMs: ms(now), recorded: doses(hours))
            #expect(found == expected, "\(steps) \(now) \(typed)")
        }
    }

    @Test func theDirectionsSayWhatAppliesNow() throws {
        let whole = "40 mg once a day for 3 days, then 20 mg once a day for 3 days"
        let taper = try regimen(Array(Self.taper.reversed()))
        let expected = "Now: 20 mg once a day for 3 days. Whole course: \(whole)"
        #expect(taper.directions(atMs: ms(100)) == expected)
        #expect(taper.label(atMs: ms(100)) == whole)
        // She may have begun when she collected it.
        #expect(try regimen(Self.taper, dispenses: [ms(90)]).directions(atMs: ms(100)) == whole)
        let amended = try regimen([Self.step(5, Self.daily) + ",'text':'2 mg daily'"])
        #expect(
            amended.directions(atMs: ms(9))
                == "2 mg daily (the coded dosage differs: 5 mg once a day)")
    }

    @Test func namedTimesAreInWordsOnlyOnPages() throws {
        let step = Self.step(5, "'dayOfWeek':['mon','wed'],'timeOfDay':['19:00:00']")
        #expect(try regimen([step]).label(atMs: ms(9)) == "5 mg (Monday, Wednesday, 19:00)")
        let text = #"{"dosage":[{"timing":{"repeat":{"when":["MORN"]}}}]}"#
        let order = try JSONDocument(parsing: Array(text.utf8)).root
        #expect(DosageText.shown(order) == "(in the morning)")
        #expect(DosageText.words(of: order) == "(MORN)")
    }

    /// A phase of a random course: at some hours of some weekdays, or else every few hours.
    private struct Phase {
        let days: Int64
        var everyHours: Int64 = 0
        var hours: [Int64] = []
        var weekdays: [Int64] = []

        init(namesTimes: Bool, using random: inout SeededGenerator) {
            days = Int64.random(in: 1...9, using: &random)
            if namesTimes {
                let all: [Int64] = [6, 9, 14, 18, 22]
                let count = Int.random(in: 1...3, using: &random)
                hours = Array(all.shuffled(using: &random).prefix(count))
                let dayCount = Int.random(in: 0...3, using: &random)
                weekdays = Array((Int64(0)..<7).shuffled(using: &random).prefix(dayCount))
            } else {
                let all: [Int64] = [4, 6, 8, 12, 24]
                everyHours = all.randomElement(using: &random) ?? 24
            }
        }

        var rule: String {
            let names = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"]
            var parts = ["'boundsDuration':{'value':\(days),'code':'d'}"]
            if everyHours > 0 { parts.append("'period':\(everyHours),'periodUnit':'h'") }
            let clocks = hours.map { "'\($0 < 10 ? "0" : "")\($0):00:00'" }.joined(separator: ",")
            if !hours.isEmpty { parts.append("'timeOfDay':[\(clocks)]") }
            let named = weekdays.map { "'\(names[Int($0)])'" }.joined(separator: ",")
            if !weekdays.isEmpty { parts.append("'dayOfWeek':[\(named)]") }
            return parts.joined(separator: ",")
        }

        /// - Parameters:
        ///   - elapsed: hours since the phase began.
        ///   - local: what the clinic's clocks show, in hours since 1970.
        func hasDose(elapsed: Int64, local: Int64) -> Bool {
            guard everyHours == 0 else { return elapsed % everyHours == 0 }
            let weekday = (local / 24 + 4) % 7
            return hours.contains(local % 24) && (weekdays.isEmpty || weekdays.contains(weekday))
        }
    }

    @Test func randomCoursesAgreeWithAnEnumerationOfTheirHours() throws {
        var random = SeededGenerator(announcing: #function)
        for _ in 0..<Soak.times(40, long: 2_000) {
            let namesTimes = Bool.random(using: &random)
            let phases = (0..<Int.random(in: 1...3, using: &random)).map { _ in
                Phase(namesTimes: namesTimes, using: &random)
            }
            // The clocks go forward at 02:00 on some day of the course.
            let offset = Int64.random(in: -11...12, using: &random)
            let changeMs = ms(24 * Int64.random(in: 1...9, using: &random) + 2 - offset)
            let zone = Local.Zone(name: "Test") { Int(offset) * 60 + ($0 < changeMs ? 0 : 60) }
            var hour = Int64.random(in: 0..<48, using: &random)
            // Half an hour into the first hour, a dose at a named time is still on time.
            let startMs = ms(hour) + (namesTimes ? Self.hourMs / 2 : 0)
            let steps = phases.enumerated().map { Self.step($0 + 1, $1.rule, sequence: $0 + 1) }
            let course = try regimen(steps, atMs: startMs, zone: zone)
            var recorded = [Regimen.Dose]()
            var skipped = [Int64]()
            for (place, phase) in phases.enumerated() {
                for elapsed in 0..<phase.days * 24 {
                    let nowMs = ms(hour + elapsed)
                    let local = nowMs / Self.hourMs + Int64(zone.offsetMinutes(nowMs) / 60)
                    guard phase.hasDose(elapsed: elapsed, local: local) else { continue }
                    let standing = course.standing(
                        atMs: nowMs, recorded: recorded, sinceMs: startMs)
                    try #require(standing.state == .due && standing.dueMs == nowMs, "\(steps)")
                    try #require(standing.missed == skipped, "\(steps)")
                    let dose = course.dose(atMs: nowMs, recorded: recorded)
                    try #require(dose?.text == "\(place + 1) mg", "\(steps)")
                    if Int.random(in: 0..<4, using: &random) == 0 {
                        skipped.append(nowMs)
                    } else {
                        recorded.append(Regimen.Dose(atMs: nowMs))
                    }
                }
                hour += phase.days * 24
            }
            let end = course.standing(atMs: ms(hour + 48), recorded: recorded, sinceMs: startMs)
            #expect(end.state == .done && end.missed == skipped, "\(steps)")
        }
    }
}
