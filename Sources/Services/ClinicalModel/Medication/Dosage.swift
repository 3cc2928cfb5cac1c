import CivilTime
package import FHIR
import FHIRPath
import Localization
import Synchronization

/// How a medicine is to be taken: a dose with its route and frequency,
/// directions in words, or both.
package struct Dosage: Sendable {
    /// A code with its words.
    package typealias Option = (value: String, label: String)

    private var amount: ExactDecimal?
    private var unit: (name: String, ucum: String?)?
    private var route: Option?
    private var frequency: Frequency?
    package private(set) var isAsNeeded = false
    private var directions: String?
    /// The length of the course; `nil` for a medicine that is taken until it is stopped.
    package private(set) var days: Int?
    /// The end of a course whose last day is only a part of one.
    package var keptEndMs: Int64?

    private struct Frequency {
        let code: String
        /// In the current language.
        let words: @Sendable () -> String
        /// The members of `Timing.repeat`.
        let rule: JSONObject

        static let once = Frequency(
            code: "ONCE", words: { localized("as a single dose") }, rule: JSONObject(["count": 1]))

        static func of(_ code: String, _ times: Int, per period: Int, _ unit: String) -> Frequency {
            Frequency(
                code: code, words: { DosageText.frequency("\(times)", per: "\(period)", unit) },
                rule: JSONObject(["frequency": times, "period": period, "periodUnit": unit]))
        }
    }

    private static let frequencies: [Frequency] = [
        .of("QD", 1, per: 1, "d"), .of("BID", 2, per: 1, "d"), .of("TID", 3, per: 1, "d"),
        .of("QID", 4, per: 1, "d"), .of("5ID", 5, per: 1, "d"), .of("Q4H", 1, per: 4, "h"),
        .of("Q6H", 1, per: 6, "h"), .of("Q8H", 1, per: 8, "h"), .of("Q12H", 1, per: 12, "h"),
        .of("Q2D", 1, per: 2, "d"), .of("Q3D", 1, per: 3, "d"), .of("Q1W", 1, per: 1, "wk"),
        .of("Q2W", 1, per: 2, "wk"), .of("Q1L", 1, per: 1, "mo"), .once,
    ]

    /// "µg" and "U" are spelled out, because they are misread as "mg" and "0".
    private static let units: [(name: String, ucum: String?)] = [
        ("mg", "mg"), ("g", "g"), ("microgram", "ug"), ("mL", "mL"), ("unit", "[iU]"),
        ("tablet", nil), ("capsule", nil), ("puff", nil), ("drop", nil), ("spray", nil),
        ("sachet", nil), ("patch", nil), ("application", nil),
    ]

    /// SNOMED CT.
    private static let routes: [Option] = [
        ("26643006", "by mouth"), ("37839007", "under the tongue"), ("447694001", "inhaled"),
        ("34206005", "subcutaneously"), ("78421000", "intramuscularly"),
        ("47625008", "intravenously"), ("6064005", "topically"), ("45890007", "transdermally"),
        ("54485002", "in the eye"), ("10547007", "in the ear"), ("46713006", "in the nose"),
        ("37161004", "rectally"), ("16857009", "vaginally"),
    ]

    /// Penicillin is dosed in millions of units.
    package static let amounts = 0.001...100_000_000.0
    /// Anything longer than ten years is open-ended.
    package static let durations = 1...3_660

    /// Reads an entry whose numbers are within `amounts` and `durations`.
    ///
    /// - Parameter isRequired: false for what a patient reports, who may remember only a part.
    /// - Throws: `Fault` for an incomplete or contradictory dosage.
    package init(_ entry: Entry, isRequired: Bool) throws(Fault) {
        // "5.0" is misread as 50.
        amount = entry.dose.flatMap(ExactDecimal.init(typed:)).flatMap { typed in
            typed.description.contains(".")
                ? ExactDecimal(typed: typed.description.replacing(/\.?0+$/, with: "")) : typed
        }
        unit = Self.units.first { $0.name == entry.unit }
        route = Self.routes.first { $0.value == entry.route }
        frequency = Self.frequencies.first { $0.code == entry.frequency }
        isAsNeeded = entry.isAsNeeded
        days = entry.days
        directions = entry.directions
        if isSingle, days != nil {
            throw Fault(part: .days, message: localized("A single dose has no duration."))
        }
        guard amount != nil else {
            if unit != nil {
                throw Fault(part: .dose, message: localized("Enter the dose, or clear its unit."))
            }
            guard isRequired, directions == nil else { return }
            throw Fault(
                part: .dose, message: localized("Enter a dose, or write it out under Directions."))
        }
        if unit == nil {
            throw Fault(part: .doseUnit, message: localized("Choose the unit of the dose."))
        }
        if isRequired, route == nil {
            throw Fault(part: .route, message: localized("Choose a route."))
        }
        if isRequired, frequency == nil {
            throw Fault(part: .frequency, message: localized("Choose a frequency."))
        }
    }

    /// What an `Entry` cannot express goes whole into the directions, so that no part is lost.
    private init(resource: JSONView) {
        let steps = DosageText.steps(of: resource)
        let whole = DosageText.words(of: resource)
        guard steps.count == 1, let step = steps.first, let whole else {
            directions = whole
            return
        }
        let dose = step["doseAndRate"]?.first?.quantity("doseQuantity")
        let rule = step["timing"]?["repeat"]
        let often =
            rule?["count"]?.integer == 1 ? Frequency.once.words() : DosageText.frequency(rule)
        amount = dose?.digits.flatMap(ExactDecimal.init(typed:))
        unit = Self.units.first { $0.name == dose?.unit }
        route = Self.routes.first { $0.value == step["route"]?.code }
        frequency = Self.frequencies.first { $0.words() == often }
        isAsNeeded = step["asNeededBoolean"]?.bool == true
        if !isSingle, let bounds = rule?.period("boundsPeriod"), let start = bounds.startMs,
            let end = bounds.endMs
        {
            let full = Duration.milliseconds(end - start + 1).wholeDays
            days = whole.contains("for \(full + 1) day") ? full + 1 : max(1, full)
        }
        guard whole != text else { return }
        if amount != nil, whole.hasPrefix(text + "; ") {
            directions = String(whole.dropFirst(text.count + 2))
        } else if amount == nil, whole.hasSuffix("; " + text) {
            directions = String(whole.dropLast(text.count + 2))
        } else {
            amount = nil
            unit = nil
            route = nil
            frequency = nil
            isAsNeeded = false
            directions = whole
        }
    }

    /// Whether it is one dose in all.
    package var isSingle: Bool { frequency?.code == Frequency.once.code }

    /// Whether it has a coded dose, and not only directions in words.
    package var hasDose: Bool { amount != nil }

    /// The same, taken until it is stopped.
    package var withoutEnd: Dosage {
        var dosage = self
        dosage.days = nil
        return dosage
    }

    /// "500 mg by mouth 3 times a day for 7 days; with food". Empty if nothing was entered.
    /// It is stored and signed, so it is always English.
    package var text: String { inEnglish { sentence } }

    /// The directions in the reader's language, if the coded parts give exactly the stored text.
    static func retold(_ resource: JSONView) -> String? {
        let dosage = inEnglish { Dosage(resource: resource) }
        let whole = DosageText.words(of: resource)
        return dosage.text == whole && dosage.directions != whole ? dosage.sentence : nil
    }

    private var sentence: String {
        let parts: [String?] = [
            amount.map { DosageText.count($0.description, unit?.name ?? "") },
            route.map { translatedTerm($0.label) },
            frequency?.words(), isAsNeeded ? localized("as needed") : nil,
            days.map { DosageText.lasting(DosageText.count("\($0)", "day")) },
        ]
        let both = [DosageText.joined(parts, " "), directions]
        return DosageText.joined(amount == nil ? both.reversed() : both, "; ") ?? ""
    }

    /// When a course that begins at `startMs` is over; `nil` if it is open-ended.
    package func endMs(startMs: Int64) -> Int64? {
        if let keptEndMs { return keptEndMs }
        return (isSingle && !isAsNeeded ? 1 : days).map { startMs + Duration.days($0).signedMs }
    }

    /// The FHIR Dosage of a course that begins at `startMs`.
    ///
    /// - Parameter isDeferred: whether it begins after it is written, and so must state its start.
    package func json(startMs: Int64, isDeferred: Bool = false) -> JSONObject {
        let end = endMs(startMs: startMs).map { EntryTime(nowMs: $0).text }
        let bounds = JSONObject([
            "start": end != nil || isDeferred ? EntryTime(nowMs: startMs).text : nil, "end": end,
        ])
        let rule = (frequency?.rule ?? JSONObject()).adding(["boundsPeriod": bounds])
        let quantity = JSONObject([
            "value": amount, "unit": unit?.name,
            "system": unit?.ucum.map { _ in "http://unitsofmeasure.org" }, "code": unit?.ucum,
        ])
        let way = route.map {
            JSONObject([
                "coding": [JSONObject.coding("http://snomed.info/sct", $0.value)], "text": $0.label,
            ])
        }
        return JSONObject([
            "text": text, "timing": JSONObject(["repeat": rule]),
            "asNeededBoolean": isAsNeeded ? true : nil, "route": way,
            "doseAndRate": amount.map { _ in [JSONObject(["doseQuantity": quantity])] },
        ])
    }
}

