import CairnKit
import Profiles

/// A question, group or text of a Questionnaire.
struct Item {
    enum Kind: String {
        case group, display, boolean, decimal, integer, quantity, date, dateTime, time
        case string, text, url, choice
        case openChoice = "open-choice"
    }

    let json: JSONView
    let linkID: String
    /// The name of the item's form field.
    let name: String
    let type: Kind
    /// Each `answerOption`, by the value that the form sends for it.
    let options: [(value: String, json: JSONView)]
    let conditions: [Condition]
    let formula: Formula?
    var children: [Item] = []
    /// The step in which the item appears, if questions are asked one at a time.
    var step = 0

    /// FHIR's integers have 32 bits.
    private static let numberMax = 999_999_999.0
    /// More options go into a drop-down list.
    private static let radioMax = 7
    /// The limit on repetitions of a repeating item without `maxOccurs`.
    private static let occursMax = 20

    init(_ json: JSONView, options: [JSONView], earlier: [String: Item]) throws {
        let typeName = json["type"]?.string ?? ""
        guard let type = Kind(rawValue: typeName) else {
            throw json.unsupported("the type \(typeName) is not supported")
        }
        try json.requireKnownRules()
        self.json = json
        self.type = type
        linkID = json["linkId"]?.string ?? ""
        name = linkID.wholeMatch(of: /[A-Za-z0-9-]+/) == nil ? "q\(earlier.count)" : "q-\(linkID)"
        self.options = options.enumerated().map { place, option in
            // A value set may change while the form is open, so its options go by their codes.
            let code = ["system", "code"].compactMap { option["valueCoding"]?[$0]?.string }
            return (
                json["answerValueSet"] == nil ? "\(place + 1)" : code.joined(separator: "|"), option
            )
        }
        conditions = try json.items("enableWhen").map { try Condition($0, of: json, earlier) }
        formula = try Formula(of: json)
        try check()
    }

    private func check() throws {
        let limits = ["minValue", "maxValue"].compactMap { json.setting(JSONView.core + $0) }
        let faults = [
            (type == .choice && options.isEmpty, "it has no answerOption or answerValueSet"),
            (options.contains { $0.json["valueReference"] != nil }, "an option is a reference"),
            (type == .quantity && units.isEmpty, "it has no questionnaire-unit or unitOption"),
            (type != .quantity && units.count > 1, "only a quantity can have several units"),
            (
                !limits.isEmpty && !(isNumber && limits.allSatisfy { $0.double != nil }),
                "minValue and maxValue need a number with one unit"
            ),
            (
                json.setting(JSONView.core + "questionnaire-minOccurs")?.integer ?? 0 > answersMax,
                "its minOccurs is more than it can have"
            ),
            (bounds.low > bounds.high, "its minValue is above its maxValue"),
            (conditions.count > 1 && json["enableBehavior"] == nil, "it has no enableBehavior"),
            (type == .group && isFixed, "a group cannot be hidden or read-only"),
            (formula != nil && !isNumber, "only numbers can be calculated"),
            (isFixed && isRequired && formula == nil && initial.isEmpty, "nobody can answer it"),
            (
                initial.contains { text(of: $0) == nil },
                "its initial value is not a possible answer"
            ),
        ]
        if let fault = faults.first(where: \.0) { throw json.unsupported(fault.1) }
    }

    var text: String? { json["text"]?.filled ?? json["code"]?.first?["display"]?.filled }
    var label: String { (json["prefix"]?.filled.map { "\($0) " } ?? "") + (text ?? linkID) }
    var isRequired: Bool { json["required"]?.bool == true }
    var repeats: Bool { json["repeats"]?.bool == true }
    var needsAllConditions: Bool { json["enableBehavior"]?.string != "any" }
    var isHidden: Bool { json.setting(JSONView.core + "questionnaire-hidden")?.bool == true }
    /// Whether it keeps its initial value.
    var isFixed: Bool { isHidden || json["readOnly"]?.bool == true }
    var isAsked: Bool { type != .group && type != .display && !isFixed && formula == nil }
    var isNumber: Bool {
        [.decimal, .integer, .quantity].contains(type) && options.isEmpty && units.count < 2
    }

    private var answersMax: Int {
        let stated = json.setting(JSONView.core + "questionnaire-maxOccurs")?.integer
        return repeats ? max(1, stated ?? max(Self.occursMax, options.count + 1)) : 1
    }

    /// How many times the item may appear in the form. Repeating options are checkboxes.
    var instancesMax: Int { options.isEmpty ? min(answersMax, Sheet.fieldsMax) : 1 }

    /// The item's initial values, as answers.
    var initial: [JSONView] {
        json.items("initial") + options.map(\.json).filter { $0["initialSelected"]?.bool == true }
    }

    /// The units that are offered, as Codings.
    var units: [JSONView] {
        ["unit", "unitOption"].flatMap { json.extensions(JSONView.core + "questionnaire-\($0)") }
            .compactMap { $0["valueCoding"] }
    }

