package import FHIR

/// Display text for FHIR data types, preferring text over codes.
extension JSONView {
    /// A CodeableConcept, or the first of several: its text, else a coding's display, else a code.
    package var concept: String? {
        guard let one = elementsOrSelf.first(where: { _ in true }) else { return nil }
        if let text = one["text"]?.filled { return text }
        var codings = one["coding"]?.elements
        var code: String?
        while let coding = codings?.next() {
            if let display = coding["display"]?.filled { return display }
            code = code ?? coding["code"]?.filled
        }
        return code ?? one["display"]?.filled ?? one["code"]?.filled
    }

    /// Whether a CodeableConcept, or one of several, has one of these codes, whatever the system.
    package func hasCode(_ codes: Set<String>) -> Bool {
        for one in elementsOrSelf {
            guard let codings = one["coding"] else { continue }
            for coding in codings.elements {
                if let code = coding["code"]?.string, codes.contains(code) { return true }
            }
        }
        return false
    }

    /// The first code of a CodeableConcept.
    var code: String? {
        for one in elementsOrSelf {
            guard let codings = one["coding"] else { continue }
            for coding in codings.elements {
                if let code = coding["code"]?.filled { return code }
            }
        }
        return nil
    }

    /// A string that is not empty.
    package var filled: String? { string.flatMap { $0.isEmpty ? nil : $0 } }

    /// The first element of an array, or the value itself.
    package var first: JSONView? { elementsOrSelf.first(where: { _ in true }) }

    /// A Quantity's unit as people write it.
    package var unit: String? { self["unit"]?.filled ?? self["code"]?.filled }

    /// `HumanName.use` values in order of preference, current names first.
    private static let nameUses = [
        "official", "usual", "", "temp", "nickname", "anonymous", "maiden", "old",
    ]

    /// A HumanName as text, or the preferred one of several.
    package var humanName: String? {
        var best: (rank: Int, text: String)?
        let uses = JSONView.nameUses
        for name in elementsOrSelf {
            guard let text = JSONView.oneName(name) else { continue }
            var rank = uses.firstIndex(of: name["use"]?.string ?? "") ?? uses.count
            // What has ended comes after all others.
            if name["period"]?["end"] != nil { rank += uses.count }
            if rank < best?.rank ?? .max { best = (rank, text) }
        }
        return best?.text
    }

    private static func oneName(_ name: JSONView) -> String? {
        if let text = name["text"]?.filled { return text }
        var parts = [String]()
        for key in ["prefix", "given"] {
            if let values = name[key] { parts += values.elements.compactMap(\.filled) }
        }
        if let family = name["family"]?.filled { parts.append(family) }
        return parts.isEmpty ? nil : parts.joined(separator: " ")
    }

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

/// What a resource says in one line.
package struct Reading {
    package let resource: JSONView

    package init(resource: JSONView) {
        self.resource = resource
    }

    /// What it is about: "Body weight", "Asthma", "Amoxicillin 250 mg".
    package var title: String {
        let type = resource["resourceType"]?.string ?? "Record"
        if type == "DocumentReference",
            let title = resource["description"]?.filled
                ?? resource["content"]?.first?["attachment"]?["title"]?.filled
        {
            return title
        }
        // Its category says where it was prescribed, not what.
        if let medicine = resource["medicationReference"] {
            return medicine["display"]?.filled ?? contained(medicine) ?? Reading.words(type)
        }
        for key in Reading.titleKeys {
            if let found = resource[key]?.concept { return found }
        }
        return resource["title"]?.filled ?? resource["name"]?.humanName ?? Reading.words(type)
    }

    /// The name of a contained resource.
    private func contained(_ reference: JSONView) -> String? {
        guard let address = reference["reference"]?.filled, let inside = resource["contained"]
        else { return nil }
        return inside.elements.first { $0["id"]?.filled.map { "#" + $0 } == address }?["code"]?
            .concept
    }

    /// When it happened, as written; its end, where it has one.
    package var time: (start: String?, end: String?) {
        for key in Reading.timeKeys {
            guard let value = resource[key] else { continue }
            if let text = value.filled {
                return (text, resource["abatementDateTime"]?.filled)
            }
            if value.kind == .object, let start = value["start"]?.filled {
                return (start, value["end"]?.filled)
            }
        }
        return (nil, nil)
    }

    /// What it found, in words; `nil` where there is nothing beyond the title.
    package var finding: String? {
        if let value = Reading.value(of: resource) { return value }
        if let components = resource["component"] {
            let parts = components.elements.compactMap { part in
                Reading.value(of: part).map { value in
                    "\(part["code"]?.concept ?? "?") \(value)"
                }
            }
            if !parts.isEmpty { return parts.joined(separator: ", ") }
        }
        return resource["conclusion"]?.filled ?? resource["reasonCode"]?.concept
    }

    /// "entered in error" or "refuted" if the resource is void; otherwise `nil`.
    package var mistake: String? {
        let verification = resource["verificationStatus"]
        if resource["status"]?.string == "entered-in-error"
            || verification?.hasCode(["entered-in-error"]) == true
        {
            return "entered in error"
        }
        return verification?.hasCode(["refuted"]) == true ? "refuted" : nil
    }

    /// Its status, such as active, completed or final.
    package var state: String? { resource["clinicalStatus"]?.code ?? resource["status"]?.filled }

    private static func value(of part: JSONView) -> String? {
        if let quantity = part["valueQuantity"] {
            guard let number = quantity["value"]?.decimal(places: 2) else { return nil }
            let sign = quantity["comparator"]?.string ?? ""
            return [sign + number, quantity.unit ?? ""].filter { !$0.isEmpty }
                .joined(separator: " ")
        }
        if let value = part["valueBoolean"]?.bool { return value ? "yes" : "no" }
        return part["valueCodeableConcept"]?.concept ?? part["valueString"]?.filled
            ?? part["valueInteger"]?.numberText ?? part["valueDateTime"]?.filled.map(FHIRTime.words)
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

    private static let titleKeys = [
        "code", "vaccineCode", "medicationCodeableConcept", "event", "modality", "type", "category",
        "class",
        "service", "serviceType", "scope", "relationship",
    ]

    private static let timeKeys = [
        "effectiveDateTime", "effectivePeriod", "effectiveInstant", "onsetDateTime", "onsetPeriod",
        "performedDateTime", "performedPeriod", "occurrenceDateTime", "occurrencePeriod", "period",
        "started", "start", "startDate", "authoredOn", "authored", "createdDateTime", "created",
        "date", "dateTime", "sent", "recordedDate", "issued", "recorded", "whenHandedOver",
        "servicedPeriod", "billablePeriod",
    ]
}
