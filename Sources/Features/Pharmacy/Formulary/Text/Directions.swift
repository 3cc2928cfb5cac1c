import CairnKit

/// A dose as prescribers write it. Of a range it keeps the end that gives the most.
struct Directions {
    /// An amount as written: 500 mg, 2 tablets, 40 mg/kg/day.
    struct Amount {
        var measure: Measure
        var isPerKg = false
        var isPerDay = false
    }

    /// One amount with its frequency.
    struct Part {
        /// Several where it is stated again, as in "2 tablets (1 g)".
        var amounts: [Amount] = []
        var timesPerDay: Double?
        var daysPerWeek = 7.0
        var unread: [String] = []
    }

    /// Parts that add up, such as a morning's and an evening's.
    struct Step {
        var parts: [Part] = []
        /// "At most 8 tablets a day".
        var dailyMax: Amount?
    }

    /// One after the other, as in a taper.
    private(set) var steps: [Step] = []
    let routes: Set<String>
    let isAsNeeded: Bool
    /// Whether it is given only once.
    let isSingle: Bool
    /// How long one dose takes to run in.
    private(set) var durationHours: Double?
    /// Whether it is injected at once.
    let isBolus: Bool
    /// Whether they name a dilution, a rate or a duration.
    let isInfused: Bool

    var parts: [Part] { steps.flatMap(\.parts) }

    private static let bolusHours = 5.0 / 60
    private static let amount = "# \(Measure.units)|\(Measure.pieces)|ml|drop /kg?"
    private static let forbiddenRoute =
        "not|never|fatal if|to? be? give|given|inject|administer? for|by|as|via? a|the? "
        + Vocabulary.routes.keys.joined(separator: "|") + "|bolus|push|undiluted bolus|push|use?"

    /// One check reads each dose many times, and a ward has few different ones. Only those without
    /// an unread word are kept, so that no free text outlasts its record.
    private static let known = Mutex<[[String]: Directions]>([:])
    /// Some 1 MB.
    private static let knownMax = 2_000

    init(_ text: Tokens) { self = Self.read(text) }

    private static func read(_ text: Tokens) -> Directions {
        let words = text.items
        if let directions = known.withLock({ $0[words] }) { return directions }
        let directions = Directions(parsing: text)
        guard directions.parts.allSatisfy(\.unread.isEmpty) else { return directions }
        known.withLock { known in
            if known.count >= knownMax { known.removeAll() }
            known[words] = directions
        }
        return directions
    }

    private init(parsing text: Tokens) {
        var tokens = text
        // "40 mg/kg/day tds" is a day's amount, but "40 mg/kg daily tds" may be a dose.
        tokens.replace("kg|mg|g /|per day|d") { [$1[0], "/day"] }
        tokens = tokens.canonical
        let words = tokens.items
        isAsNeeded = words.contains(where: ["prn", "needed", "required", "necessary"].contains)
        isInfused =
            words.contains(where: ["infusion", "diluted", "over"].contains)
            || words.contains(["/", "hour"]) || words.contains("ml") && words.contains("in")
        Self.simplifyRoutes(&tokens)
        var hours: Double?
        tokens.replace("over # minute|hour") { numbers, words in
            hours = numbers[0] / (words[2] == "hour" ? 1 : 60)
            // What a pump gives over most of a day is a day's amount.
            return words[2] == "hour" && (12...24).contains(numbers[0]) ? ["divided"] : [""]
        }
        durationHours = hours
        isBolus =
            tokens.items.contains(where: ["bolus", "push", "undiluted"].contains)
            || hours ?? 1 <= Self.bolusHours
        Self.simplifyPhrases(&tokens)
        Self.simplifyNumbers(&tokens)
        routes = Set(tokens.items.compactMap { Vocabulary.routes[$0] })
        let all = tokens.items.split(separator: "then").map { Self.step(Tokens(items: Array($0))) }
        steps = all
        isSingle =
            !isAsNeeded && all.count == 1 && !tokens.items.contains("week")
            && (tokens.items.contains("stat") || tokens.items.contains(["1", "x"]))
            && all[0].parts.allSatisfy { $0.timesPerDay == 1 && $0.daysPerWeek == 1 }
    }

