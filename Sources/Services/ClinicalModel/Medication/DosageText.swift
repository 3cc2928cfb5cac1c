package import FHIR
import Localization

/// Any system's FHIR Dosage in words.
package enum DosageText {
    /// The directions of a MedicationRequest, MedicationStatement or MedicationDispense.
    /// Always English: the safety check reads them, and overrides are filed under them.
    package static func words(of resource: JSONView) -> String? {
        let steps = steps(of: resource)
        return inEnglish {
            let parts = steps.map {
                dated(words(step: $0, isShown: false), steps.count > 1 ? $0 : nil)
            }
            return joined(parts, " / ")
        }
    }

    /// The same for a page. Coded parts are in the reader's language, and free text is as written.
    package static func shown(_ resource: JSONView) -> String? {
        let steps = steps(of: resource)
        if Language.current != .english, steps.allSatisfy({ disagreement(in: $0) == nil }),
            let text = Dosage.retold(resource)
        {
            return disambiguated(text)
        }
        return shown(steps: steps, hasDates: steps.count > 1)
    }

    /// Some steps in their order. It says "then" only where their sequence does.
    static func shown(steps: [JSONView], hasDates: Bool) -> String? {
        var text: String?
        var former: Int?
        for step in ordered(steps) {
            let own = disagreement(in: step) ?? words(step: step, isShown: true)
            guard let part = dated(own, hasDates ? step : nil) else { continue }
            let sequence = step["sequence"]?.integer
            if let before = text, let former, let sequence, former != sequence {
                text = localized("\(before), then \(part)")
            } else {
                text = joined([text, part], " / ")
            }
            former = sequence
        }
        return disambiguated(text)
    }

    /// A step whose text begins with another dose than its codes, as after an edit of the text.
    private static func disagreement(in step: JSONView) -> String? {
        guard let text = step["text"]?.filled, let dose = DoseAmount(codedIn: step),
            let place = dose.contradiction(in: DoseAmount.words(of: text)), place <= 1,
            let codes = coded(step, isShown: true)
        else { return nil }
        return localized("\(text) (the coded dosage differs: \(codes))")
    }

    private static func disambiguated(_ text: String?) -> String? {
        guard Language.current.base == .spanish else { return text }
        // In Spanish, "once" is eleven.
        let once = /(?i)\bonce(?=[ -](?:an? (?:day|week|month|hour)|per|every|daily|weekly|only)\b)/
        return text?.replacing(once) { "\($0.output) [" + localized("once") + "]" }
    }

    /// The steps of a taper differ by their dates.
    private static func dated(_ words: String?, _ step: JSONView?) -> String? {
        let bounds = step?["timing"]?["repeat"]?.period("boundsPeriod")
        let days = [bounds?.start, bounds?.end].map {
            $0.map { Local.date(String($0.prefix(10))) }
        }
        let dates = [
            days[0].map { localized("from \($0)", context: "date") },
            days[1].map { localized("until \($0)") },
        ]
        return joined([words] + dates, " ")
    }

    /// By their `sequence`, if all have one.
    static func ordered(_ steps: [JSONView]) -> [JSONView] {
        let numbers = steps.compactMap { $0["sequence"]?.integer }
        guard numbers.count == steps.count else { return steps }
        return steps.indices.sorted { numbers[$0] < numbers[$1] }.map { steps[$0] }
    }

    static func steps(of resource: JSONView) -> [JSONView] {
        resource.items("dosageInstruction") + resource.items("dosage")
    }

    private static func words(step: JSONView, isShown: Bool) -> String? {
        var text = step["text"]?.filled
        // The text may say more than the coded parts, so it stays beside their translation.
        if Language.current != .english, isWrittenOut(step), step["doseAndRate"] != nil,
            frequency(step["timing"]?["repeat"]) != nil
        {
            text = joined([coded(step, isShown: isShown), text.map { "(\($0))" }], " ")
        }
        let notes =
            step.items("additionalInstruction").map(\.concept)
            + [step["patientInstruction"]?.filled]
        return joined(
            [isWrittenOut(step) ? nil : coded(step, isShown: isShown), text]
                + notes.filter { $0?.split(separator: " ") != text?.split(separator: " ") }, "; ")
    }

    /// Whether the text stands for the coded parts. In HL7 v2 it is only a remark: "with food".
    private static func isWrittenOut(_ step: JSONView) -> Bool {
        guard let text = step["text"]?.filled, step["timing"]?["code"] == nil else { return false }
        guard let amounts = step["doseAndRate"]?.first else { return true }
        guard let dose = amounts.quantity("doseQuantity")?.value else { return false }
        let numbers: [Substring: Double] = ["one": 1, "two": 2, "three": 3, "four": 4]
        return text.lowercased().split(separator: " ").contains { word in
            numbers[word] ?? Double(word.prefix { $0.isNumber || $0 == "." }) == dose
        }
    }

    private static func coded(_ step: JSONView, isShown: Bool) -> String? {
        let amounts = step["doseAndRate"]?.first
        let rule = step["timing"]?["repeat"]
        let times = ["dayOfWeek", "timeOfDay", "when"].flatMap { rule?.strings($0) ?? [] }
        let parts: [String?] = [
            amount(amounts?.choice("dose")?.value),
            amount(amounts?.choice("rate")?.value).map { localized("at \($0)", context: "rate") },
            step["route"]?.concept.map(translatedTerm),
            step["site"]?.concept, frequency(rule) ?? step["timing"]?["code"]?.concept,
            joined(isShown ? times.map { time(coded: $0) } : times, ", ").map { "(\($0))" },
            rule?["offset"]?.numberText.map { localized("offset by \(count($0, "minute"))") },
            rule?["duration"]?.numberText.map {
                let length = count($0, name(rule?["durationUnit"]?.string))
                return localized("over \(length)", context: "infusion")
            },
            step["asNeededBoolean"]?.bool == true ? localized("as needed") : nil,
            step["asNeededCodeableConcept"]?.concept.map { localized("as needed for \($0)") },
            amount(rule?["boundsDuration"] ?? rule?["boundsRange"]).map(lasting),
            rule?["count"]?.numberText.map {
                localized("for \(count($0, "dose"))", context: "number of doses")
            },
            amount(step["maxDosePerPeriod"]).map { localized("(at most \($0))") },
        ]
        return joined(parts, " ")
    }

    static func lasting(_ length: String) -> String {
        localized("for \(length)", context: "duration")
    }

    static func span(_ low: String?, _ high: String?) -> String? {
        guard let low, let high else { return low ?? high }
        return localized("\(low) to \(high)", context: "amounts")
    }

    /// A Quantity, Range or Ratio.
    private static func amount(_ json: JSONView?) -> String? {
        guard let json else { return nil }
        guard let quantity = QuantityView(json), var digits = quantity.digits else {
            let top = amount(json["numerator"])
            let bottom = amount(json["denominator"])
            if let top, let bottom { return localized("\(top) per \(bottom)") }
            return span(amount(json["low"]), amount(json["high"])) ?? top ?? bottom
        }
        if digits.hasSuffix(".0") { digits.removeLast(2) }
        return (quantity.comparator ?? "") + count(digits, name(quantity.unitText ?? "dose"))
    }

    /// Of a `Timing.repeat`.
    static func frequency(_ rule: JSONView?) -> String? {
        func range(_ name: String) -> String? {
            let bounds = [rule?[name], rule?[name + "Max"]].map { bound in
                bound?.double.flatMap { Int(exactly: $0) }.map { "\($0)" } ?? bound?.numberText
            }
            return span(bounds[0], bounds[1])
        }
        guard let period = range("period"), let unit = rule?["periodUnit"]?.string else {
            return nil
        }
        return frequency(range("frequency") ?? "1", per: period, unit)
    }

    static func frequency(_ times: String, per period: String, _ unit: String) -> String {
        let often =
            ["1": localized("once"), "2": localized("twice")][times] ?? localized("\(times) times")
        switch (period, unit) {
        case ("1", "h"): return localized("\(often) an hour")
        case ("1", "d"): return localized("\(often) a day")
        case ("1", "wk"): return localized("\(often) a week")
        case ("1", "mo"): return localized("\(often) a month")
        case ("1", _):
            return localized("\(often) a \(translatedTerm(name(unit)))", context: "frequency")
        default:
            let length = count(period, name(unit))
            return times == "1"
                ? localized("every \(length)") : localized("\(often) every \(length)")
        }
    }

    private static let timeUnits = [
        "s": "second", "min": "minute", "h": "hour", "d": "day", "wk": "week", "mo": "month",
        "a": "year",
    ]

    private static func name(_ unit: String?) -> String { timeUnits[unit ?? ""] ?? unit ?? "" }

    static func joined(_ parts: [String?], _ separator: String) -> String? {
        let present = parts.compactMap(\.self)
        return present.isEmpty ? nil : Local.joined(present, separator: separator)
    }
}
