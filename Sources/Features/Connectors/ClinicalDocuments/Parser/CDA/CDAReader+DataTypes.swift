import FHIR
import FHIRXML

/// HL7 v3 data types as FHIR's. A value that is absent or has a `nullFlavor` gives `nil`; one that
/// is malformed throws.
extension CDAReader {
    private static let sides = ["7771000": "left", "24028007": "right", "51440002": "bilateral"]

    /// ED: its own text, or the narrative that it points to.
    func text(_ node: XMLTree?) -> String? {
        guard let node else { return nil }
        if let file = WrappedFile(node),
            node.attribute("representation") == "B64" || !file.mediaType.hasPrefix("text/")
        {
            return file.text ?? "See the attachment (\(file.mediaType)) of the source document."
        }
        guard let target = node["reference"]?.attribute("value") else { return node.words }
        let id = target.hasPrefix("#") ? String(target.dropFirst()) : target
        if texts[id] == nil {
            texts[id] = .some(narrative[id]?.words.map { cut($0, to: DocumentLimits.textMax) })
        }
        guard let words = texts[id] ?? nil else { return node.words }
        copiedBytes += words.utf8.count
        return copiedBytes > DocumentLimits.copiedBytesMax
            ? cut(words, to: DocumentLimits.shortTextMax) : words
    }

    /// The text of an entry that has no code, unless it says only that there is nothing.
    func freeText(_ node: XMLTree?) -> String? {
        guard let text = text(node) else { return nil }
        let words = text.lowercased().split { !$0.isLetter && $0 != "-" && $0 != "/" }
        let denials: Set<Substring> = [
            "no", "none", "not", "unknown", "n/a", "denies", "unavailable",
        ]
        let fillers = Set(
            """
            active any are at available current currently data documented drug drugs entered \
            file for history of \
            has home information is known listed medication medications medicines meds on patient \
            prescriptions recorded reported section takes taking the there this time allergies
            """.split(separator: " "))
        return words.allSatisfy(denials.union(fillers).contains) || words.first == "no" ? nil : text
    }

    private func cut(_ words: String, to count: Int) -> String {
        let kept = words.unicodeScalars.prefix(count)
        guard kept.endIndex < words.unicodeScalars.endIndex else { return words }
        document.note("Long texts are cut short in their entries, and end with “…”.")
        return String(String.UnicodeScalarView(kept)) + "…"
    }

    /// CD, with its translations. Qualifiers, such as the side of the body, go into the text.
    func concept(_ node: XMLTree?, text fallback: String? = nil) -> JSONValue? {
        guard let node else { return JSONValue.element(["text": fallback]).fhir }
        let codings = ([node] + node.all("translation")).filter {
            $0.code != nil && $0.nullFlavor == nil
        }.map {
            JSONValue.element([
                "system": $0.attribute("codeSystem").flatMap(CodeSystems.uri), "code": $0.code,
                "display": $0.attribute("displayName"),
            ])
        }
        let name =
            node.attribute("displayName") ?? codings.compactMap { $0["display"]?.string }.first
        var words = text(node["originalText"]) ?? name ?? fallback
        let said = words?.lowercased().split { !$0.isLetter } ?? []
        let qualifiers = node.all("qualifier").compactMap { $0["value"] }.compactMap {
            $0.attribute("displayName") ?? $0.code.map { Self.sides[$0] ?? $0 }
        }
        if !qualifiers.isEmpty,
            qualifiers.count > 1 || !said.contains(qualifiers[0].lowercased()[...])
        {
            words = "\(words ?? node.code ?? "Unknown") (\(qualifiers.joined(separator: ", ")))"
        }
        return JSONValue.element(["coding": codings, "text": words]).fhir
    }

    /// II, of each `id` of an element.
    func identifiers(_ node: XMLTree?, _ name: String = "id") -> [JSONValue] {
        (node?.all(name) ?? []).compactMap { id in
            guard id.nullFlavor == nil else { return nil }
            let root = id.attribute("root")
            if let value = id.attribute("extension") {
                return JSONValue.element(["system": root.flatMap(CodeSystems.uri), "value": value])
            }
            return root.flatMap(CodeSystems.urn).map {
                JSONValue.element(["system": "urn:ietf:rfc:3986", "value": $0])
            }
        }
    }

