import AccessPolicy
import CivilTime
package import FHIR
import Localization

extension JSONView {
    /// A decimal for display: as sent, or rounded to `places` decimals while keeping at least three
    /// significant digits, so that 0.004 does not become 0.
    func decimal(places: Int) -> String? {
        guard let text = numberText else { return nil }
        let parts = text.split(separator: ".")
        guard parts.count == 2, !text.contains("e"), !text.contains("E"),
            parts[1].count > places, let value = Double(text), abs(value) >= 0.001
        else { return text }
        var scale = 1.0
        for _ in 0..<places { scale *= 10 }
        while abs(value) * scale < 100 { scale *= 10 }
        let rounded = (value * scale).rounded() / scale
        return "\(rounded)"
    }
}

extension QuantityView {
    /// A text with common UCUM units as people write them.
    package static func plain(_ text: String) -> String {
        let words = ["mm[Hg]": "mmHg", "Cel": "°C", "[degF]": "°F", "[lb_av]": "lb"]
        return text.split(separator: " ").map { words[String($0)] ?? String($0) }
            .joined(separator: " ")
    }
}

/// What a resource says in one line.
package struct Reading {
    package let resource: JSONView

    package init(resource: JSONView) {
        self.resource = resource
    }

    /// What it is about: "Body weight", "Asthma", "Amoxicillin 250 mg".
    package var title: String {
        let type = resource.resourceType ?? "Record"
        // In a patient's record, a relative is listed by relationship.
        if type == "RelatedPerson", let kind = resource["relationship"]?.concept { return kind }
        return (name ?? Reading.words(type)) + (parentResult.map { " (\($0))" } ?? "")
    }

    /// The result that this one is about, such as a susceptibility's organism.
    package var parentResult: String? {
        resource.parentResult?["display"]?.filled
    }

    /// The title for a page: translated if it is a resource type or one of Cairn's own names.
    package var shownTitle: String { translatedTerm(title) }

    /// When it happened, as written; its end, where it has one.
    package var time: (start: String?, end: String?) {
        guard let date = resource.clinicalDate else { return (nil, nil) }
        guard date.isPeriod else { return (date.text, resource["abatementDateTime"]?.filled) }
        return (date.text, date.start == nil ? nil : date.end)
    }

    /// What it found, in the reader's language; `nil` where there is nothing beyond the title.
    package var finding: String? {
        plainFinding.map { isPatientReported ? localized("\($0) (patient-reported)") : $0 }
    }

    /// Marks an Observation whose value the patient or a relative gave.
    package static let patientReportedTag = JSONObject.coding(
        "urn:cairn:source", "patient-reported")

    /// Whether it has `patientReportedTag`.
    package var isPatientReported: Bool {
        resource["meta"]?["tag"]?.elements.contains {
            $0["code"]?.isString("patient-reported") == true
        } == true
    }

    private var plainFinding: String? {
        if let value = self.value(of: resource) { return value }
        if let components = resource["component"] {
            let parts = components.elements.compactMap { part in
                self.value(of: part).map { value in
                    "\(translatedTerm(name(of: part["code"]) ?? "?")) \(value)"
                }
            }
            if !parts.isEmpty { return parts.joined(separator: ", ") }
        }
        return resource["conclusion"]?.filled ?? name(of: resource["conclusionCode"])
            ?? name(of: resource["reasonCode"])
    }

    /// "entered in error", "refuted" or, of a result, "cancelled" if the resource is void.
    package var mistake: String? {
        ClinicalState.voidCode(of: resource)?.replacing("-", with: " ")
    }

    /// Its status, such as active, completed or final.
    package var state: String? { resource["clinicalStatus"]?.code ?? resource["status"]?.filled }

    /// Why it does not apply, or no longer: "stopped", "not done", "ended 1 January 2020".
    package func ending(nowMs: Int64) -> String? {
        if resource.isNegated, RecordStatus.openOrder.contains(state ?? "") {
            return resource.resourceType == "MedicationRequest"
                ? "not to be given" : "not to be done"
        }
        if let state, Self.endings.contains(state) { return state.replacing("-", with: " ") }
        guard state == "active" else { return nil }
        let periods =
            resource.resourceType == "Coverage"
            ? [resource["period"]]
            : resource.items("dosageInstruction").map { $0["timing"]?["repeat"]?["boundsPeriod"] }
        let past = periods.compactMap { $0?["end"]?.string }.filter {
            (FHIRTime.range($0)?.highMs ?? .max) < nowMs
        }
        guard past.count == periods.count, let last = past.max() else { return nil }
        var day = FHIRTime.words(Local.calendarDay(last))
        // Its repeats may outlast its dates.
        if let endMs = MedicationCourse(resource).endMs(after: []),
            let statedMs = FHIRTime.range(last)?.highMs, endMs > statedMs
        {
            guard endMs < nowMs else { return nil }
            day = Self.lastDay(endMs)
        }
        // A medicine that was dispensed late is still being taken.
        let verb =
            resource.resourceType == "MedicationRequest" ? "prescribed course ended" : "ended"
        return "\(verb) \(day)"
    }

    /// The day on which a course ends, in English and in the page's zone. The end of a calendar
    /// date is the last millisecond of its day in UTC, and no zone moves it.
    static func lastDay(_ endMs: Int64) -> String {
        let dayMs = Duration.days(1).signedMs
        if endMs % dayMs == dayMs - 1 { return FHIRTime.day(endMs) }
        return inEnglish { Local.day(endMs) }
    }

    private static let endings: Set = [
        "cancelled", "inactive", "not-done", "on-hold", "resolved", "revoked", "stopped",
        "superseded",
    ]

    /// The value of an Observation or one of its components.
    package func value(of part: JSONView) -> String? {
        if let quantity = part["valueQuantity"] {
            guard let number = quantity["value"]?.decimal(places: 2) else { return nil }
            let sign = quantity["comparator"]?.string ?? ""
            return [sign + number, QuantityView(quantity)?.unitText ?? ""].filter { !$0.isEmpty }
                .joined(separator: " ")
        }
        for (name, first, sign, second) in [
            ("valueRange", "low", "–", "high"), ("valueRatio", "numerator", ":", "denominator"),
        ] {
            guard let pair = part[name] else { continue }
            return [first, second].map { pair.quantity($0)?.displayText ?? "…" }
                .joined(separator: sign)
        }
        if let value = part["valueBoolean"]?.bool {
            return value ? localized("yes") : localized("no")
        }
        return name(of: part["valueCodeableConcept"]) ?? part["valueString"]?.filled
            ?? part["valueInteger"]?.numberText ?? part["valueDateTime"]?.filled.map(Local.date)
    }

    /// "DiagnosticReport" as "Diagnostic report".
    package static func words(_ name: String) -> String {
        var words = ""
        for character in name {
            if character.isUppercase, !words.isEmpty {
                words += " " + character.lowercased()
            } else {
                words.append(character)
            }
        }
        return words
    }
}
