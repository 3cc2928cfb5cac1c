/// A precedence-climbing parser for the grammar of FHIRPath N1.
struct Parser {
    private var lexer: Lexer
    private var token = Lexer.Token.end
    private var nesting = 0
    /// Nil unless the expression is a path of a ViewDefinition.
    private let dialect: ViewDialect?

    private init(_ text: String, _ dialect: ViewDialect?) {
        lexer = Lexer(text)
        self.dialect = dialect
    }

    static func parse(_ text: String) throws(FHIRPathError) -> Syntax {
        try parse(text, dialect: nil)
    }

    static func parse(_ text: String, dialect: ViewDialect?) throws(FHIRPathError) -> Syntax {
        guard text.utf8.count <= FHIRPathLimits.sizeBytesMax else {
            throw FHIRPathError(
                kind: .limit,
                message: "the expression is longer than \(FHIRPathLimits.sizeBytesMax) bytes")
        }
        var parser = Parser(text, dialect)
        try parser.advance()
        let syntax = try parser.expression()
        guard case .end = parser.token else { throw parser.expected("an operator") }
        return syntax
    }

    private mutating func expression(above precedence: Int = 0) throws(FHIRPathError) -> Syntax {
        nesting += 1
        defer { nesting -= 1 }
        guard nesting <= FHIRPathLimits.depthMax else { throw Syntax.tooDeep(at: lexer.position) }
        var left = try signed()
        while let infix, infix.precedence > precedence {
            let position = lexer.position
            try advance()
            let form: Syntax.Form
            if infix == .is || infix == .as {
                form = .typeOperation(left, infix == .is ? .is : .as, try typeSpecifier())
            } else if infix == .union {
                var branches = [left]
                repeat {
                    branches.append(try expression(above: infix.precedence))
                } while try skip("|")
                form = .union(branches)
            } else {
                form = .binary(infix, left, try expression(above: infix.precedence))
            }
            left = try Syntax(form, at: position)
        }
        return left
    }

    private var infix: Operator? {
        switch token {
        case .word(let text), .symbol(let text): Operator(rawValue: text)
        default: nil
        }
    }

    private mutating func signed() throws(FHIRPathError) -> Syntax {
        let position = lexer.position
        guard let sign = infix, sign == .plus || sign == .minus else { return try path() }
        try advance()
        let operand = try expression(above: Operator.times.precedence)
        return try Syntax(.unary(isNegation: sign == .minus, operand), at: position)
    }

    private mutating func path() throws(FHIRPathError) -> Syntax {
        var result = try term()
        while true {
            let position = lexer.position
            if try skip(".") {
                result = try invocation(on: result)
            } else if try skip("[") {
                result = try Syntax(.indexer(result, try expression()), at: position)
                try expect("]")
            } else {
                return result
            }
        }
    }

    private mutating func term() throws(FHIRPathError) -> Syntax {
        let position = lexer.position
        let form: Syntax.Form
        switch token {
        case .symbol("("):
            try advance()
            let inner = try expression()
            try expect(")")
            return inner
        case .symbol("{"):
            try advance()
            try expect("}")
            form = .literal([])
        case .symbol("%"):
            try advance()
            if case .literal(.string(let name)) = token { token = .delimited(name) }
            let name = try identifier("the name of a constant")
            form = try dialect?.constant(name, at: position) ?? .constant(name)
        case .symbol("$"):
            try advance()
            let variables: [String: Syntax.Form] = [
                "this": .this, "index": .index, "total": .total,
            ]
            guard let variable = variables[try identifier("this, index or total")] else {
                throw .syntax("unknown variable; expected $this, $index or $total", at: position)
            }
            form = variable
        case .word(let word) where word == "true" || word == "false":
            try advance()
            form = .literal([.boolean(word == "true")])
        case .literal(let value):
            try advance()
            form = .literal([try withUnit(value)])
        default: return try invocation(on: nil)
        }
        return try Syntax(form, at: position)
    }

    private mutating func withUnit(_ value: FHIRPathValue) throws(FHIRPathError) -> FHIRPathValue {
        guard let number = value.number else { return value }
        let unit: String
        switch token {
        case .literal(.string(let code)): unit = code
        case .word(let keyword) where CalendarUnit(keyword: keyword) != nil: unit = keyword
        default: return value
        }
        try advance()
        return .quantity(FHIRPathQuantity(value: number, unit: unit))
    }

    private mutating func invocation(on input: Syntax?) throws(FHIRPathError) -> Syntax {
        let position = lexer.position
        let name = try identifier(input == nil ? "an expression" : "an element or a function")
        guard try skip("(") else {
            let isType = input == nil && name.first?.isUppercase == true
            return try Syntax(isType ? .typeFilter(name) : .member(input, name), at: position)
        }
        if let operation = TypeOperator(rawValue: name) {
            let type = try typeSpecifier()
            try expect(")")
            return try Syntax(.typeOperation(input, operation, type), at: position)
        }
        let own = dialect == nil ? nil : Function.View(rawValue: name)
        guard let function = own.map(Function.view) ?? Function(name) else {
            throw .semantic("unknown function \(name)()", at: position)
        }
        var arguments: [Syntax] = []
        if try !skip(")") {
            repeat { arguments.append(try expression()) } while try skip(",")
            try expect(")")
        }
        let allowed = function.argumentCount
        guard allowed.contains(arguments.count) else {
            let range =
                "\(allowed.lowerBound)" + (allowed.count > 1 ? " to \(allowed.upperBound)" : "")
            throw .semantic(
                "wrong number of arguments for \(name)(); expected \(range)", at: position)
        }
        if own == .getReferenceKey { arguments = try arguments.map(ViewDialect.resourceType) }
        return try Syntax(.call(input, function, arguments), at: position)
    }

    private mutating func typeSpecifier() throws(FHIRPathError) -> TypeSpecifier {
        let position = lexer.position
        var namespace: String?
        var name = try identifier("a type")
        if try skip(".") {
            namespace = name
            name = try identifier("a type")
        }
        guard let type = TypeSpecifier(namespace: namespace, name: name) else {
            throw .semantic("unknown type \(name); expected a FHIR or System type", at: position)
        }
        return type
    }

    // MARK: Tokens

    private mutating func identifier(_ what: String) throws(FHIRPathError) -> String {
        switch token {
        case .word(let name), .delimited(let name):
            try advance()
            return name
        default: throw expected(what)
        }
    }

    private mutating func advance() throws(FHIRPathError) { token = try lexer.next() }

    private mutating func skip(_ symbol: String) throws(FHIRPathError) -> Bool {
        guard case .symbol(symbol) = token else { return false }
        try advance()
        return true
    }

    private mutating func expect(_ symbol: String) throws(FHIRPathError) {
        guard try skip(symbol) else { throw expected(symbol) }
    }

    private func expected(_ what: String) -> FHIRPathError {
        .syntax("expected \(what)", at: lexer.position)
    }
}
