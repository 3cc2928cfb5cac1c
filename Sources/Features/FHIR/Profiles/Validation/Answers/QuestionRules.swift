package import CairnKit

/// The rules of a Questionnaire's item that need only answers. The console's forms use them too.
package struct QuestionRules {
    /// What is wrong with the answers to one question.
    package enum Fault {
        case tooFew(Int)
        case tooMany(Int)
        case tooLong(Int)
        /// The value of an option that must stand alone.
        case exclusive(JSONView)
        case other(String)

        /// A sentence for an OperationOutcome.
        package var text: String {
            switch self {
            case .tooFew(let count): "The item requires \(Counted.text(count, "answer"))"
            case .tooMany(let count): "At most \(Counted.text(count, "answer")) may be given"
            case .tooLong(let count): "The answer must have at most \(count) characters"
            case .exclusive: "One of the chosen options excludes all others"
            case .other(let text): text
            }
        }
    }

    static let sdc = "http://hl7.org/fhir/uv/sdc/StructureDefinition/sdc-questionnaire-"

    let item: JSONView
    let type: String

    package init(_ item: JSONView) {
        self.item = item
        type = item["type"]?.string ?? ""
    }

    var occursMax: Int {
        item["repeats"]?.bool == true
            ? item.coreValue("questionnaire-maxOccurs")?.integer ?? .max : 1
    }

    /// Evaluates `enableWhen`; `nil` if the item may count as enabled or not.
    ///
    /// - Parameter values: those of the answers to a `linkId`; `nil` if they are ambiguous.
    package func isEnabled(_ values: (String) -> [JSONView]?) -> Bool? {
        let all = item.items("enableWhen").map { condition in
            values(condition["question"]?.string ?? "").map { Self.holds(condition, $0) }
                ?? .unknown
        }
        let verdict = item["enableBehavior"]?.string == "any" ? all.max() : all.min()
        return verdict == .unknown ? nil : verdict != .no
    }

    private static func holds(_ condition: JSONView, _ values: [JSONView]) -> Verdict {
        guard let wanted = condition.choice("answer")?.value else { return .unknown }
        switch condition["operator"]?.string ?? "" {
        case "exists": return Verdict(values.isEmpty != wanted.bool)
        case "=": return Verdict(values.contains { $0.isSame(as: wanted) })
        // R4 makes this true without an answer, but later releases and many form fillers do not.
        case "!=":
            return values.isEmpty ? .unknown : Verdict(!values.contains { $0.isSame(as: wanted) })
        case let sign:
            return values.map { value in
                Verdict(
                    value.order(wanted).map { sign.contains($0 == 0 ? "=" : $0 < 0 ? "<" : ">") })
            }.max() ?? .no
        }
    }

    /// The fault of an enabled item with so many answers, or answered repetitions of a group.
    ///
    /// - Parameter isListed: whether the response has the item, to which `minOccurs` then applies.
    package func fault(ofCount count: Int, isListed: Bool = false) -> Fault? {
        let least = max(item.coreValue("questionnaire-minOccurs")?.integer ?? 1, 1)
        let applies = count > 0 || item["required"]?.bool == true || isListed && least > 1
        return count < least && applies ? .tooFew(least) : nil
    }

    /// The fault of the answers taken together.
    package func fault(ofAll answers: [JSONView]) -> Fault? {
        guard answers.count > 1 else { return nil }
        if answers.count > occursMax { return .tooMany(occursMax) }
        let exclusive = item.items("answerOption").filter {
            $0.coreValue("questionnaire-optionExclusive")?.bool == true
        }
        return exclusive.first { option in answers.contains { Self.chooses($0, option) } }?
            .choiceValue.map { .exclusive($0.value) }
    }

    /// The first fault of one answer.
    package func fault(of answer: JSONView) -> Fault? {
        let options = item.items("answerOption")
        guard let (kind, value) = answer.choice("value"),
            !options.contains(where: { Self.chooses(answer, $0) })
        else { return nil }
        guard kinds.contains(kind.lowercased()) else {
            return .other("The item has a value\(kind), but its type is \(type)")
        }
        if !options.isEmpty, type != "quantity", !isFree(kind) {
            return .other("The answer must be one of the item's options")
        }
        if let limit = item["maxLength"]?.integer, value.scalarText?.count ?? 0 > limit {
            return .tooLong(limit)
        }
        return (fault(of: value, kind: kind) ?? fault(inRange: value)).map(Fault.other)
    }

    private var constraint: String? {
        item.laterValues("Questionnaire.item.answerConstraint").first?.string
    }

    /// Whether an answer of this type need not be among the options.
    func isFree(_ kind: String) -> Bool {
        constraint == "optionsOrType"
            || kind == "String" && (type == "open-choice" || constraint == "optionsOrString")
    }

    /// The types of `value[x]` that answer it, in lower case.
    private var kinds: [String] {
        if type.hasSuffix("choice") { return ["coding", "string", "integer", "date", "time"] }
        return [["text": "string", "url": "uri"][type] ?? type.lowercased()]
            + (item["answerValueSet"] == nil ? [] : ["coding"])
            + (constraint == "optionsOrString" ? ["string"] : [])
    }

    private static func chooses(_ answer: JSONView, _ option: JSONView) -> Bool {
        guard let given = answer.choiceValue, let offered = option.choiceValue else { return false }
        return given.name == offered.name && given.value.isSame(as: offered.value)
    }

    private func fault(inRange value: JSONView) -> String? {
        for (side, words, sign) in [("min", "at least", -1), ("max", "at most", 1)] {
            for bound in item.coreValues(side + "Value")
                + item.values(of: Self.sdc + side + "Quantity")
            {
                // A quantity in a unit that cannot be converted is out of range.
                let order = value.order(bound) ?? (value["value"] == nil ? 0 : sign)
                if order == sign { return "The answer must be \(words) \(bound.compact)" }
            }
        }
        return nil
    }

    private func fault(of value: JSONView, kind: String) -> String? {
        func require(_ what: String, _ given: String?, in name: String) -> String? {
            let allowed = item.coreExtensions(name)
            return allowed.isEmpty || allowed.contains(given ?? "")
                ? nil : "The \(what) must be " + allowed.joined(separator: " or ")
        }
        switch kind {
        case "Quantity":
            let units = item.coreValues("questionnaire-unitOption")
            return units.isEmpty
                || (units + item.coreValues("questionnaire-unit")).contains(where: value.hasUnit)
                ? nil : "The unit must be one of the item's unit options"
        case "Attachment":
            let size =
                value["size"]?.integer ?? value["data"]?.binary?.count
            if let limit = item.coreValue("maxSize")?.exactNumber, ExactDecimal(size ?? 0) > limit {
                return "The attachment must have at most \(limit) bytes"
            }
            let media = value["contentType"]?.string.map { String($0.prefix { $0 != ";" }) }
            return require("content type", media, in: "mimeType")
        case "Reference":
            let target = value["reference"]?.string.map { ReferenceTarget($0) }
            if let name = target?.typeName ?? value["type"]?.string {
                return require("target", name, in: "questionnaire-referenceResource")
            }
            guard case .absolute(let url, _, _) = target,
                url.split(separator: "/").dropFirst(2).dropLast().last?.first?.isUppercase == true
            else { return nil }
            return "The reference names a type that is not a resource"
        default: return nil
        }
    }
}