extension Dosage {
    /// Abbreviations for what `text` spells out.
    private static let abbreviations: [Substring: Substring] = [
        "po": "by mouth", "orally": "by mouth", "sl": "under the tongue", "sc": "subcutaneously",
        "im": "intramuscularly", "iv": "intravenously", "pr": "rectally", "prn": "as needed",
        "bid": "twice a day", "bd": "twice a day", "tid": "3 times a day", "tds": "3 times a day",
        "qid": "4 times a day", "qds": "4 times a day", "q4h": "every 4 hours",
        "q6h": "every 6 hours",
        "q8h": "every 8 hours", "q12h": "every 12 hours", "daily": "a day", "weekly": "a week",
        "three": "3", "four": "4", "mcg": "microgram", "tab": "tablet", "tabs": "tablet",
        "x": "for", "stat": "once",
    ]

    // A literal in a function is compiled at each call, and the round reads every order's line.
    private static let schedule = Mutex(
        /(?i)\d|then|after(wards| that)|until|follow|reduc|creas|taper|day|week|luego|d[ií]a/)
    private static let pattern = Mutex(
        /([0-9.]+) ?([a-z]+?)s? (.+?)( as needed)?(?: (?:for )?([0-9]{1,3}) ?(d|days?|weeks?))?/)

