import CivilTime
import FHIR

/// What a FHIR Timing says about how often, and at which times, a dose is taken.
struct DoseTiming: Sendable {
    /// A number of doses in a period.
    struct Rate: Sendable {
        let count: Int
        let ms: Int64

        var intervalMs: Int64 { ms / Int64(count) }

        /// `nil` for more than four doses an hour, which is an infusion, or one in ten years.
        init?(_ count: Int, hours: Double) {
            guard count > 0, hours < 24 * 3_660, hours / Double(count) >= 0.25 else { return nil }
            self.count = count
            ms = Duration.minutes(Int((hours * 60).rounded())).signedMs
        }
    }

    /// When a dose is due, and between which times it is on time, in minutes after midnight.
    struct Window: Hashable, Sendable {
        let earliest, due, latest: Int

        static func hours(_ earliest: Int, _ due: Int, _ latest: Int) -> Window {
            Window(earliest: earliest * 60, due: due * 60, latest: latest * 60)
        }

        /// Of a FHIR time, such as "08:30:00".
        static func clock(_ text: String) -> Window? {
            let parts = text.split(separator: ":").prefix(2).compactMap { Int($0) }
            guard parts.count == 2, (0..<24).contains(parts[0]), (0..<60).contains(parts[1])
            else { return nil }
            let due = parts[0] * 60 + parts[1]
            return Window(earliest: due - 60, due: due, latest: due + 60)
        }
    }

    /// They differ for a range, such as "every 4 to 6 hours". `nil` if the timing does not say.
    private(set) var fewest, most: Rate?
    /// The named times of day; empty if each dose follows from the one before.
    private(set) var windows: [Window] = []
    /// 0 is Sunday; empty for every day.
    private(set) var weekdays: Set<Int> = []
    /// Whether it names times that are not understood, so that no timetable follows from it.
    private(set) var hasOtherTimes = false
    /// The number of doses in all.
    var count: Int?

    private static let unitHours: [String: Double] = [
        "min": 1.0 / 60, "h": 1, "d": 24, "wk": 168, "mo": 720, "a": 8_760,
    ]
    private static let dayNames = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"]
    /// These say how a dose relates to a meal, but not to which.
    private static let anyMeal: Set = ["C", "AC", "PC"]

    /// FHIR leaves the hours of its events to each institution, so these windows are wide.
    private static let events: [(codes: Set<String>, window: Window)] = [
        (["WAKE", "PHS", "MORN.early"], .hours(4, 7, 10)),
        (["MORN", "CM", "ACM", "PCM", "AM", "QAM"], .hours(5, 8, 12)),
        (["MORN.late"], .hours(9, 10, 12)), (["NOON", "CD", "ACD", "PCD"], .hours(11, 12, 14)),
        (["AFT", "AFT.early", "AFT.late"], .hours(12, 15, 18)),
        (["EVE", "EVE.early", "CV", "ACV", "PCV", "QPM"], .hours(16, 18, 22)),
        (["PM"], .hours(12, 18, 22)),
        (["NIGHT", "EVE.late", "HS", "BED", "QHS"], .hours(19, 22, 24)),
    ]

    /// FHIR's and HL7 v2's abbreviations, besides those of the form Q8H.
    private static let abbreviations: [String: (count: Int, hours: Double)] = [
        "QD": (1, 24), "BID": (2, 24), "TID": (3, 24), "QID": (4, 24), "QOD": (1, 48),
        "WK": (1, 168), "MO": (1, 720),
    ]

