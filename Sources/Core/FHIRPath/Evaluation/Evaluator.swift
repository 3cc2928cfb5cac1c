/// Evaluates syntax trees, within one budget of steps.
final class Evaluator {
    typealias Items = [FHIRPathValue]

    /// What names refer to at one place of an expression.
    struct Scope {
        let context: FHIRPathNode
        var this: Items
        var index: Int?
        var total: Items = []
    }

    /// The bytes of text that count as one step.
    static let stepBytes = 16

    let options: FHIRPathOptions
    var patterns: [String: Regex<AnyRegexOutput>] = [:]
    /// Context for ViewDefinition paths; `rowIndex` is nil for other expressions.
    var view: (keys: ViewKeys, rowIndex: Int?) = (ViewKeys(), nil)
    private var steps = 0
    weak var checker: (any ConformanceChecker)?
    /// Whether regular expressions must pass `PatternCost`.
    var boundsPatterns = false
    /// What `%resource` and `%rootResource` start from, if not the context.
    var owner: FHIRPathNode?
    /// The resources of the Bundle that was searched last, by `fullUrl` and by `Type/id`.
    var bundleIndex: (bundle: FHIRPathNode, resources: [String: [FHIRPathNode]])?

    init(options: FHIRPathOptions) { self.options = options }

    func run(_ syntax: Syntax, on node: FHIRPathNode) throws -> Items {
        try evaluate(syntax, in: Scope(context: node, this: [.node(node)]))
    }

    func charge(_ count: Int) throws {
        steps += count
        guard steps <= options.stepsMax else {
            throw FHIRPathError(
                kind: .limit, message: "the evaluation takes more than \(options.stepsMax) steps")
        }
    }

    func charge(bytes: Int) throws { try charge(bytes / Self.stepBytes) }

    /// Nil stands for `$this`.
    func evaluate(_ syntax: Syntax?, in scope: Scope) throws -> Items {
        guard let syntax else { return scope.this }
        do {
            let result = try result(of: syntax.form, in: scope)
            try charge(1 + result.count)
            return result
        } catch var error as FHIRPathError where error.position == nil {
            error.position = syntax.position
            throw error
        }
    }

    private func result(of form: Syntax.Form, in scope: Scope) throws -> Items {
        switch form {
        case .literal(let values): return values
        case .this: return scope.this
        case .index: return scope.index.map { [.integer($0)] } ?? []
        case .total: return scope.total
        case .constant(let name): return try constant(name, context: scope.context)
        case .typeFilter(let name):
            return scope.this.filter { $0.node?.type.isSubtype(of: name) == true }
        case .member(let input, let name): return try member(name, of: evaluate(input, in: scope))
        case .call(let input, let function, let arguments):
            return try call(function, on: evaluate(input, in: scope), arguments, in: scope)
        case .indexer(let input, let index):
            let items = try evaluate(input, in: scope)
            guard let index = try integer(evaluate(index, in: scope)), items.indices.contains(index)
            else { return [] }
            return [items[index]]
        case .unary(let isNegation, let input):
            return try signed(operand(evaluate(input, in: scope)), isNegation: isNegation)
                .collection
        case .binary(let infix, let left, let right):
            return try binary(infix, left, right, in: scope).collection
        case .union(let branches):
            return try distinct(branches.flatMap { try evaluate($0, in: scope) })
        case .typeOperation(let input, let operation, let type):
            return try apply(operation, type, to: input, in: scope)
        case .direct(let path, let original):
            return try single(scope.this).flatMap { try follow(path, from: $0) }
                ?? evaluate(original, in: scope)
        }
    }

    private func call(
        _ function: Function, on input: Items, _ arguments: [Syntax], in scope: Scope
    ) throws -> Items {
        func values() throws -> [Items] { try arguments.map { try evaluate($0, in: scope) } }
        switch function {
        case .iteration(let name): return try iterate(name, over: input, arguments, in: scope)
        case .list(let name): return try apply(name, to: input, argument: values().first ?? [])
        case .text(let name): return try apply(name, to: input, arguments: values())
        case .math(let name): return try apply(name, to: input, argument: values().first).collection
        case .model(let name): return try apply(name, to: input, argument: values().first ?? [])
        case .view(let name): return try apply(name, to: input, argument: values().first)
        case .conversion(let type):
            return try convert(operand(input), to: type, unit: values().first).collection
        case .conversionTest(let type):
            guard let value = try operand(input) else { return [] }
            return [.boolean(try convert(value, to: type, unit: values().first) != nil)]
        }
    }

