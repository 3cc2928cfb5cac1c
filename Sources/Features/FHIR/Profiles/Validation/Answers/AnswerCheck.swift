import CairnKit
import Terminology

/// Checks a QuestionnaireResponse against its Questionnaire.
final class AnswerCheck {
    /// The response, a group or an answer, with the definition of the items in it.
    private final class Level {
        let holder: FHIRPathNode
        let definition: JSONView
        let outer: Level?

        init(_ holder: FHIRPathNode, _ definition: JSONView, in outer: Level?) {
            self.holder = holder
            self.definition = definition
            self.outer = outer
        }

        /// The answer values of each question below this level; `nil` for a question inside a
        /// repeating item.
        private lazy var questions: [String: [JSONView]?] = {
            var found: [String: [JSONView]?] = [:]
            func define(_ item: JSONView, isRepeated: Bool) {
                found.updateValue(isRepeated ? nil : [], forKey: item.linkID)
                for child in item.items("item") {
                    define(child, isRepeated: isRepeated || item["repeats"]?.bool == true)
                }
            }
            func collect(_ part: JSONView, id: String) {
                if let value = part.choiceValue?.value { found[id]??.append(value) }
                for answer in part.items("answer") { collect(answer, id: id) }
                for item in part.items("item") { collect(item, id: item.linkID) }
            }
            found[definition.linkID] = []
            for item in definition.items("item") { define(item, isRepeated: false) }
            if let json = holder.json { collect(json, id: definition.linkID) }
            return found
        }()

        /// Those of the nearest occurrence of a question.
        func values(_ id: String) -> [JSONView]? { questions[id] ?? outer?.values(id) }
    }

    private let pass: ProfilePass
    private let response: FHIRPathNode
    private let questionnaire: JSONView
    /// Has the value sets that the Questionnaire names by `#id`.
    private let container: JSONView?
    /// An unfinished response may have too few answers, or too many.
    private let isFinished: Bool
    private var valueSets: [String: CodeMembership] = [:]

    init(
        _ pass: ProfilePass, _ response: FHIRPathNode, _ questionnaire: JSONView,
        container: JSONView?
    ) {
        self.pass = pass
        self.response = response
        self.questionnaire = questionnaire
        self.container = questionnaire["contained"] == nil ? container : questionnaire
        isFinished = ["completed", "amended"].contains(response["status"])
    }

    func run() {
        checkConstraints(of: questionnaire, on: response)
        checkItems(in: Level(response, questionnaire, in: nil))
    }

    private func checkItems(in level: Level) {
        let definitions = level.definition.items("item")
        let places = Dictionary(zip(definitions.map(\.linkID), 0...)) { first, _ in first }
        var given = definitions.map { _ in [FHIRPathNode]() }
        var latest = 0
        for item in level.holder.children("item") {
            guard let place = places[item["linkId"] ?? ""] else {
                pass.fail(
                    item,
                    "The Questionnaire has no item \"\(item["linkId"]?.prefix(100) ?? "")\" here")
                continue
            }
            if place < latest {
                pass.fail(
                    item, "Items must be in the Questionnaire's order",
                    isError: pass.settings.scope != .answers)
            }
            latest = place
            given[place].append(item)
        }
        for (definition, items) in zip(definitions, given) {
            pass.descend(at: level.holder) { check(items, QuestionRules(definition), in: level) }
        }
    }

    private func check(_ items: [FHIRPathNode], _ rules: QuestionRules, in level: Level) {
        let definition = rules.item
        let place = items.first ?? level.holder
        func fail(_ text: String, _ code: Issue.Code = .invalid, isError: Bool = true) {
            pass.fail(place, "\(text) [item \(definition.linkID)]", code, isError: isError)
        }
        var isEnabled = rules.isEnabled(level.values)
        if let formula = definition.values(of: QuestionRules.sdc + "enableWhenExpression").first {
            isEnabled = holds(formula, in: Level(place, definition, in: level))
        }
        let answers = items.flatMap { $0.children("answer") }
        let isGroup = rules.type == "group"
        let count = isGroup ? items.count { $0.json?.hasAnswer == true } : answers.count
        guard isEnabled != false else {
            if count > 0 {
                fail("The item is answered, but its enableWhen is not met", isError: isFinished)
            }
            return
        }
        let isListed = !items.isEmpty && pass.settings.scope == .everything
        if isEnabled == true, let fault = rules.fault(ofCount: count, isListed: isListed) {
            fail(fault.text, .required, isError: isFinished)
        }
        if items.count > rules.occursMax {
            fail("The item may occur \(Counted.text(rules.occursMax, "time"))")
        }
        if ["group", "display", "question"].contains(rules.type), !answers.isEmpty {
            return fail("An item of the type \(rules.type) cannot have an answer")
        }
        if let fault = rules.fault(ofAll: answers.compactMap(\.json)) {
            fail(fault.text, isError: isFinished)
        }
        for answer in answers { pass.descend(at: answer) { check(answer: answer, rules) } }
        for item in items {
            checkConstraints(of: definition, on: item)
            // Some senders nest items beside a question's answers.
            let isHolder = isGroup || item.json?["item"] != nil
            let inner = item.children("answer").filter { !isHolder || $0.json?["item"] != nil }
            for holder in (isHolder ? [item] : []) + inner {
                pass.descend(at: holder) { checkItems(in: Level(holder, definition, in: level)) }
            }
        }
    }