    init(_ timing: JSONView?) {
        let rule = timing?["repeat"]
        let code = (timing?["code"]?.code ?? timing?["code"]?.concept ?? "").uppercased()
        let total = (rule?["countMax"] ?? rule?["count"])?.integer
        count = code == "ONCE" ? 1 : total.flatMap { (1...100_000).contains($0) ? $0 : nil }
        if let period = rule?["period"]?.double,
            let unit = Self.unitHours[rule?["periodUnit"]?.string ?? ""]
        {
            let frequency = rule?["frequency"]?.integer ?? 1
            fewest = Rate(frequency, hours: (rule?["periodMax"]?.double ?? period) * unit)
            most = Rate(rule?["frequencyMax"]?.integer ?? frequency, hours: period * unit)
        } else {
            fewest = Self.rate(abbreviated: code)
            most = fewest
        }
        let codes = (rule?.strings("when") ?? []).filter { !Self.anyMeal.contains($0) }
        var named: [Window?] = (rule?.strings("timeOfDay") ?? []).map(Window.clock)
        named += codes.map(Self.event)
        if named.isEmpty, let window = Self.event(code) { named = [window] }
        let days: [Int?] = (rule?.strings("dayOfWeek") ?? []).map {
            Self.dayNames.firstIndex(of: $0)
        }
        let isOffset = (rule?["offset"]?.integer ?? 0) > 60
        let listsDates = (timing?.items("event").count ?? 0) > 1
        weekdays = Set(days.compactMap(\.self))
        hasOtherTimes = named.contains(nil) || days.contains(nil) || isOffset || listsDates
        if !hasOtherTimes { name(Set(named.compactMap(\.self))) }
    }

    private static func event(_ code: String) -> Window? {
        events.first { $0.codes.contains(code) }?.window
    }

    private static func rate(abbreviated code: String) -> Rate? {
        if let known = abbreviations[code] { return Rate(known.count, hours: known.hours) }
        let units: [Character: Double] = ["H": 1, "D": 24, "W": 168]
        guard code.first == "Q", let unit = code.last.flatMap({ units[$0] }),
            let number = Int(code.dropFirst().dropLast())
        else { return nil }
        return Rate(1, hours: Double(number) * unit)
    }

    /// Takes the named times as its timetable, if they account for every dose.
    private mutating func name(_ named: Set<Window>) {
        let periodMs = fewest?.ms ?? Regimen.dayMs
        let isDaily = periodMs <= Regimen.dayMs
        let daily =
            fewest.map {
                isDaily ? Int(Regimen.dayMs / $0.intervalMs) : $0.count / max(1, weekdays.count)
            } ?? 1
        if weekdays.isEmpty {
            guard isDaily, !named.isEmpty, daily <= named.count else { return }
        } else if periodMs > 7 * Regimen.dayMs || daily > (named.isEmpty ? 4 : named.count) {
            hasOtherTimes = true
            return
        }
        if !named.isEmpty {
            windows = named.sorted { $0.due < $1.due }
        } else if daily > 1 {
            let hours = stride(from: 8, through: 20, by: 12 / (daily - 1))
            windows = hours.map { Window.hours($0 - 2, $0, $0 + 2) }
        } else {
            windows = [.hours(0, 8, 24)]
        }
        fewest = Rate(windows.count * max(1, weekdays.count), hours: weekdays.isEmpty ? 24 : 168)
        most = fewest
    }

    /// Adds what the directions' words say and the codes do not.
    ///
    /// - Returns: false if the words give another frequency, which leaves none.
    mutating func complete(from written: DoseTiming, _ words: Regimen.Words) -> Bool {
        let loose = words.frequency.flatMap { Rate($0.doses, hours: Double($0.hours)) }
        guard let fewest, let most else {
            if count == nil, written.count == 1 || words.isSingle { count = 1 }
            self.fewest = written.fewest ?? loose
            self.most = self.fewest
            return true
        }
        let agrees: Bool
        if let rate = written.fewest {
            agrees = most.intervalMs <= rate.intervalMs && rate.intervalMs <= fewest.intervalMs
        } else {
            // The formulary rounds, so only a dose that is days rarer counts: weekly against daily.
            agrees = (loose?.intervalMs ?? 0) < max(fewest.intervalMs, Regimen.dayMs) * 2
        }
        if !agrees { self = DoseTiming(nil) }
        return agrees
    }

    /// Whether both name times or days, and no dose of one falls at the time of the other's.
    func alternates(with other: DoseTiming) -> Bool {
        guard !windows.isEmpty, !other.windows.isEmpty else { return false }
        let namesDays = !weekdays.isEmpty && !other.weekdays.isEmpty
        return Set(windows).isDisjoint(with: other.windows)
            || namesDays && weekdays.isDisjoint(with: other.weekdays)
    }
}
