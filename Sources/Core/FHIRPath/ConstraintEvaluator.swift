package import FHIR

/// What only a profile validator can answer during an evaluation.
package protocol ConformanceChecker: AnyObject {
    /// `conformsTo()`. Throws if it cannot be decided.
    func conforms(_ node: FHIRPathNode, to profile: String) throws -> Bool
    /// `memberOf()`. Throws if it cannot be decided.
    func isMember(_ value: FHIRPathValue, of valueSet: String) throws -> Bool
}

/// Evaluates the constraints of profiles on one resource, within one budget of steps.
package struct ConstraintEvaluator {
    private let evaluator: Evaluator

    /// A reference that leads outside `root` fails the evaluation that resolves it.
    package init(_ root: FHIRPathNode, nowMs: Int64, checker: any ConformanceChecker) {
        var options = Invariants.options(for: root, nowMs: nowMs)
        options.resolve = { _ in
            throw FHIRPathError.evaluation("it follows a reference to a resource outside this one")
        }
        evaluator = Evaluator(options: options)
        evaluator.checker = checker
    }

    /// `nil` for an empty result.
    ///
    /// - Parameters:
    ///   - isTrusted: if not, patterns that may backtrack for long are refused.
    ///   - asElement: for a rule on the element that holds a resource, such as `contained`. Then
    ///     `%resource` is the outer one.
    package func holds(
        _ expression: FHIRPathExpression, on node: FHIRPathNode, isTrusted: Bool,
        asElement: Bool = false
    ) throws -> Bool? {
        try evaluator.boolean(
            values(expression, on: node, isTrusted: isTrusted, asElement: asElement))
    }

    /// The whole result.
    package func values(
        _ expression: FHIRPathExpression, on node: FHIRPathNode, isTrusted: Bool,
        asElement: Bool = false
    ) throws -> [FHIRPathValue] {
        let outer = (evaluator.boundsPatterns, evaluator.owner)
        defer { (evaluator.boundsPatterns, evaluator.owner) = outer }
        evaluator.boundsPatterns = !isTrusted
        evaluator.owner = asElement ? node.parent : nil
        return try evaluator.run(expression.syntax, on: node)
    }

    /// The contained resource or Bundle entry that a Reference names.
    package func target(of reference: FHIRPathNode) -> FHIRPathNode? {
        try? evaluator.resolve(.node(reference))
    }

    /// Negative if the element is below a bound; `nil` if the two cannot be compared.
    package func order(_ node: FHIRPathNode, _ bound: JSONView) -> Int? {
        guard let left = node.systemValue,
            let right = FHIRPathNode(bound, type: node.type, below: node).systemValue
        else { return nil }
        return try? evaluator.order(left, right)
    }
}

extension FHIRPathNode {
    /// Whether R4 has a type of this name.
    package static func isType(_ name: String) -> Bool { TypeModel.shared[name] != nil }

    /// The element's name, without the type of a choice.
    package var name: String { property?.elementName ?? type.name }
    /// Its name in JSON, such as `valueQuantity`.
    package var jsonName: String { property?.key ?? type.name }
    /// Whether it is a resource.
    package var isResource: Bool { type.kind == .resource }
    /// Whether it has a primitive type.
    package var isPrimitive: Bool { type.kind == .primitive }

    /// Whether it has this type or a specialisation of it.
    package func hasType(_ name: String) -> Bool { type.isSubtype(of: name) }

    /// Whether its type has an element of this name or JSON name.
    package func defines(_ name: String) -> Bool {
        type.elements[name] != nil || type.properties[name] != nil
    }
}