/// Accessors for the value of an answer, an option or a limit.
extension JSONView {
    /// Whether both are the same answer. A Coding without a system matches by its code.
    package func isSame(as other: JSONView) -> Bool {
        if kind == .string, other.kind == .string, utf8 == other.utf8 { return true }
        if let order = order(other) { return order == 0 }
        guard kind == .object, self["value"] == nil else {
            return scalarText != nil && scalarText == other.scalarText
        }
        guard let key = ["code", "reference", "display"].first(where: { self[$0] != nil }) else {
            return matches(other, exactly: true)
        }
        return self[key]?.string == other[key]?.string && hasSystem(of: other)
    }

    /// Whether a Quantity has the unit of a Coding, or of another Quantity.
    package func hasUnit(_ other: JSONView) -> Bool {
        if let code = self["code"]?.string, let wanted = other["code"]?.string {
            return code == wanted && hasSystem(of: other)
        }
        let names = [self, other].map { Set(["code", "unit", "display"].flatMap($0.strings)) }
        return names[0] == names[1] || !names[0].isDisjoint(with: names[1])
    }

    private func hasSystem(of other: JSONView) -> Bool {
        Set(strings("system") + other.strings("system")).count < 2
    }

    /// Of a number or a Quantity.
    var exactNumber: ExactDecimal? {
        (self["value"] ?? self).scalarText.flatMap { ExactDecimal($0) }
    }

    /// -1, 0 or 1 for numbers, quantities, dates and times; `nil` if the two have no order.
    fileprivate func order(_ other: JSONView) -> Int? {
        func sign<Value: Comparable>(_ left: Value, _ right: Value) -> Int {
            left == right ? 0 : left < right ? -1 : 1
        }
        if let text = string, let bound = other.string {
            guard let left = FHIRTime.range(text), let right = FHIRTime.range(bound) else {
                return sign(text, bound)
            }
            if left == right { return 0 }
            // A date has no time zone, so it is compared with the day as written.
            guard text.contains("T"), bound.contains("T") else {
                return text.hasPrefix(bound) || bound.hasPrefix(text) ? nil : sign(text, bound)
            }
            return sign(left.lowMs, right.lowMs)
        }
        guard let left = exactNumber, let right = other.exactNumber else { return nil }
        guard kind == .object, other.kind == .object, !hasUnit(other) else {
            return sign(left, right)
        }
        guard let source = self["code"]?.string, let target = other["code"]?.string else {
            return nil
        }
        return UCUM.convert(left, from: source, to: target).map { sign($0, right) }
    }
}
