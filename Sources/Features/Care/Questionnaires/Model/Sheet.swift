import CairnKit
import Profiles

/// A Questionnaire's items laid out for what was typed: how often each repeats, which are enabled,
/// what is wrong, and the answers.
struct Sheet {
    /// An item at one place of the form.
    struct Part {
        let item: Item
        let name: String
        /// Its conditions, each with the fields that it reads.
        let conditions: [(condition: Condition, fields: [String])]
        let isEnabled: Bool
        var instances: [Instance] = []

        /// This part and all its descendants.
        var flattened: [Part] { [self] + instances.flatMap(\.parts).flatMap(\.flattened) }
    }

    /// One repetition.
    struct Instance {
        var fields: [Field] = []
        var answers: [JSONObject] = []
        var parts: [Part] = []

        var isAnswered: Bool {
            !fields.isEmpty && !answers.isEmpty
                || parts.flatMap(\.instances).contains(where: \.isAnswered)
        }
    }

    private(set) var parts: [Part] = []
    private(set) var fields: [Field] = []
    private(set) var errors: [FormError] = []
    private let values: FormValues
    /// By `linkId`, the nearest preceding occurrence of each question.
    private var asked: [String: (fields: [String], values: [JSONView])] = [:]

    /// A form may post 200 values; the rest is left for ticked boxes.
    static let fieldsMax = 160

    init(_ items: [Item], _ values: FormValues = FormValues([:])) throws {
        self.values = values
        parts = try items.map { try part($0, suffix: "", isEnabled: true) }
    }

    /// The name of the hidden field that says how often an item repeats.
    static func counter(_ name: String) -> String { name + ".count" }

    private mutating func part(_ item: Item, suffix: String, isEnabled: Bool) throws -> Part {
        let holds = QuestionRules(item.json).isEnabled { asked[$0]?.values ?? [] } != false
        var part = Part(
            item: item, name: item.name + suffix,
            conditions: item.conditions.map { ($0, asked[$0.question]?.fields ?? []) },
            isEnabled: isEnabled && holds)
        let wanted = item.isFixed ? nil : values[Self.counter(part.name)].flatMap { Int($0) }
        if item.instancesMax > 1 { fields.append(Field(Self.counter(part.name), "", .hidden)) }
        asked[item.linkID] = ([], [])
        for number in 1...max(1, min(wanted ?? 1, item.instancesMax)) {
            let suffix = item.instancesMax > 1 ? "\(suffix)_\(number)" : suffix
            let known = errors.count
            var instance = try read(item, item.name + suffix, number, isEnabled: part.isEnabled)
            guard fields.count <= Self.fieldsMax else {
                throw item.json.unsupported("a form has at most \(Self.fieldsMax) fields")
            }
            let isOpen = part.isEnabled && (item.type == .group || !instance.answers.isEmpty)
            instance.parts = try item.children.map {
                try self.part(
                    $0, suffix: suffix, isEnabled: $0.type == .display ? part.isEnabled : isOpen)
            }
            // A row that was left empty has no required fields.
            if item.type == .group, item.repeats, !instance.isAnswered,
                number > 1 || !item.isRequired
            {
                errors[known...].removeAll { !$0.concernsValue(in: values) }
            }
            part.instances.append(instance)
        }
        let first = part.instances[0].fields.first
        let count = part.instances.map {
            item.type == .group ? ($0.isAnswered ? 1 : 0) : $0.answers.count
        }
        guard part.isEnabled, item.isAsked || item.type == .group,
            case .tooFew(let least) = QuestionRules(item.json).fault(ofCount: count.reduce(0, +))
        else { return part }
        if least > 1 {
            let lead = first == nil ? "\(item.label): " : ""
            errors.append(
                FormError(first?.name, lead + localized("Give at least \(least) answers.")))
        } else if item.type == .group {
            errors.append(FormError(nil, localized("\(item.label): Answer at least one question.")))
        } else if let first, values[first.name] == nil {
            errors.append(FormError(first.name, localized("Answer this question.")))
        }
        return part
    }

    private mutating func read(_ item: Item, _ name: String, _ number: Int, isEnabled: Bool)
        throws -> Instance
    {
        guard item.isAsked else {
            let fixed = item.initial.compactMap { initial in
                item.text(of: initial).flatMap {
                    item.answer($0, unit: initial["valueQuantity"].flatMap(item.unit))
                }
            }
            return Instance(answers: isEnabled ? fixed : [])
        }
        let own = item.fields(
            name, label: number > 1 ? "\(item.label) (\(number))" : item.label,
            isRequired: item.isRequired && number == 1)
        let sources = own.map(\.name).filter { $0 != name + ".unit" }
        fields += own
        asked[item.linkID]?.fields += sources
        guard isEnabled else { return Instance(fields: own) }
        let texts = values.list(name)
        let others = sources.dropFirst().flatMap(values.list)
        let answers =
            texts.compactMap { item.answer($0, unit: values[name + ".unit"]) }
            + others.map { JSONObject(["valueString": $0]) }
        let parsed = try answers.map { try $0.parsed() }
        // As in the browser, free text never passes for an option.
        asked[item.linkID]?.values +=
            parsed.dropLast(others.count).compactMap { $0.choiceValue?.value }
            + parsed.suffix(others.count)
        var invalid = values.errors(in: own.filter { values[$0.name] != nil })
        // The field's own message names a range, which most items lack.
        if item.isNumber, answers.count < texts.count {
            let words =
                item.type == .integer
                ? localized("Enter a whole number.")
                : localized("Enter a number such as 12 or 12.5.")
            invalid = [FormError(name, words)]
        }
        errors += invalid
        if invalid.isEmpty, let problem = problem(item, parsed, typed: texts.count + others.count) {
            errors.append(FormError(name, problem))
        }
        return Instance(fields: own, answers: answers)
    }

    private func problem(_ item: Item, _ answers: [JSONView], typed: Int) -> String? {
        if answers.count < typed {
            return item.type == .time
                ? localized("Enter a time such as 14:30.") : localized("Choose a unit.")
        }
        let rules = QuestionRules(item.json)
        switch rules.fault(ofAll: answers) ?? answers.compactMap(rules.fault(of:)).first {
        case .tooMany(1): return localized("Give one answer only.")
        case .tooMany(let limit): return localized("Give at most \(limit) answers.")
        case .tooLong(let limit): return localized("Use at most \(limit) characters.")
        case .exclusive(let value):
            return localized("\"\(value.words)\" excludes the other answers.")
        case let other: return other?.text
        }
    }
}
