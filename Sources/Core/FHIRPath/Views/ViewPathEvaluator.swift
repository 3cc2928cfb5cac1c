import FHIR

/// Evaluates the paths of a ViewDefinition on one resource, within one budget of steps.
package struct ViewPathEvaluator {
    private let evaluator: Evaluator
    private let resource: FHIRPathNode

    /// `options.stepsMax` bounds all evaluations together.
    package init(resource: FHIRPathNode, keys: ViewKeys, options: FHIRPathOptions) {
        self.resource = resource
        evaluator = Evaluator(options: options)
        evaluator.view.keys = keys
    }

    /// The result for the resource, or for an item that another path returned.
    package func evaluate(
        _ path: ViewPath, on focus: FHIRPathValue, rowIndex: Int
    ) throws -> [FHIRPathValue] {
        if case .direct(let direct, _) = path.syntax.form,
            let items = try evaluator.follow(direct, from: focus)
        {
            return items
        }
        evaluator.view.rowIndex = rowIndex
        return try evaluator.evaluate(
            path.syntax, in: Evaluator.Scope(context: focus.node ?? resource, this: [focus]))
    }
}

extension Evaluator {
    /// `argument` is nil where none is written.
    func apply(_ function: Function.View, to input: Items, argument: Items?) throws -> Items {
        switch function {
        case .getResourceKey:
            return input.compactMap { item in
                guard let node = item.node, node.type.kind == .resource else { return nil }
                let key = node.json?["id"]?.string ?? (node.parent == nil ? view.keys.own : nil)
                return key.map { .string($0) }
            }
        case .getReferenceKey:
            let type = argument?.first?.text
            return try input.compactMap { item in
                guard let text = item.node?.json?["reference"]?.string else { return nil }
                try charge(bytes: text.utf8.count)
                guard let target = view.keys.target(of: text), type == nil || type == target.type
                else { return nil }
                return .string(target.key)
            }
        case .join:
            // FHIRPath gives the empty collection; the SQL on FHIR test suite expects ''.
            guard !input.isEmpty else { return [.string("")] }
            return try apply(Function.List.join, to: input, argument: argument ?? [])
        case .lowBoundary, .highBoundary:
            let isHigh = function == .highBoundary
            let isPeriod = try single(input)?.node?.type.name == "Period"
            let value = try apply(
                isHigh ? Function.Math.highBoundary : .lowBoundary,
                to: isPeriod ? member(isHigh ? "end" : "start", of: input) : input,
                argument: argument)
            if argument == nil, case .decimal(let number) = value {
                return [.decimal(number.trimmed)]
            }
            return value.collection
        }
    }
}
