/// What is known about a collection before evaluation.
struct StaticType {
    enum Item {
        case fhir(FHIRType)
        case system(SystemType)

        var name: String {
            switch self {
            case .fhir(let type): type.name
            case .system(let type): type.rawValue
            }
        }

        var systemType: SystemType? {
            switch self {
            case .fhir(let type): type.systemType
            case .system(let type): type
            }
        }
    }

    static let unknown = StaticType([])

    /// The types that its items may have; empty where they are not known.
    var items: [Item]
    var isOrdered = true

    init(_ items: [Item]) { self.items = items }
    init(system type: SystemType) { items = [.system(type)] }

    /// Unknown if any of the parts is.
    init(joining parts: [StaticType]) {
        var seen: Set<String> = []
        let all = parts.contains { $0.items.isEmpty } ? [] : parts.flatMap(\.items)
        items = all.filter { seen.insert($0.name).inserted }
        isOrdered = parts.allSatisfy(\.isOrdered)
    }

    var name: String { items.count == 1 ? items[0].name : "any of the input's types" }

    func mayBe(_ types: SystemType...) -> Bool {
        items.isEmpty || items.contains { $0.systemType.map(types.contains) == true }
    }
}

/// The static check. It refuses only what cannot be right for any resource of the context type.
struct TypeChecker {
    let context: StaticType
    /// Whether a choice may be named as in JSON, such as `valueQuantity`.
    var allowsChoiceNames = false

    func type(of syntax: Syntax, this: StaticType) throws(FHIRPathError) -> StaticType {
        func type(_ part: Syntax?) throws(FHIRPathError) -> StaticType {
            guard let part else { return this }
            return try self.type(of: part, this: this)
        }
        switch syntax.form {
        case .literal(let values):
            return values.first?.systemType.map(StaticType.init(system:)) ?? .unknown
        case .this: return this
        case .index: return StaticType(system: .integer)
        case .constant("context"): return context
        case .total, .constant: return .unknown
        case .typeFilter(let name):
            guard let named = TypeModel.shared[name], admits(this, named) else {
                throw .semantic("the input is \(this.name), not \(name)", at: syntax.position)
            }
            let isSupertype = this.items.contains {
                if case .fhir(let type) = $0 { type.isSubtype(of: name) } else { false }
            }
            return isSupertype ? this : StaticType([.fhir(named)])
        case .member(let input, let name):
            return try member(name, of: type(input), at: syntax.position)
        case .call(let input, let function, let arguments):
            return try call(function, on: type(input), arguments, this: this, at: syntax.position)
        case .indexer(let input, let index):
            try require(type(index).mayBe(.integer), "an Integer as the index", at: index.position)
            return try ordered(type(input), at: syntax.position)
        case .unary(_, let operand), .direct(_, let operand): return try type(operand)
        case .binary(let infix, let left, let right):
            return try binary(infix, type(left), type(right), at: syntax.position)
        case .union(let branches):
            // A search parameter has one branch for each of several resource types.
            let applicable = branches.filter { branch in
                branch.rootType.flatMap { TypeModel.shared[$0] }.map { admits(this, $0) } ?? true
            }
            return StaticType(joining: try (applicable.isEmpty ? branches : applicable).map(type))
        case .typeOperation(let input, let operation, let specifier):
            let source = try type(input)
            if operation == .is { return StaticType(system: .boolean) }
            var result = specifier.fhir.map { StaticType([.fhir($0)]) } ?? .unknown
            result.isOrdered = source.isOrdered
            return result
        }
    }

    private func admits(_ input: StaticType, _ named: FHIRType) -> Bool {
        input.items.isEmpty
            || input.items.contains {
                guard case .fhir(let type) = $0 else { return false }
                return type.isSubtype(of: named.name) || named.isSubtype(of: type.name)
            }
    }

    private func member(
        _ name: String, of input: StaticType, at position: Int
    ) throws(FHIRPathError) -> StaticType {
        guard !input.items.isEmpty else { return input }
        var found: [StaticType] = []
        var hint = ""
        for case .fhir(let type) in input.items {
            if let element = type.elements[name] {
                found.append(StaticType(element.properties.map { .fhir($0.type) }))
            } else if type.name == "Resource" || type.name == "DomainResource" {
                found.append(.unknown)
            } else if let property = type.properties[name] {
                if allowsChoiceNames { found.append(StaticType([.fhir(property.type)])) }
                hint = "; write \(property.elementName).ofType(\(property.type.name))"
            }
        }
        guard !found.isEmpty else {
            throw .semantic("\(name) is not an element of \(input.name)\(hint)", at: position)
        }
        var result = StaticType(joining: found)
        result.isOrdered = input.isOrdered
        return result
    }

