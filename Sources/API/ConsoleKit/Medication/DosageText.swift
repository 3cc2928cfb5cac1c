package import FHIR

/// Any system's FHIR Dosage in words.
package enum DosageText {
    /// The directions of a MedicationRequest, MedicationStatement or MedicationDispense.
    package static func words(of resource: JSONView) -> String? {
        let steps = steps(of: resource)
        let parts = steps.map { step in
            // The steps of a taper differ by their dates.
            let bounds = steps.count > 1 ? step["timing"]?["repeat"]?.period("boundsPeriod") : nil
            let dates = [("from", bounds?.start), ("until", bounds?.end)].map { word, date in
                date.map { "\(word) \(FHIRTime.words(String($0.prefix(10))))" }
            }
            return joined([words(step: step)] + dates, " ")
        }
        return joined(parts, " / ")
    }

    static func steps(of resource: JSONView) -> [JSONView] {
        resource.items("dosageInstruction") + resource.items("dosage")
    }

    private static func words(step: JSONView) -> String? {
        let text = step["text"]?.filled
        let notes =
            step.items("additionalInstruction").map(\.concept)
            + [step["patientInstruction"]?.filled]
        return joined(
            [isWrittenOut(step) ? nil : coded(step), text]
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

    private static func coded(_ step: JSONView) -> String? {
        let (amounts, rule) = (step["doseAndRate"]?.first, step["timing"]?["repeat"])
        let times = ["dayOfWeek", "timeOfDay", "when"].flatMap { rule?.strings($0) ?? [] }
        let parts: [String?] = [
            amount(amounts?.choice("dose")?.value),
            amount(amounts?.choice("rate")?.value).map { "at \($0)" }, step["route"]?.concept,
            step["site"]?.concept, frequency(rule) ?? step["timing"]?["code"]?.concept,
            joined(times, ", ").map { "(\($0))" },
            rule?["offset"]?.numberText.map { "offset by " + count($0, "minute") },
            rule?["duration"]?.numberText.map {
                "over " + count($0, name(rule?["durationUnit"]?.string))
            },
            step["asNeededBoolean"]?.bool == true ? "as needed" : nil,
            step["asNeededCodeableConcept"]?.concept.map { "as needed for \($0)" },
            amount(rule?["boundsDuration"] ?? rule?["boundsRange"]).map { "for \($0)" },
            rule?["count"]?.numberText.map { "for " + count($0, "dose") },
            amount(step["maxDosePerPeriod"]).map { "(at most \($0))" },
        ]
        return joined(parts, " ")
    }

    /// A Quantity, Range or Ratio.
    private static func amount(_ json: JSONView?) -> String? {
        guard let json else { return nil }
        guard let quantity = QuantityView(json), var digits = quantity.digits else {
            return joined([amount(json["low"]), amount(json["high"])], " to ")
                ?? joined([amount(json["numerator"]), amount(json["denominator"])], " per ")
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
            return joined(bounds, " to ")
        }
        guard let period = range("period"), let unit = rule?["periodUnit"]?.string else {
            return nil
        }
        return frequency(range("frequency") ?? "1", per: period, unit)
    }

    static func frequency(_ times: String, per period: String, _ unit: String) -> String {
        let often = ["1": "once", "2": "twice"][times] ?? "\(times) times"
        if period == "1" { return "\(often) \(unit == "h" ? "an" : "a") \(name(unit))" }
        return (times == "1" ? "" : often + " ") + "every " + count(period, name(unit))
    }

    /// "2 tablets", "2 mg".
    static func count(_ number: String, _ unit: String) -> String {
        let isPlural = Double(number) ?? 2 > 1 && nouns.contains(unit)
        return "\(number) \(unit)" + (isPlural ? unit == "patch" ? "es" : "s" : "")
    }

    private static let timeUnits = [
        "s": "second", "min": "minute", "h": "hour", "d": "day", "wk": "week", "mo": "month",
        "a": "year",
    ]

    private static let nouns = Set(timeUnits.values).union([
        "application", "capsule", "dose", "drop", "microgram", "patch", "puff", "sachet", "spray",
        "tablet", "unit",
    ])

    private static func name(_ unit: String?) -> String { timeUnits[unit ?? ""] ?? unit ?? "" }

    static func joined(_ parts: [String?], _ separator: String) -> String? {
        let present = parts.compactMap(\.self)
        return present.isEmpty ? nil : present.joined(separator: separator)
    }
}
