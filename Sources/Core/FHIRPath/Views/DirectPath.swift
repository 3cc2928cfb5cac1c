import FHIR

/// A path of elements, `ofType()`, `extension(url)` and `where(element = 'text')` whose types are
/// resolved beforehand. It walks the JSON without allocating a node or collection per step, a
/// view's main cost. Unusual data falls back to the evaluator.
final class DirectPath: Sendable {
    fileprivate final class Step: Sendable {
        /// The members that it may lead to: several for a choice.
        let targets: [(key: String, extrasKey: String?, type: FHIRType)]
        /// Elements of the target, with the text that each must have.
        let conditions: [(key: String, text: String)]

        init(
            _ targets: [(key: String, extrasKey: String?, type: FHIRType)],
            conditions: [(key: String, text: String)] = []
        ) {
            self.targets = targets
            self.conditions = conditions
        }
    }

    fileprivate let input: FHIRType
    fileprivate let steps: [Step]

    private init(_ input: FHIRType, _ steps: [Step]) {
        self.input = input
        self.steps = steps
    }

    /// Nil for an expression of another form.
    convenience init?(_ syntax: Syntax?, from input: FHIRType) {
        guard let syntax else {
            self.init(input, [])
            return
        }
        let steps: [Step]?
        switch syntax.form {
        case .this: steps = []
        case .typeFilter(let name): steps = input.isSubtype(of: name) ? [] : nil
        case .member(let source, let name): steps = DirectPath(source, from: input)?.member(name)
        case .typeOperation(let source, .ofType, let type):
            steps = DirectPath(source, from: input)?.of(type)
        case .call(let source, .model(.extension), let arguments):
            steps = DirectPath(source, from: input)?.member("extension").flatMap {
                DirectPath(input, $0).filtered("url", equalTo: arguments[0])
            }
        case .call(let source, .iteration(.where), let arguments):
            guard case .binary(.equal, let left, let right) = arguments[0].form,
                case .member(nil, let name) = left.form
            else { return nil }
            steps = DirectPath(source, from: input)?.filtered(name, equalTo: right)
        default: steps = nil
        }
        guard let steps else { return nil }
        self.init(input, steps)
    }

    var isEmpty: Bool { steps.isEmpty }

    /// Nil where there are several.
    var resultType: FHIRType? {
        guard let targets = steps.last?.targets else { return input }
        return targets.count == 1 ? targets[0].type : nil
    }

    private func member(_ name: String) -> [Step]? {
        guard let type = resultType, type.kind != .primitive,
            let properties = type.elements[name]?.properties ?? type.properties[name].map({ [$0] }),
            // The type of a contained resource is known from the data only.
            !properties.contains(where: { $0.type.kind == .resource })
        else { return nil }
        let targets = properties.map {
            (key: $0.key, extrasKey: $0.type.kind == .primitive ? $0.extrasKey : nil, type: $0.type)
        }
        return steps + [Step(targets)]
    }

    private func of(_ specifier: TypeSpecifier) -> [Step]? {
        guard let last = steps.last, let wanted = specifier.fhir else { return nil }
        let targets = last.targets.filter {
            wanted.kind == .primitive ? $0.type === wanted : $0.type.isSubtype(of: wanted.name)
        }
        return steps.dropLast() + [Step(targets, conditions: last.conditions)]
    }

    private func filtered(_ name: String, equalTo literal: Syntax) -> [Step]? {
        guard let last = steps.last, let type = resultType, type.kind != .primitive,
            type.properties[name]?.type.systemType == .string,
            case .literal(let values) = literal.form, case .string(let text) = values.first
        else { return nil }
        return steps.dropLast() + [Step(last.targets, conditions: last.conditions + [(name, text)])]
    }

    /// Adds the items below `container`, from one step on. False if the data is unusual.
    fileprivate func collect(
        from container: JSONView, step number: Int, below start: FHIRPathNode,
        into items: inout [FHIRPathValue], visited: inout Int
    ) -> Bool {
        let step = steps[number]
        var isFound = false
        for target in step.targets {
            if let key = target.extrasKey, container[key] != nil { return false }
            guard let member = container[target.key] else { continue }
            // Two variants of one choice need document order, so fall back.
            if isFound { return false }
            isFound = true
            values: for value in member.elementsOrSelf where value.kind != .null {
                visited += 1
                for (key, text) in step.conditions {
                    guard let found = value[key] else { continue values }
                    guard found.kind == .string else { return false }
                    guard found.utf8.elementsEqual(text.utf8) else { continue values }
                }
                if number + 1 == steps.count {
                    items.append(.node(FHIRPathNode(value, type: target.type, below: start)))
                } else if !collect(
                    from: value, step: number + 1, below: start, into: &items, visited: &visited)
                {
                    return false
                }
            }
        }
        return true
    }
}

extension Evaluator {
    /// Follows a direct path; nil if the caller must evaluate the original expression.
    func follow(_ path: DirectPath, from item: FHIRPathValue) throws -> Items? {
        guard case .node(let node) = item, node.type === path.input, let json = node.json else {
            return nil
        }
        var items = Items()
        var visited = 1
        let isUsual = path.collect(
            from: json, step: 0, below: node, into: &items, visited: &visited)
        try charge(visited)
        return isUsual ? items : nil
    }
}