    private func binary(
        _ infix: Operator, _ left: StaticType, _ right: StaticType, at position: Int
    ) throws(FHIRPathError) -> StaticType {
        guard infix.isArithmetic else { return StaticType(system: .boolean) }
        let areNumbers =
            left.mayBe(.integer, .decimal, .quantity) && right.mayBe(.integer, .decimal, .quantity)
        let areStrings = left.mayBe(.string) && right.mayBe(.string)
        let movesDate = left.mayBe(.date, .dateTime, .time) && right.mayBe(.quantity)
        let isDefined =
            switch infix {
            case .concatenate: areStrings
            case .plus: areNumbers || areStrings || movesDate
            case .minus: areNumbers || movesDate
            default: areNumbers
            }
        guard isDefined else {
            throw .semantic(
                "\(infix.rawValue) is not defined for \(left.name) and \(right.name)", at: position)
        }
        return infix == .concatenate ? StaticType(system: .string) : .unknown
    }

    private func call(
        _ function: Function, on input: StaticType, _ arguments: [Syntax], this: StaticType,
        at position: Int
    ) throws(FHIRPathError) -> StaticType {
        var item = input
        item.isOrdered = true
        var types: [StaticType] = []
        for (number, argument) in arguments.enumerated() {
            let scope: StaticType =
                switch (function, number) {
                case (.iteration(.repeat), _): .unknown
                case (.iteration(.aggregate), 1), (.iteration(.trace), 0): this
                case (.iteration, _): item
                default: this
                }
            types.append(try type(of: argument, this: scope))
        }
        switch function {
        case .iteration(.iif):
            try require(types[0].mayBe(.boolean), "a Boolean criterion", at: position)
        case .text, .list(.join):
            try require(input.mayBe(.string), "a String as the input", at: position)
        case .math(.precision), .math(.lowBoundary), .math(.highBoundary): break
        case .math:
            try require(input.mayBe(.integer, .decimal, .quantity), "a number", at: position)
        case .list(.first), .list(.last), .list(.tail), .list(.skip), .list(.take):
            return try ordered(input, at: position)
        default: break
        }
        return result(of: function, on: input, arguments: types)
    }

    private func result(
        of function: Function, on input: StaticType, arguments: [StaticType]
    ) -> StaticType {
        switch function {
        case .iteration(.where), .iteration(.trace), .list(.distinct), .list(.single),
            .list(.intersect), .list(.exclude):
            return input
        case .iteration(.sort): return StaticType(input.items)
        case .iteration(.select): return arguments[0]
        case .iteration(.iif): return StaticType(joining: Array(arguments.dropFirst()))
        case .list(.union), .list(.combine): return StaticType(joining: [input, arguments[0]])
        case .list(.count), .text(.length), .text(.indexOf), .text(.lastIndexOf):
            return StaticType(system: .integer)
        case .list(.join): return StaticType(system: .string)
        case .iteration(.all), .iteration(.exists), .list, .conversionTest, .text(.startsWith),
            .text(.endsWith), .text(.contains), .text(.matches), .text(.matchesFull),
            .model(.hasValue), .model(.hasExtension), .model(.conformsTo), .model(.htmlChecks),
            .model(.memberOf):
            return StaticType(system: .boolean)
        case .text: return StaticType(system: .string)
        case .conversion(let type): return StaticType(system: type)
        case .model(.extension):
            return TypeModel.shared["Extension"].map { StaticType([.fhir($0)]) } ?? .unknown
        case .model(.children), .model(.descendants):
            var result = StaticType.unknown
            result.isOrdered = false
            return result
        case .iteration, .math, .model, .view: return .unknown
        }
    }

    private func ordered(_ input: StaticType, at position: Int) throws(FHIRPathError) -> StaticType
    {
        try require(
            input.isOrdered, "an ordered input; children() and descendants() have no order",
            at: position)
        return input
    }

    private func require(_ holds: Bool, _ what: String, at position: Int) throws(FHIRPathError) {
        guard holds else { throw .semantic("expected \(what)", at: position) }
    }
}