    private var bounds: (low: Double, high: Double) {
        func bound(_ name: String, or usual: Double) -> Double {
            min(
                max(json.setting(JSONView.core + name)?.double ?? usual, -Self.numberMax),
                Self.numberMax)
        }
        return (bound("minValue", or: -Self.numberMax), bound("maxValue", or: Self.numberMax))
    }

    /// Its field, and a second for free text or a unit.
    func fields(_ name: String, label: String, isRequired: Bool) -> [Field] {
        let hint = json.setting(JSONView.core + "entryFormat")?.string
        var all = [
            Field(
                name, label, fieldKind, isRequired: isRequired,
                hint: hint
                    ?? (type == .time && options.isEmpty ? localized("For example 14:30") : ""))
        ]
        if type == .openChoice, !options.isEmpty {
            let other =
                json.setting(JSONView.sdc + "openLabel")?.string ?? localized("Another answer")
            all.append(Field(name + ".other", other))
        } else if units.count > 1 {
            all.append(
                Field(
                    name + ".unit", localized("Unit"), .select(units.map { ($0.words, $0.words) })))
        }
        return all
    }

    private var fieldKind: Field.Kind {
        let offered = options.map { ($0.value, $0.json.choiceValue?.value.words ?? "") }
        if !offered.isEmpty {
            if repeats { return .checkboxes(offered) }
            return offered.count > Self.radioMax ? .select(offered) : .radio(offered)
        }
        let unit = units.count == 1 ? QuantityView.plain(units[0].words) : ""
        return switch type {
        case .boolean: .radio([("true", localized("Yes")), ("false", localized("No"))])
        case .decimal, .quantity: .number(bounds.low...bounds.high, unit: unit)
        case .integer: .integer(Int(bounds.low)...Int(bounds.high), unit: unit)
        case .date: .date
        case .dateTime: .dateTime
        case .text: .lines
        case .url: .url
        default: .text
        }
    }

    /// The answer for what was typed or chosen; `nil` if that is none.
    func answer(_ text: String, unit: String? = nil) -> JSONObject? {
        func answer(_ element: String, _ value: (any JSONWritable)?) -> JSONObject? {
            value.map { JSONObject([element: $0]) }
        }
        guard options.isEmpty else {
            guard let option = options.first(where: { $0.value == text })?.json,
                let (element, value) = option.choiceValue
            else { return nil }
            let weight = Formula.weight(option).map {
                [JSONObject(["url": Formula.weightURL, "valueDecimal": $0])]
            }
            return element == "valueCoding"
                ? answer(element, value.setting(["extension": weight]))
                : JSONObject(["extension": weight, element: value])
        }
        switch type {
        case .boolean: return answer("valueBoolean", Bool(text))
        case .decimal: return answer("valueDecimal", ExactDecimal(typed: text))
        case .integer: return answer("valueInteger", Int(text))
        case .quantity:
            guard let number = ExactDecimal(typed: text) else { return nil }
            let unit = units.first { units.count == 1 || $0.words == unit }
            return answer("valueQuantity", unit.map { JSONObject.measure(number, in: $0) })
        case .date: return answer("valueDate", text)
        case .dateTime: return answer("valueDateTime", text)
        case .time:
            let parts = text.wholeMatch(of: /([01]?[0-9]|2[0-3])(:[0-5][0-9])(:[0-5][0-9])?/)
            return answer(
                "valueTime", parts.map { "\("0\($0.1)".suffix(2))\($0.2)\($0.3 ?? ":00")" })
        case .url: return answer("valueUri", text)
        default: return answer("valueString", text)
        }
    }

    /// What its field holds for an answer, an initial value or an `enableWhen`.
    func text(of holder: JSONView) -> String? {
        guard let value = (holder.choice("value") ?? holder.choice("answer"))?.value else {
            return nil
        }
        guard options.isEmpty else {
            return options.first { $0.json.choiceValue?.value.isSame(as: value) == true }?.value
        }
        guard type == .quantity, value.kind == .object else { return value.scalarText }
        return unit(of: value) == nil ? nil : value["value"]?.numberText
    }

    /// The offered unit that a Quantity has.
    func unit(of quantity: JSONView) -> String? {
        units.first(where: quantity.hasUnit)?.words
    }
}

extension JSONView {
    /// A primitive, Coding or Quantity as people read it.
    var words: String {
        if let bool { return bool ? "Yes" : "No" }
        if self["value"] != nil, let text = QuantityView(self)?.displayText { return text }
        return scalarText ?? self["display"]?.filled ?? self["code"]?.string ?? ""
    }
}

extension JSONObject {
    /// A Quantity whose unit is a Coding.
    static func measure(_ number: any JSONWritable, in unit: JSONView?) -> JSONObject {
        JSONObject([
            "value": number, "unit": unit?.words, "system": unit?["system"],
            "code": unit?["system"] == nil ? nil : unit?["code"],
        ])
    }
}
