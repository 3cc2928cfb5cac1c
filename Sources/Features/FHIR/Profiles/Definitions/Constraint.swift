import CairnKit

/// An invariant that a profile adds.
struct Constraint: Sendable {
    let key, human: String
    let severity: Issue.Severity
    let expression: Result<FHIRPathExpression, any Error>
    /// Whether it comes from a package, and so from an administrator.
    let isTrusted: Bool

    init(_ key: String, _ human: String, _ text: String, isError: Bool = true, origin: Int?) {
        self.key = key
        self.human = human
        isTrusted = origin != nil
        severity = isError ? .error : .warning
        // Published profiles write `telecom or endpoint` to ask whether one of them exists.
        let names = text.split(separator: " or ")
        let isList = names.count > 1 && names.joined().allSatisfy(\.isLetter)
        let meant = names.map { "\($0).exists($this != false)" }.joined(separator: " or ")
        // As a conclusion, such a pair is false and not empty if neither exists.
        let decided = text.replacing(/implies \((\w+) or (\w+)\)$/) {
            "\($0.0) and (\($0.1).exists() or \($0.2).exists())"
        }
        expression = Result { try FHIRPathExpression(isList ? meant : decided) }
    }

    /// Those of an element, without the invariants of R4 that a snapshot repeats.
    static func all(in tree: ElementTree) -> [Constraint] {
        (tree.layers + tree.partLayers).flatMap { layer in
            let stated = layer.element.items("constraint").compactMap { json -> Constraint? in
                let key = json["key"]?.string ?? ""
                let human = json["human"]?.string ?? ""
                let text = json["expression"]?.string ?? ""
                guard !Invariants.includes(key: key, human: human, expression: text) else {
                    return nil
                }
                let isError = json["severity"]?.string != "warning"
                return Constraint(key, human, text, isError: isError, origin: layer.origin)
            }
            return stated + extensions(of: layer.element, origin: layer.origin)
        }
    }

    /// The rules that extensions put on the value of an element, or on the answers to a question.
    static func extensions(of element: JSONView, origin: Int?) -> [Constraint] {
        var all: [Constraint] = []
        func add(_ key: String, _ human: String, _ text: String) {
            all.append(Constraint(key, "The value must " + human, text, origin: origin))
        }
        func quoted(_ text: String) -> String {
            "'" + text.replacing("\\", with: "\\\\").replacing("'", with: "\\'") + "'"
        }
        let text = "hasValue() implies toString()"
        for pattern in ([element] + element.items("type")).flatMap({ $0.coreExtensions("regex") }) {
            add("regex", "match \(pattern)", "\(text).matchesFull(\(quoted(pattern)))")
        }
        if let count = element.coreValue("minLength")?.integer {
            add("minLength", "have at least \(count) characters", "\(text).length() >= \(count)")
        }
        if let count = element.coreValue("maxDecimalPlaces")?.integer {
            add(
                "maxDecimalPlaces", "have at most \(count) decimal places",
                "($this | value).ofType(decimal).all(precision() <= \(count))")
        }
        if element.laterValues("ElementDefinition.mustHaveValue").first?.bool == true {
            add("mustHaveValue", "be present", "hasValue()")
        }
        let urls = element.laterValues("ElementDefinition.valueAlternatives").compactMap(\.string)
        if !urls.isEmpty {
            add(
                "valueAlternatives", "be present, or replaced by \(urls.joined(separator: " or "))",
                "hasValue()" + urls.map { " or extension(\(quoted($0))).exists()" }.joined())
        }
        return all
    }
}