    /// Leaves a route's word only where it says how to give the medicine.
    private static func simplifyRoutes(_ tokens: inout Tokens) {
        tokens.replace("# \(Measure.units) it") { [$1[0], $1[1], "intrathecal"] }
        tokens.replace("lumbar puncture") { _, _ in ["intrathecal"] }
        // "For muscle spasm" and "deep vein thrombosis" name none.
        tokens.replace("in|into a|the? muscle|vein") { [$1[2] == "vein" ? "iv" : "im"] }
        tokens.take("muscle|vein")
        tokens.take(forbiddenRoute)
    }

    private static func simplifyPhrases(_ tokens: inout Tokens) {
        let phrases: KeyValuePairs<String, [String]> = [
            "under the? skin": ["sc"], "followed by": ["then"], "up to a? max? of?": ["max"],
            "no|not more than": ["max"], "do? not? to? max of?": ["max"], "/ kg": ["/kg"],
            "/ dose": [], "and|+ as|if|when|prn": ["and as needed"], "/ rectum": ["rectal"],
            "every other|second day": ["every", "2", "day"],
            "alternate day": ["every", "2", "day"], "every other week": ["every", "2", "week"],
            "single dose": ["stat"], "every meals": ["3", "x", "/", "day"],
        ]
        for (pattern, words) in phrases { tokens.replace(pattern) { _, _ in words } }
        tokens.take("for a day|week|month")
        tokens.replace("a|an|every hour|day|week|month") { ["/", $1[1]] }
        tokens.replace("/ # day") { numbers, _ in numbers == [1] ? ["/", "day"] : nil }
        tokens.replace("# \(Measure.units) in # ml") { Array($1[...1]) }
        tokens.replace("in|/ # hour") { numbers, _ in numbers == [24] ? ["/", "day"] : nil }
    }

    private static func simplifyNumbers(_ tokens: inout Tokens) {
        // British durations: 5/7 is five days.
        tokens.replace("for|x # / #") { numbers, _ in [7, 12, 52].contains(numbers[1]) ? [""] : nil
        }
        tokens.replace("# / #") { numbers, _ in
            numbers[0] < numbers[1] && numbers[1] <= 4 ? ["+", "\(numbers[0] / numbers[1])"] : nil
        }
        tokens.replace("and? a? half of? a?") { _, _ in ["+", "0.5"] }
        tokens.replace("# + #") { numbers, _ in ["\(numbers[0] + numbers[1])"] }
        tokens.replace("# - # - # -? #? tablet|capsule?") { numbers, _ in
            zip(numbers, ["morning", "noon", "evening", "night"]).filter { $0.0 > 0 }
                .flatMap { ["\($0)", "tablet", $1, "and"] }
        }
        tokens.replace("# x? -|to|or # hour|hourly|minute|day|week?") { numbers, words in
            words[4].isEmpty
                ? ["\(max(numbers[0], numbers[1]))"] : ["\(min(numbers[0], numbers[1]))", words[4]]
        }
        tokens.replace("# \(Measure.units) -|to # \(Measure.units)") { numbers, words in
            let isRising = Measure(numbers[0], words[1]).value < Measure(numbers[1], words[4]).value
            return isRising ? Array(words[3...]) : nil
        }
        tokens.replace("# -? hourly") { ["every", $1[0], "hour"] }
        tokens.replace("hourly") { _, _ in ["/", "hour"] }
        tokens.take("for max? # day|week|month|dose")
        tokens.take("x # day|week|month")
        let units = Measure.units
        let pieces = Measure.pieces
        for pattern in ["# \(pieces)? x|of # \(units)", "# x? of? # \(units) \(pieces)"] {
            tokens.replace(pattern) { ["\($0[0] * $0[1])", $1[4]] }
        }
        tokens.replace("# ml of? # \(units) / #? ml") { numbers, words in
            ["\(numbers[0] * numbers[1] / (numbers.dropFirst(2).first ?? 1))", words[4]]
        }
    }

    private static func step(_ text: Tokens) -> Step {
        var tokens = text
        var step = Step()
        tokens.replace("max \(amount) /day") {
            $1.dropLast().filter { !$0.isEmpty } + ["/", "day"]
        }
        tokens.take("max \(amount) / day") { numbers, words in
            step.dailyMax = Amount(
                measure: Measure(numbers[0], words[2]), isPerKg: !words[3].isEmpty, isPerDay: true)
        }
        let clauses = tokens.items.split { ["and", ",", ";", "+", "plus"].contains($0) }
            .map { part(Tokens(items: Array($0))) }
            .filter { !$0.amounts.isEmpty || $0.timesPerDay != nil || !$0.unread.isEmpty }
        let addUp =
            clauses.count > 1 && clauses.allSatisfy { !$0.amounts.isEmpty && $0.timesPerDay != nil }
        step.parts = addUp ? clauses : [part(tokens)]
        if step.parts[0].amounts.isEmpty, let most = step.dailyMax {
            step.parts[0].amounts = [most]
        }
        return step
    }