    /// Reads "500 mg po tid for 7 days; with food". Unless each word before the semicolon is
    /// understood, the whole line stays as it was typed.
    package init(line: String) {
        directions = line
        let halves = line.split(separator: ";", maxSplits: 1)
        // If the remark continues a taper, do not parse the first step as the whole course.
        if halves.count > 1, Self.schedule.withLock({ halves[1].contains($0) }) { return }
        let words = (halves.first ?? "").lowercased().replacing(", ", with: " ").split(
            separator: " "
        )
        .map { Self.abbreviations[$0] ?? $0 }.joined(separator: " ")
        guard let parts = Self.pattern.withLock({ words.wholeMatch(of: $0)?.output }),
            DecimalText.ambiguity(String(parts.1)) == nil
        else { return }
        let way = Self.routes.first { parts.3.hasPrefix($0.label + " ") }
        let often = String(parts.3.dropFirst(way.map { $0.label.count + 1 } ?? 0))
        // "3 g daily" may be a total of several doses, so "once" is never supplied.
        guard
            let rule = Self.frequencies.first(where: {
                often == "once" ? $0.code == Frequency.once.code : inEnglish($0.words) == often
            }),
            let measure = Self.units.first(where: { $0.name.lowercased() == parts.2 })
        else { return }
        let entry = Entry(
            dose: String(parts.1), unit: measure.name, route: way?.value, frequency: rule.code,
            isAsNeeded: parts.4 != nil,
            days: parts.5.flatMap { Int($0) }.map { $0 * (parts.6?.first == "w" ? 7 : 1) },
            directions: halves.dropFirst().first.map { String($0.drop(while: \.isWhitespace)) })
        guard let dose = ExactDecimal(typed: String(parts.1)), Self.amounts.contains(dose.double),
            entry.days.map(Self.durations.contains) ?? true,
            let read = try? Dosage(entry, isRequired: false)
        else { return }
        self = read
    }
}

extension Dosage {
    /// The parts of a dosage as a person enters them. Unit, route and frequency are option values.
    package struct Entry: Sendable {
        package var dose, unit, route, frequency: String?
        package var isAsNeeded: Bool
        package var days: Int?
        package var directions: String?

        package init(
            dose: String?, unit: String?, route: String?, frequency: String?, isAsNeeded: Bool,
            days: Int?, directions: String?
        ) {
            self.dose = dose
            self.unit = unit
            self.route = route
            self.frequency = frequency
            self.isAsNeeded = isAsNeeded
            self.days = days
            self.directions = directions
        }
    }

    /// Why an entry is incomplete or contradictory.
    package struct Fault: Error {
        /// The parts that can be at fault.
        package enum Part: String, Sendable { case dose, doseUnit, route, frequency, days }

        package let part: Part
        /// A sentence in the current language.
        package let message: String
    }

    /// The dosage of a MedicationRequest or MedicationStatement, to be edited.
    package static func entry(of resource: JSONView) -> Entry {
        let old = inEnglish { Dosage(resource: resource) }
        return Entry(
            dose: old.amount.map { DecimalText.editable($0.description) }, unit: old.unit?.name,
            route: old.route?.value, frequency: old.frequency?.code, isAsNeeded: old.isAsNeeded,
            days: old.days, directions: old.directions)
    }

    /// What an entry may choose from, in the current language.
    package static var options: (units: [Option], routes: [Option], frequencies: [Option]) {
        (
            units.map { ($0.name, translatedTerm($0.name)) },
            routes.map { ($0.value, translatedTerm($0.label)) },
            frequencies.map { ($0.code, $0.words()) }
        )
    }
}