    private func convert(
        _ value: FHIRPathValue?, to type: SystemType, unit: Items?
    ) throws -> FHIRPathValue? {
        let result = value?.converted(to: type)
        guard let unit = try unit.flatMap(string), let source = result?.measure else {
            return result
        }
        try charge(Self.quantitySteps)
        let target = FHIRPathQuantity(value: source.value, unit: unit)
        return .checked(quantity: source.value(inUnitOf: target).map(target.with))
    }

    func member(_ name: String, of input: Items) throws -> Items {
        var result: Items = []
        for item in input {
            switch (item, name) {
            case (.node(let node), _):
                node.visitChildren(name) { result.append(.node($0)) }
                // Checked as it grows: the input may hold one large element many times.
                if result.count > options.stepsMax { try charge(result.count) }
            case (.typeInfo(let text, _, _), "namespace"), (.typeInfo(_, let text, _), "name"),
                (.typeInfo(_, _, let text), "baseType"):
                result.append(.string(text))
            default: break
            }
        }
        return result
    }

    private func apply(
        _ operation: TypeOperator, _ type: TypeSpecifier, to input: Syntax?, in scope: Scope
    ) throws -> Items {
        let isLenient = options.usesLenientTypes
        if operation == .is, case .call(let source, .model(.resolve), _) = input?.form {
            guard let reference = try single(evaluate(source, in: scope)),
                let target = try targetType(of: reference)
            else { return [] }
            return [.boolean(type.isAny || type.fhir.map { target.isSubtype(of: $0.name) } == true)]
        }
        let items = try evaluate(input, in: scope)
        if operation == .is {
            return try single(items).map {
                [.boolean(type.matches($0, isCast: false, isLenient: isLenient))]
            } ?? []
        }
        if operation == .as, !isLenient { _ = try single(items) }
        return items.filter { type.matches($0, isCast: true, isLenient: isLenient) }
    }

    private func constant(_ name: String, context: FHIRPathNode) throws -> Items {
        if let index = view.rowIndex, name == "rowIndex" { return [.integer(index)] }
        switch name {
        case "context": return [.node(context)]
        case "resource": return [.node((owner ?? context).resource)]
        case "rootResource": return [.node((owner ?? context).rootResource)]
        case "ucum": return [.string(UCUM.system)]
        case "sct": return [.string("http://snomed.info/sct")]
        case "loinc": return [.string("http://loinc.org")]
        case _ where name.hasPrefix("vs-"):
            return [.string("http://hl7.org/fhir/ValueSet/" + name.dropFirst(3))]
        case _ where name.hasPrefix("ext-"):
            return [.string(Self.profilePrefix + name.dropFirst(4))]
        default:
            guard let value = options.variables[name] else {
                throw FHIRPathError.evaluation("unknown constant %\(name)")
            }
            return value
        }
    }

    // MARK: Singletons

    func single(_ items: Items) throws -> FHIRPathValue? {
        guard items.count <= 1 else {
            throw FHIRPathError.evaluation("expected a single item, but found several")
        }
        return items.first
    }

    /// The System value of an item, charging steps for its length.
    func operand(of item: FHIRPathValue) throws -> FHIRPathValue? {
        let value = item.operand
        if case .string(let text) = value { try charge(bytes: text.utf8.count) }
        return value
    }

    func operand(_ items: Items) throws -> FHIRPathValue? {
        try single(items).flatMap(operand(of:))
    }

    /// A single item of another type counts as true.
    func boolean(_ items: Items) throws -> Bool? {
        guard let value = try operand(items) else { return nil }
        if case .boolean(let result) = value { return result }
        return true
    }

    func string(_ items: Items) throws -> String? {
        guard let value = try operand(items) else { return nil }
        guard case .string(let text) = value else { throw mismatch(value, expected: "a String") }
        return text
    }

    func integer(_ items: Items) throws -> Int? {
        guard let value = try operand(items) else { return nil }
        guard case .integer(let number) = value else {
            throw mismatch(value, expected: "an Integer")
        }
        return number
    }

    func mismatch(_ value: FHIRPathValue, expected: String) -> FHIRPathError {
        .evaluation("expected \(expected), but found \(value.typeName)")
    }
}