    private static func part(_ text: Tokens) -> Part {
        var tokens = text
        var part = Part()
        var timesMax = Double?.none
        var divisions = Double?.none
        let isDivided = tokens.items.contains("divided")
        tokens.take("max # x|dose / day") { numbers, _ in timesMax = numbers[0] }
        tokens.take("in|into # divided? dose") { numbers, _ in divisions = numbers[0] }
        tokens.replace("take|give # #|every|/|at|in") { [$1[1], "tablet", $1[2]] }

        tokens.take("\(amount) /day?") { numbers, words in
            part.amounts.append(
                Amount(
                    measure: Measure(numbers[0], words[1]), isPerKg: !words[2].isEmpty,
                    isPerDay: isDivided || divisions != nil || !words[3].isEmpty))
        }
        readFrequency(&tokens, into: &part)
        if let divisions {
            part.timesPerDay = divisions
        } else if isDivided, part.timesPerDay == 1 {
            part.timesPerDay = nil
        }
        if let timesMax { part.timesPerDay = min(part.timesPerDay ?? timesMax, timesMax) }
        if part.timesPerDay == 0 { part.timesPerDay = nil }
        part.unread += tokens.items.filter {
            !Vocabulary.asides.contains($0) && !["max", "divided"].contains($0)
        }
        return part
    }

    private static func readFrequency(_ tokens: inout Tokens, into part: inout Part) {
        let hours: [String: Double] = [
            "minute": 1 / 60, "hour": 1, "day": 24, "week": 168, "month": 720,
        ]
        var times = [Double]()
        var days = [Double]()
        func note(_ count: Double, in length: Double, _ unit: String) {
            let daily = count * 24 / (length * (hours[unit] ?? 24))
            guard daily.isFinite, daily > 0 else { return part.unread.append("0") }
            if daily >= 1 {
                times.append((daily - 1e-9).rounded(.up))
            } else {
                days.append((daily * 7 - 1e-9).rounded(.up))
            }
        }
        let period = "minute|hour|day|week|month"
        tokens.take("# x every # \(period)") { note($0[0], in: $0[1], $1[4]) }
        tokens.take("every # \(period)") { note(1, in: $0[0], $1[2]) }
        tokens.take("# x|dose|day / \(period)") { note($0[0], in: 1, $1[3]) }
        tokens.take("x # / \(period)") { note($0[0], in: 1, $1[3]) }
        tokens.take("/ \(period)") { note(1, in: 1, $1[1]) }
        if times.count(where: { $0 > 1 }) > 1 || days.count > 1 {
            part.unread.append("two frequencies")
        }
        if times.contains(1), days.contains(1) {
            // Both daily and weekly: the more dangerous reading counts.
            days = []
            part.unread.append("weekly")
        }
        // "Twice a day and at night" is three times.
        let moment = "morning|noon|afternoon|evening|night"
        let first = tokens.items.firstIndex { moment.split(separator: "|").contains($0[...]) }
        let isAdded = tokens.items.prefix(first ?? 0).contains(where: ["and", "+"].contains)
        let before = isAdded ? max(times.max() ?? 0, tokens.items.contains("meals") ? 3 : 0) : 0
        var moments = Set<String>()
        var weekdays = Set<String>()
        tokens.take("every? \(moment)") { moments.insert($1[1]) }
        tokens.take("every? monday|tuesday|wednesday|thursday|friday|saturday|sunday") {
            weekdays.insert($1[1])
        }
        if !moments.isEmpty { times.append(before + Double(moments.count)) }
        if !weekdays.isEmpty,
            !tokens.items.contains(where: ["-", "to", "except", "not", "through"].contains)
        {
            days.append(Double(weekdays.count))
        } else if !weekdays.isEmpty {
            days.append(7)
        }

        tokens.replace("# x") { numbers, _ in numbers == [1] ? ["stat"] : nil }
        let mayRepeat = tokens.items.contains(where: ["prn", "needed", "required"].contains)
        tokens.take("stat|now") { _, _ in
            if times.isEmpty, days.isEmpty, !mayRepeat { days.append(1) }
        }
        part.timesPerDay = times.max() ?? (days.isEmpty ? nil : 1)
        part.daysPerWeek = days.max() ?? 7
    }
}