    /// TS. FHIR has no time of day without an offset, so a local time gets the header's.
    func time(_ node: XMLTree?, dateOnly: Bool = false) throws -> String? {
        guard let node, node.nullFlavor == nil, let value = node.attribute("value") else {
            return nil
        }
        let clock = value.prefix { $0 != "+" && $0 != "-" }
        let digits = clock.prefix { $0 != "." }
        let zone = value.dropFirst(clock.count)
        let fraction = clock.dropFirst(digits.count)
        let invalid = DocumentError("\(node.place) is not a time such as 202403011430+0100")
        guard digits.isDigits, [4, 6, 8, 10, 12, 14].contains(digits.count),
            fraction.isEmpty || digits.count == 14,
            zone.isEmpty
                || zone.dropFirst().isDigits && [3, 5].contains(zone.count)
                    && digits.count >= 8
        else { throw invalid }
        func pair(_ text: Substring, _ start: Int) -> Substring {
            text.count > start ? text.dropFirst(start).prefix(2) : "00"
        }
        var result = String(digits.prefix(4))
        for start in [4, 6] where digits.count > start { result += "-" + pair(digits, start) }
        if digits.count > 8, !dateOnly {
            if zone.isEmpty, !self.zone.isEmpty {
                document.note("Times without a UTC offset are read with the header's offset.")
            }
            let zone = zone.isEmpty ? self.zone : zone
            if zone.isEmpty {
                document.note("Times without a UTC offset are stored as dates.")
            } else {
                result += "T\(pair(digits, 8)):\(pair(digits, 10)):\(pair(digits, 12))\(fraction)"
                result += "\(zone.prefix(3)):\(pair(zone, 3))"
            }
        }
        guard FHIRTime.range(result) != nil else { throw invalid }
        return result
    }

    /// When a TS or IVL_TS begins.
    func start(_ node: XMLTree?) throws -> String? {
        try time(node) ?? time(node?["low"]) ?? time(node?["center"])
    }

    /// IVL_TS with at least one bound.
    func period(_ node: XMLTree?) throws -> JSONValue? {
        JSONValue.element(["start": try time(node?["low"]), "end": try time(node?["high"])]).fhir
    }

    /// Sets `nameDateTime` or `namePeriod`. With `isPoint`, a start alone is a point in time.
    func setTime(
        _ name: String, _ node: XMLTree?, in resource: inout JSONValue, isPoint: Bool = true
    )
        throws
    {
        let period = try period(node)
        if period == nil || period?["start"] == period?["end"] || isPoint && period?["end"] == nil {
            resource.set(name + "DateTime", try start(node))
        } else {
            resource.set(name + "Period", period)
        }
    }

    /// REAL, with its digits.
    func number(_ node: XMLTree?) throws -> JSONValue? {
        guard let node, node.nullFlavor == nil, let value = node.attribute("value") else {
            return nil
        }
        let unsigned = value.dropFirst(value.hasPrefix("-") || value.hasPrefix("+") ? 1 : 0)
        var digits = unsigned.drop { $0 == "0" }
        if digits.first?.isNumber != true { digits = "0" + digits }
        if digits.hasSuffix(".") { digits.removeLast() }
        let text = (value.hasPrefix("-") ? "-" : "") + digits
        guard unsigned.prefix(2).contains(where: \.isNumber),
            (try? JSONDocument(parsing: Array(text.utf8)))?.root.numberText == text
        else { throw DocumentError("\(node.place) is not a number such as 1.5") }
        return .number(text)
    }

    /// PQ. A unit outside UCUM stands in a translation.
    func quantity(_ node: XMLTree?) throws -> JSONValue? {
        guard let value = try number(node) else {
            guard let other = node?["translation"], let digits = other.attributes["value"] else {
                return nil
            }
            var plain = other
            plain.attributes = ["value": digits]
            return try number(plain).map {
                JSONValue.element(["value": $0, "unit": text(other["originalText"]) ?? other.code])
            }
        }
        guard let unit = node?.attribute("unit"), unit != "1" else {
            return JSONValue.element(["value": value])
        }
        return JSONValue.element([
            "value": value, "unit": unit, "system": CodeSystems.ucum, "code": unit,
        ])
    }

    /// IVL_PQ with at least one bound.
    func range(_ node: XMLTree?) throws -> JSONValue? {
        func bound(_ name: String) throws -> JSONValue? {
            guard var limit = node?[name] else { return nil }
            if limit.attribute("unit") == nil { limit.attributes["unit"] = node?.attribute("unit") }
            return try quantity(limit)
        }
        return JSONValue.element(["low": try bound("low"), "high": try bound("high")]).fhir
    }

    /// Who an `assignedAuthor` or `assignedEntity` is.
    func name(ofAssigned role: XMLTree?) -> String? {
        role?.at("assignedPerson/name")?.words
            ?? role?.at("assignedAuthoringDevice/softwareName")?.words
            ?? role?.at("representedOrganization/name")?.words
    }

    /// References that name the performers of a statement.
    func performers(_ node: XMLTree) -> [JSONValue] {
        node.all("performer").compactMap {
            JSONValue.element(["display": name(ofAssigned: $0["assignedEntity"])]).fhir
        }
    }
}
