/// A compiled path of a ViewDefinition, for `ViewPathEvaluator`.
package struct ViewPath: Sendable {
    let syntax: Syntax
    /// The type of its items, if it follows plainly from `inputType`.
    package let resultType: String?

    /// - Parameter inputType: the expected input type, such as `Patient`. It is only an
    ///   optimisation and changes no result.
    package init(_ text: String, dialect: ViewDialect, inputType: String?) throws(FHIRPathError) {
        let parsed = try Parser.parse(text, dialect: dialect)
        guard let input = inputType.flatMap({ TypeModel.shared[$0] }) else {
            syntax = parsed
            resultType = nil
            return
        }
        syntax = try Self.shortened(parsed, input)
        resultType = DirectPath(parsed, from: input)?.resultType?.name
    }

    /// Replaces each longest path that starts at the input with a `DirectPath`. Arguments are
    /// unchanged, since they may have another input.
    private static func shortened(_ syntax: Syntax, _ input: FHIRType) throws(FHIRPathError)
        -> Syntax
    {
        if let direct = DirectPath(syntax, from: input), !direct.isEmpty {
            return try Syntax(.direct(direct, syntax), at: syntax.position)
        }
        let form: Syntax.Form
        switch syntax.form {
        case .member(let source?, let name): form = .member(try shortened(source, input), name)
        case .call(let source?, let function, let arguments):
            form = .call(try shortened(source, input), function, arguments)
        case .typeOperation(let source?, let operation, let type):
            form = .typeOperation(try shortened(source, input), operation, type)
        case .indexer(let source, let index): form = .indexer(try shortened(source, input), index)
        case .binary(let infix, let left, let right):
            form = .binary(infix, try shortened(left, input), try shortened(right, input))
        default: return syntax
        }
        return try Syntax(form, at: syntax.position)
    }
}
