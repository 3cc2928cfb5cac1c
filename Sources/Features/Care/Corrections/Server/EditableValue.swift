import CairnKit
import FoundationEssentials

/// One value of a record that the form of an amendment offers.
struct EditableValue {
    private enum Kind {
        case text, decimal, integer, time
        case choice([String])
        /// An Annotation, which is removed if its text is cleared.
        case note
        /// A CodeableConcept. New text replaces the whole element, because its codes
        /// described the old text.
        case worded
        /// An Attachment with plain text inside.
        case attachment
    }

    let field: Field
    private let kind: Kind
    let path: [String]
    private let value: JSONView
    /// Whether it is a bound, such as ">500".
    private let isBound: Bool

    /// The paths at which editable values occur; `*` stands for each element of an array.
    private static let places: [(path: String, label: String, kind: Kind)] =
        [
            ("code", "Name", .worded), ("name/0/given/*", "Given name", .text),
            ("name/0/family", "Family name", .text), ("birthDate", "Date of birth", .time),
            ("gender", "Sex", .choice(["female", "male", "other", "unknown"])),
            ("telecom/*/value", "Phone or email", .text), ("address/0/line/*", "Address", .text),
            ("address/0/postalCode", "Postal code", .text), ("address/0/city", "City", .text),
            ("title", "Title", .text), ("description", "Description", .text),
        ] + results("") + results("component/*/") + [
            ("conclusion", "Conclusion", .text), ("summary", "Summary", .text),
            ("content/*/attachment", "Text", .attachment), ("presentedForm/*", "Text", .attachment),
            ("criticality", "Criticality", .choice(["low", "high", "unable-to-assess"])),
            ("reaction/*/manifestation/*", "Reaction", .worded),
            ("reasonCode/*", "Indication", .worded),
            ("activity/*/detail/description", "Activity", .text),
            ("effectiveDateTime", "Date", .time), ("onsetDateTime", "Onset", .time),
            ("performedDateTime", "Date", .time), ("occurrenceDateTime", "Date", .time),
            ("comment", "Comment", .text), ("note/*", "Note", .note),
        ]
    /// Types whose `code` is the finding. Elsewhere another code makes it another record.
    private static let namedByFinding: Set<String> = [
        "AllergyIntolerance", "Condition", "Procedure",
    ]
    /// What a form's field takes.
    private static let charactersMax = 20_000
    /// Longer text is edited in several lines.
    private static let lineCharactersMax = 70

    private static func results(_ prefix: String) -> [(path: String, label: String, kind: Kind)] {
        [
            ("valueQuantity/value", Kind.decimal), ("valueInteger", .integer),
            ("valueString", .text), ("valueCodeableConcept", .worded),
        ].map { (prefix + $0, "Value", $1) }
    }

    /// The values that a resource has.
    static func all(in resource: JSONView, type: String) -> [EditableValue] {
        places.filter { $0.path != "code" || namedByFinding.contains(type) }.flatMap { place in
            var found = [(path: [String](), parent: resource, value: resource, label: place.label)]
            for step in place.path.split(separator: "/").map(String.init) {
                found = found.flatMap { one in
                    children(of: one.value, step).map { name, child in
                        let part = one.path == ["component"] ? child["code"]?.concept : nil
                        return (one.path + [name], one.value, child, part ?? one.label)
                    }
                }
            }
            return found.compactMap {
                EditableValue($0.value, in: $0.parent, at: $0.path, place.kind, label: $0.label)
            }
        }
    }

    private static func children(of view: JSONView, _ step: String) -> [(String, JSONView)] {
        guard view.kind == .array else { return view[step].map { [(step, $0)] } ?? [] }
        return view.elements.enumerated().map { ("\($0)", $1) }.filter {
            [$0.0, "*"].contains(step)
        }
    }

