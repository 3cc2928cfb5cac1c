import CairnKit

/// An invariant that a profile adds.
struct Constraint: Sendable {
    let key, human: String
    let severity: Issue.Severity
    let expression: Result<FHIRPathExpression, any Error>
    /// Whether it comes from a package, and so from an administrator.
    let isTrusted: Bool

    init(_ key: String, _ human: String, _ text: String, isError: Bool = true, origin: Int?) {
        (self.key, self.human, isTrusted) = (key, human, origin != nil)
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
        tree.layers.flatMap { layer in
            let stated = layer.element.items("constraint").compactMap { json -> Constraint? in
                let (key, human) = (json["key"]?.string ?? "", json["human"]?.string ?? "")
                let text = json["expression"]?.string ?? ""
                guard !Invariants.includes(key: key, human: human, expression: text) else {
                    return nil
                }
                let isError = json["severity"]?.string != "warning"
                return Constraint(key, human, text, isError: isError, origin: layer.origin)
            }
            let patterns = ([layer.element] + layer.element.items("type"))
                .flatMap { $0.coreExtensions("regex") }
            return stated
                + patterns.map { pattern in
                    let quoted = pattern.replacing("\\", with: "\\\\").replacing("'", with: "\\'")
                    return Constraint(
                        "regex", "The value must match \(pattern)",
                        "hasValue() implies toString().matchesFull('\(quoted)')",
                        origin: layer.origin)
                }
        }
    }
}
