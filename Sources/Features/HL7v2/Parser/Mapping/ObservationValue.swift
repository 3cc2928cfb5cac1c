import FoundationEssentials

/// One OBX, or the OBX segments that are the lines of one text, with the segments that follow.
struct ObservationGroup {
    var lines: [Segment]
    var details: [Segment] = []

    var segment: Segment { lines[0] }
    /// OBX-2.
    var type: String { segment[2].first }
    var isText: Bool { ["TX", "FT", "ST"].contains(type) }

    /// All repetitions of all lines.
    var text: String {
        lines.flatMap { $0.repetitions(5).isEmpty ? [""] : $0.repetitions(5).map(\.text) }
            .joined(separator: "\n")
    }

    /// Whether an OBX is the next line of this text.
    func continues(with next: Segment) -> Bool {
        (type == "TX" || type == "FT") && [2, 3, 11].allSatisfy { next.raw($0) == segment.raw($0) }
            && (next.raw(4) == segment.raw(4) || next.raw(4) == next.raw(1))
    }
}

/// OBX-5, whose datatype OBX-2 names.
extension Conversions {
    /// `value[x]`, or one component for each repetition. What is not of its type stays as text.
    func valueElements(_ group: ObservationGroup) -> [String: FHIRValue] {
        let values = group.segment.repetitions(5).filter { !$0.text.isEmpty }
        guard !group.isText, values.count <= HL7Limits.repetitionsMax else {
            let text = group.text
            return text.allSatisfy(\.isWhitespace) ? [:] : textValue(text, group.segment[6])
        }
        let elements = values.map {
            typed($0, group.type, group.segment[6]) ?? textValue($0.text, group.segment[6])
        }
        guard elements.count > 1, let code = concept(group.segment[3]) else {
            return elements.first ?? [:]
        }
        return ["component": .list(elements.map { .object($0.merging(["code": code]) { $1 }) })]
    }

    /// A text has no element for a unit, so a number in a text is followed by its own.
    private func textValue(_ text: String, _ unit: HL7Value) -> [String: FHIRValue] {
        let name = Self.unitParts(unit).prefix(2).last { !$0.isEmpty } ?? ""
        let needsUnit = !name.isEmpty && text.last?.isNumber == true && !text.hasSuffix(name)
        return ["valueString": .string(needsUnit ? "\(text) \(name)" : text)]
    }

    private func typed(_ value: HL7Value, _ type: String, _ unit: HL7Value) -> [String: FHIRValue]?
    {
        switch type {
        case "NM": quantity(value.text, unit).map { ["valueQuantity": $0] }
        case "SN": structuredNumber(value, unit)
        case "NR": pair("valueRange", ("low", value[1]), ("high", value[2]), unit)
        case "CE", "CWE", "CNE", "CF", "IS", "ID":
            concept(value).map { ["valueCodeableConcept": $0] }
        case "DT", "DTM", "TS":
            (try? primitive(value.first, "dateTime")).map { ["valueDateTime": $0] }
        case "RP" where !value[1].text.isEmpty: ["valueString": .string(value[1].text)]
        default: nil
        }
    }

    /// `comparator^number^separator^number`
    private func structuredNumber(_ value: HL7Value, _ unit: HL7Value) -> [String: FHIRValue]? {
        let comparator = value[1].text == "=" ? "" : value[1].text
        let whole = comparator + value[2].text + value[3].text + value[4].text
        let found: [String: FHIRValue]? =
            switch (comparator, value[3].text) {
            case (_, "") where value[4].isEmpty: quantity(whole, unit).map { ["valueQuantity": $0] }
            case ("", "-"): pair("valueRange", ("low", value[2]), ("high", value[4]), unit)
            case ("", ":"), ("", "/"):
                pair("valueRatio", ("numerator", value[2]), ("denominator", value[4]), unit)
            default: nil
            }
        return found ?? (whole.isEmpty ? nil : textValue(whole, unit))
    }

    private func pair(
        _ element: String, _ one: (String, HL7Value), _ other: (String, HL7Value), _ unit: HL7Value
    ) -> [String: FHIRValue]? {
        guard let first = quantity(one.1.text, unit), let second = quantity(other.1.text, unit),
            element == "valueRatio" || first["comparator"] == nil && second["comparator"] == nil
        else { return nil }
        return [element: .object([one.0: first, other.0: second])]
    }

    /// The components of an ED that describe its data are shorter than this together.
    private static let descriptionBytesMax = 128

    /// The documents in an OBX of type ED, or the text of any other, as Attachments.
    func attachments(_ group: ObservationGroup) throws(HL7Error) -> [FHIRValue] {
        func attachment(_ data: Data, _ type: String) -> FHIRValue {
            FHIRValue(texts: [
                "contentType": type, "data": data.base64EncodedString(),
                "title": group.segment[3][2].text,
            ])
        }
        let plain = "text/plain; charset=utf-8"
        guard group.type == "ED" else {
            let text = group.text
            return text.allSatisfy(\.isWhitespace) ? [] : [attachment(Data(text.utf8), plain)]
        }
        var attachments = [FHIRValue]()
        for value in group.segment.repetitions(5) {
            guard !value[5].isEmpty else {
                if value.bytes.count <= Self.descriptionBytesMax { continue }
                throw HL7Error("OBX-5 has its data outside of OBX-5.5")
            }
            let (text, encoding) = (value[5].text, value[4].text.uppercased())
            let packed = text.utf8.filter { $0 > 0x20 }
            let data: Data? =
                switch encoding {
                case "BASE64": Data(base64Encoded: Data(packed))
                case "HEX": Self.hex(packed)
                case "A": Data(text.utf8)
                default: nil
                }
            guard let data else {
                throw HL7Error("OBX-5.5 is not valid Base64, Hex or A, as OBX-5.4 must name it")
            }
            let type = [3, 2].lazy.compactMap {
                tables.target(
                    String(value[$0].text.split(separator: "/").last ?? ""), in: "media-type")
            }.first?.code
            attachments.append(
                attachment(data, type ?? (encoding == "A" ? plain : "application/octet-stream")))
        }
        return attachments
    }

    private static func hex(_ text: [UInt8]) -> Data? {
        let digits = text.compactMap {
            Character(Unicode.Scalar($0)).hexDigitValue.map { UInt8($0) }
        }
        guard digits.count == text.count, digits.count % 2 == 0 else { return nil }
        return Data(
            stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] })
    }
}
