import CivilTime

/// Whether a MedicationRequest or MedicationStatement is a current medicine. Every list and check
/// uses this definition. In doubt a medicine is current, so that checks still see it.
package enum MedicationState: Equatable, Sendable {
    /// With a caveat such as "on hold", which a list must show.
    case current(String?)
    /// With the cause, such as "stopped".
    case past(String)
    /// A draft, a proposal or a mistake.
    case void
    /// A statement such as "no known medications".
    case absence

    /// The codes for an absence of medication, from SNOMED CT and the International Patient
    /// Summary.
    private static let absences: Set = ["787481004", "no-known-medications", "no-medication-info"]

    /// A medicine is on hold because of its status, or of a severe alert that nobody has
    /// overridden.
    package static let onHold = current("on hold")

    /// An order not to give the medicine. Whoever lists or checks medicines must say so.
    package static let prohibited = past("not to be given")

    /// - Parameter dispenses: the times at which the medicine was dispensed, oldest first.
    package init(_ resource: JSONView, nowMs: Int64, dispenses: [Int64] = []) {
        let status = resource["status"]?.string ?? "unknown"
        if status == "draft" || resource.isVoid
            || RecordStatus.undecidedIntents.contains(resource["intent"]?.string ?? "")
        {
            self = .void
        } else if resource["medicationCodeableConcept"]?.hasCode(Self.absences) == true {
            self = ["active", "unknown"].contains(status) ? .absence : .void
        } else if resource.isNegated {
            self = RecordStatus.openOrder.contains(status) ? .prohibited : .void
        } else if ["cancelled", "completed", "not-taken", "stopped"].contains(status) {
            self = .past(status.replacing("-", with: " "))
        } else if let end = MedicationCourse(resource).endMs(after: dispenses), end < nowMs {
            self = .past("ended \(FHIRTime.day(end))")
        } else if status != "active" {
            self = .current(
                ["on-hold": "on hold", "intended": "planned"][status] ?? "status unknown")
        } else if let start = MedicationCourse(resource).startMs,
            start > nowMs + Duration.hours(14).signedMs
        {
            // A day begins up to 14 hours before it does in UTC.
            self = .current("starts \(FHIRTime.day(start))")
        } else {
            self = .current(nil)
        }
    }

    /// Whether the patient takes it, or may.
    package var isCurrent: Bool { if case .current = self { true } else { false } }
}

