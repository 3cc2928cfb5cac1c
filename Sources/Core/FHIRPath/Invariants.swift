package import FHIR

/// Checks the invariants of the R4 base definitions.
package enum Invariants {
    /// Most issues reported per severity, to bound the size of the response.
    package static let issuesMax = 100
    /// Steps for each byte of the resource, beyond the usual budget. Ordinary data needs under one.
    private static let stepsPerByte = 4

    /// By the text of the expression.
    static let compiled: [String: Syntax] = TypeModel.shared.invariants.reduce(into: [:]) {
        $0[$1.expression] = try? Parser.parse($1.expression)
    }

    /// The violated invariants of the resource, its elements and the resources inside it, in
    /// document order. An invariant whose result is empty holds.
    ///
    /// Structure is `ResourceValidator`'s concern: what is not a resource has no findings here.
    package static func check(_ resource: JSONView, nowMs: Int64? = nil) -> [Issue] {
        FHIRPathNode(resource: resource).map { check($0, nowMs: nowMs) } ?? []
    }

    /// Whether a constraint in a profile's snapshot is one of these.
    package static func includes(key: String, human: String, expression: String) -> Bool {
        byKey[key]?.contains { $0.human == human || $0.expression == expression } ?? false
    }

    private static let byKey = Dictionary(grouping: TypeModel.shared.invariants, by: \.key)

    static func options(for root: FHIRPathNode, nowMs: Int64?) -> FHIRPathOptions {
        var options = FHIRPathOptions(nowMs: nowMs)
        options.usesLenientTypes = true
        options.stepsMax += stepsPerByte * (root.json?.range.count ?? 0)
        return options
    }

    /// The same for an element.
    ///
    /// - Parameters:
    ///   - isWellFormed: whether it passed `ResourceValidator`, which checks narratives too.
    ///   - visit: gets each element, in document order.
    package static func check(
        _ root: FHIRPathNode, nowMs: Int64?, isWellFormed: Bool = false,
        visit: (FHIRPathNode) -> Void = { _ in }
    ) -> [Issue] {
        let evaluator = Evaluator(options: options(for: root, nowMs: nowMs))
        var issues: [Issue] = []
        var counts: [Issue.Severity: Int] = [:]
        var pending = [root]
        while let node = pending.popLast(), counts[.error, default: 0] < issuesMax {
            visit(node)
            let children = node.children
            for invariant in node.type.invariants + (node.element?.invariants ?? []) {
                if invariant.key == "ele-1", children.contains(where: { $0.name != "id" }) {
                    continue
                }
                if isWellFormed, invariant.key == "txt-1" || invariant.key == "txt-2" { continue }
                guard let issue = finding(invariant, on: node, evaluator) else { continue }
                if issue.code == .tooCostly { return issues + [issue] }
                counts[issue.severity, default: 0] += 1
                if counts[issue.severity, default: 0] <= issuesMax { issues.append(issue) }
            }
            pending += children.reversed()
        }
        return issues
    }

    private static func finding(
        _ invariant: Invariant, on node: FHIRPathNode, _ evaluator: Evaluator
    ) -> Issue? {
        do {
            if try holds(invariant, on: node, evaluator) { return nil }
            return Issue(
                .invariant, severity: invariant.severity, at: node.location,
                "\(invariant.human) (\(invariant.key))")
        } catch {
            let cause = error as? FHIRPathError
            return Issue(
                cause?.kind == .limit ? .tooCostly : .processing, severity: .error,
                at: node.location,
                "\(invariant.key) could not be checked: \(cause?.message ?? "internal error")")
        }
    }

    private static func holds(
        _ invariant: Invariant, on node: FHIRPathNode, _ evaluator: Evaluator
    ) throws -> Bool {
        switch invariant.key {
        // Most elements are primitives with a value.
        case "ele-1" where node.type.kind == .primitive && node.json != nil: return true
        // A contained resource's narrative belongs in its container.
        case "dom-6" where node.isContained: return true
        case "dom-3": return referencesAllContained(node)
        // Both have the expression `htmlChecks()`, which would report one fault twice.
        case "txt-1", "txt-2":
            guard let problem = node.json?.string.flatMap(Evaluator.narrativeProblem) else {
                return true
            }
            return problem.contains("txt-2") != (invariant.key == "txt-2")
        default:
            guard let syntax = compiled[invariant.expression] else {
                throw FHIRPathError.evaluation("its expression is not valid")
            }
            return try evaluator.boolean(evaluator.run(syntax, on: node)) != false
        }
    }

    /// dom-3 in one pass; its expression walks the resource four times for each contained one.
    /// Links and images in narrative count as references, as they do for HL7's validator.
    private static func referencesAllContained(_ resource: FHIRPathNode) -> Bool {
        let contained = resource.children("contained")
        guard !contained.isEmpty else { return true }
        let referenced = fragments(below: resource)
        return contained.allSatisfy { inner in
            guard let id = inner.json?["id"]?.string else { return true }
            return referenced.contains("#" + id) || fragments(below: inner).contains("#")
        }
    }

    /// The local references, such as `#a`, in the descendants of a node.
    private static func fragments(below root: FHIRPathNode) -> Set<String> {
        var found: Set<String> = []
        var pending = [root]
        while let node = pending.popLast() {
            pending += node.children
            guard let json = node.json,
                node.type.isSubtype(of: "uri") || node.type.name == "xhtml"
                    || node.property?.key == "reference"
            else { continue }
            for text in json.utf8.split(whereSeparator: "\"'".utf8.contains)
            where text.first == UInt8(ascii: "#") {
                found.insert(String(utf8: text))
            }
        }
        return found
    }
}