    /// Evaluates an `enableWhenExpression` with the variables of the items around it.
    private func holds(_ formula: JSONView, in level: Level) -> Bool? {
        var options = FHIRPathOptions(nowMs: pass.settings.nowMs)
        options.allowsRegularExpressions = false
        options.variables["questionnaire"] = FHIRPathNode(resource: questionnaire).map {
            [.node($0)]
        }
        func values(_ formula: JSONView, on node: FHIRPathNode) -> [FHIRPathValue]? {
            guard formula["language"]?.string == "text/fhirpath",
                let text = formula["expression"]?.string
            else { return nil }
            var found: [FHIRPathValue]?
            pass.descend(at: node) {
                found = try? FHIRPathExpression(text).evaluate(on: node, options: options)
            }
            return found
        }
        for scope in sequence(first: level, next: \.outer).reversed() {
            for variable in scope.definition.coreValues("variable") {
                let value = values(variable, on: scope.holder)
                options.variables[variable["name"]?.string ?? ""] = value
            }
        }
        // Form fillers differ on whether the item or the response is the context.
        let results = [level.holder, response].map { node in
            values(formula, on: node).flatMap {
                $0.count > 1 ? nil : Bool($0.first?.text ?? "false")
            }
        }
        if let result = results[0], result == results[1] { return result }
        pass.unchecked(level.holder, "the Questionnaire's enableWhenExpression")
        return nil
    }

    private func check(answer: FHIRPathNode, _ rules: QuestionRules) {
        guard let json = answer.json, let kind = json.choice("value")?.type,
            let value = answer.children("value").first
        else { return }
        let source = "item \(rules.item.linkID)"
        if let fault = rules.fault(of: json) {
            return pass.fail(value, "\(fault.text) [\(source)]", .value)
        }
        for rule in Constraint.extensions(of: rules.item, origin: nil) {
            pass.check(value, rule, of: source, hasOwnBudget: true)
        }
        let named =
            kind == "Quantity"
            ? rules.item.coreValue("questionnaire-unitValueSet") : rules.item["answerValueSet"]
        guard let name = named?.string, !rules.isFree(kind) else { return }
        let valueSet = valueSets[name] ?? pass.valueSet(name, in: container)
        valueSets[name] = valueSet
        let codes = rules.type == "choice" && kind != "Coding" ? [] : ProfilePass.codes(of: value)
        switch codes.map({ $0.first.map { Verdict(valueSet.contains($0.system, $0.code)) } ?? .no })
        {
        case .no:
            pass.fail(value, "The code must be in value set \(name) [\(source)]", .codeInvalid)
        case .unknown:
            pass.unchecked(
                value, "the value set \(name), or a code system that it uses, is not available")
        default: break
        }
    }

    private func checkConstraints(of definition: JSONView, on node: FHIRPathNode) {
        for name in ["questionnaire-constraint", "targetConstraint"] {
            for stated in definition.extensions(ProfileLibrary.corePrefix + name) {
                func part(_ name: String) -> String {
                    stated.values(of: name).first.flatMap { ($0["expression"] ?? $0).string } ?? ""
                }
                let rule = Constraint(
                    part("key"), part("human"), part("expression"),
                    isError: isFinished && part("severity") == "error", origin: nil)
                pass.descend(at: node) { pass.check(node, rule, of: "Questionnaire") }
            }
        }
    }
}

extension JSONView {
    fileprivate var linkID: String { self["linkId"]?.string ?? "" }
    fileprivate var hasAnswer: Bool {
        self["answer"] != nil || items("item").contains(where: \.hasAnswer)
    }
}