/// When a medicine is taken. A prescription's validity and supply do not say: patients go on taking
/// what they have.
package struct MedicationCourse {
    private let resource: JSONView
    private let steps: [JSONView]

    /// In days, rounded up: UCUM, English, and the letters of HL7 v2's TQ.
    private static let units: [String: Double] = [
        "h": 1.0 / 24, "hr": 1.0 / 24, "hour": 1.0 / 24, "hours": 1.0 / 24, "d": 1, "day": 1,
        "days": 1, "wk": 7,
        "w": 7, "week": 7, "weeks": 7, "mo": 31, "l": 31, "month": 31, "months": 31, "a": 366,
    ]
    /// A century, which also keeps the arithmetic in range.
    private static let daysMax = 36_600.0

    /// Of a MedicationRequest or MedicationStatement.
    package init(_ resource: JSONView) {
        self.resource = resource
        steps = resource.items("dosageInstruction") + resource.items("dosage")
    }

    /// When it began, or else was prescribed or recorded.
    package var startMs: Int64? {
        steps.first?["timing"]?["repeat"]?.period("boundsPeriod")?.startMs
            ?? resource.clinicalDate?.start.flatMap(FHIRTime.range)?.lowMs
    }

    /// The course runs from its first dispense, and again from one that comes after its end. An end
    /// without a start is a date to stop, and does not move. Nor does that of a long-term medicine.
    package func endMs(after dispenses: [Int64]) -> Int64? {
        guard var end = endMs else { return nil }
        let bounds = steps.compactMap { $0["timing"]?["repeat"]?.period("boundsPeriod") }
        guard let start = startMs, bounds.allSatisfy({ $0.start != nil }),
            resource["courseOfTherapyType"]?.hasCode(["continuous"]) != true
        else { return end }
        let lengthMs = end - start
        // Where the dates span one supply, a repeat adds its length even if it is collected early.
        let supply = resource["dispenseRequest"]
        let one = supply?.quantity("expectedSupplyDuration")
        let days = Double(Duration.milliseconds(lengthMs).wholeDays)
        let isOneSupply = one?.code == "d" && one?.value == days
        let repeats = isOneSupply ? supply?["numberOfRepeatsAllowed"]?.integer ?? 0 : 0
        for (place, atMs) in dispenses.enumerated() {
            if place == 0 {
                end = max(end, atMs + lengthMs)
            } else if atMs > end || place <= repeats {
                end = max(end, atMs) + lengthMs
            }
        }
        return end
    }

    /// `nil` unless every step has an end. Steps without dates are taken to follow each other,
    /// unless they have the same `sequence`. A long-term medicine ends only on a stated date.
    var endMs: Int64? {
        if let end = resource.period("effectivePeriod")?.endMs { return end }
        let supply = resource["dispenseRequest"]
        let supplies = 1 + (supply?["numberOfRepeatsAllowed"]?.double ?? 0)
        let first = [resource.clinicalDate?.start, supply?.period("validityPeriod")?.start]
            .compactMap { $0.flatMap(FHIRTime.range)?.highMs }.max()
        let kind = resource["courseOfTherapyType"]
        let dayMs = Double(Duration.days(1).signedMs)
        // Up to 0.8.0 the form stored the length of one supply as the bounds, and in the text.
        func repeatsMs(of step: JSONView, _ bounds: PeriodView) -> Int64 {
            guard kind == nil, steps.count == 1, supplies > 1, bounds.start?.contains("T") == true,
                let start = bounds.startMs, let end = bounds.endMs
            else { return 0 }
            let days = Duration.milliseconds(end - start).wholeDays
            guard days > 0, step["text"]?.string?.contains("for \(days) day") == true else {
                return 0
            }
            // If one supply has too few tablets for those days, the repeats make them up first.
            var share = 1.0
            let rule = step["timing"]?["repeat"]
            if let quantity = supply?.quantity("quantity"), let tablets = quantity.value,
                ["tablets", "capsules"].contains(quantity.unitText ?? ""),
                let period = rule?["period"]?.double, let frequency = rule?["frequency"]?.double,
                let unit = Self.units[rule?["periodUnit"]?.string ?? ""]
            {
                let dose = step["doseAndRate"]?.first?.quantity("doseQuantity")
                let each = ["tablet", "capsule"].contains(dose?.unit ?? "") ? dose?.value : nil
                let daily = (each ?? 1) * frequency / (period * unit)
                share = min(1, tablets / (daily * Double(days)))
            }
            let more = Double(days) * (share * supplies - 1)
            return more > 0 ? Int64(min(more, Self.daysMax).rounded() * dayMs) : 0
        }
        let ordered = steps.sorted {
            ($0["sequence"]?.integer ?? 0) < ($1["sequence"]?.integer ?? 0)
        }
        var ends = [Int64]()
        var phaseStart = first
        for (place, step) in ordered.enumerated() {
            let sequence = step["sequence"]?.integer
            if place > 0, sequence == nil || sequence != ordered[place - 1]["sequence"]?.integer {
                phaseStart = ends.max()
            }
            let bounds = step["timing"]?["repeat"]?.period("boundsPeriod")
            if let bounds, let end = bounds.endMs {
                ends.append(end + repeatsMs(of: step, bounds))
                continue
            }
            if place == ordered.count - 1, kind?.hasCode(["continuous"]) == true { return nil }
            // A course that is on hold, only intended, or taken as needed has no computed end.
            guard !["on-hold", "intended"].contains(resource["status"]?.string),
                step.choice("asNeeded").map({ $0.value.bool == false }) ?? true,
                let start = bounds?.start.flatMap(FHIRTime.range)?.highMs ?? phaseStart,
                let days = Self.days(of: step).map({ $0 * supplies }), days > 0, days < Self.daysMax
            else { return nil }
            ends.append(start + Int64((days * dayMs).rounded()))
        }
        return ends.max()
    }

    private static func days(of step: JSONView) -> Double? {
        func days(_ number: Double?, _ unit: String?) -> Double? {
            number.flatMap { number in units[unit?.lowercased() ?? ""].map { $0 * number } }
        }
        let rule = step["timing"]?["repeat"]
        if let length = QuantityView(rule?["boundsDuration"] ?? rule?["boundsRange"]?["high"]) {
            return length.comparator == nil ? days(length.value, length.code ?? length.unit) : nil
        }
        // HL7 v2 orders keep their duration as an instruction: "Duration: 7 d" or "Duration: D7".
        for note in step.items("additionalInstruction").compactMap(\.concept)
        where note.hasPrefix("Duration: ") {
            if let parts = note.wholeMatch(of: /Duration: ([A-Z]?)([0-9]+) ?([A-Za-z]*)/) {
                return days(Double(parts.2), String(parts.1 + parts.3))
            }
        }
        guard let count = (rule?["countMax"] ?? rule?["count"])?.double, rule?["dayOfWeek"] == nil
        else { return nil }
        if count == 1, step["timing"]?["event"] == nil { return 1 }
        // Doses may be given late, so a count lasts for whole days. A stated length is exact.
        let periods = count / (rule?["frequency"]?.double ?? 1)
        return days((rule?["periodMax"] ?? rule?["period"])?.double, rule?["periodUnit"]?.string)
            .map { ($0 * periods - 1e-9).rounded(.up) }
    }
}