    private init?(
        _ value: JSONView, in parent: JSONView, at path: [String], _ kind: Kind, label: String
    ) {
        guard let raw = EditableValue.text(of: value, kind) else { return nil }
        // Normalizes the text to what a form would return.
        var text = raw.replacing("\r\n", with: "\n").drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        guard !text.isEmpty, text.unicodeScalars.count <= EditableValue.charactersMax,
            !text.utf8.contains(where: { $0 < 0x20 && $0 != 0x09 && $0 != 0x0a })
        else { return nil }
        let isLong = text.count > EditableValue.lineCharactersMax || text.contains("\n")
        var label = label
        var control: Field.Kind = isLong ? .lines : .text
        var hint: String = ""
        switch kind {
        case .decimal: label += QuantityView(parent)?.unitText.map { " (\($0))" } ?? ""
        case .integer: control = .integer(Int(Int32.min)...Int(Int32.max))
        case .time where text.contains("T"): control = .dateTime
        case .time where text.count == "2000-01-01".count: control = .date
        case .choice(let codes):
            control = .select(codes.map { ($0, $0.prefix(1).uppercased() + $0.dropFirst()) })
        case .worded where value.members.contains { $0.key.string != "text" }:
            hint = "Changing these words removes the codes recorded with them."
        case .attachment, .note: control = .lines
        default: break
        }
        let comparator = parent["comparator"]?.string
        if let comparator {
            hint = "Recorded as \(comparator)\(text). A new number counts as exact without < or >."
        }
        isBound = comparator != nil
        let isNote = if case .note = kind { true } else { false }
        field = Field(
            path.joined(separator: "-"), label, control, isRequired: !isNote, hint: hint,
            initial: String(text))
        self.kind = kind
        self.path = path
        self.value = value
    }

    private static func text(of value: JSONView, _ kind: Kind) -> String? {
        switch kind {
        case .text, .time, .choice: return value.string
        case .decimal, .integer: return value.numberText
        case .note: return value["text"]?.string
        case .worded: return value.concept
        case .attachment:
            guard value["contentType"]?.string?.hasPrefix("text/plain") == true else { return nil }
            return value["data"]?.string.flatMap { Data(base64Encoded: $0) }
                .flatMap { String(validating: $0, as: UTF8.self) }
        }
    }

    /// Reads "4.2" or ">10".
    static func bounded(_ typed: String) -> (comparator: String?, number: ExactDecimal)? {
        let sign = ["<=", ">=", "<", ">"].first(where: typed.hasPrefix)
        return ExactDecimal(typed: String(typed.dropFirst(sign?.count ?? 0).drop { $0 == " " }))
            .map { (sign, $0) }
    }

    /// The operations of a JSON Patch that store an answer; none if it is unchanged.
    func operations(_ typed: String?) throws -> [JSONObject] {
        guard typed != field.initial else { return [] }
        let pointer = "/" + path.joined(separator: "/")
        guard let typed else { return [.set(pointer, nil)] }
        switch kind {
        case .text, .choice: return [.replace(pointer, typed)]
        case .note: return [.replace(pointer + "/text", typed)]
        case .worded: return [.replace(pointer, JSONObject(["text": typed]))]
        case .decimal, .integer:
            guard let (sign, number) = EditableValue.bounded(typed) else {
                throw FormError(field.name, "Enter a number such as 4.2, <0.1 or >500.")
            }
            guard sign != nil || number.description != field.initial else { return [] }
            let comparator = "/" + (path.dropLast() + ["comparator"]).joined(separator: "/")
            return [.replace(pointer, number)]
                + (isBound || sign != nil ? [.set(comparator, sign)] : [])
        case .time:
            guard let new = FHIRTime.range(typed) else {
                throw FormError(field.name, "Enter a date such as 1980-05-17.")
            }
            // A browser's field drops the seconds and changes the time zone.
            let lostMs = FHIRTime.range(field.initial).map { $0.lowMs - new.lowMs } ?? -1
            let isSame = typed.contains("T") && (0..<Duration.minutes(1).signedMs).contains(lostMs)
            return isSame ? [] : [.replace(pointer, typed)]
        case .attachment:
            let attachment = value.setting([
                "data": Base64.encode(Array(typed.utf8)), "size": typed.utf8.count, "hash": nil,
                "url": nil,
            ])
            return [.replace(pointer, attachment)]
        }
    }
}
