/// The infix and prefix operators. Nil is the empty collection.
extension Evaluator {
    /// The cost of parsing and converting units, in steps.
    static let quantitySteps = 20

    func binary(
        _ infix: Operator, _ leftSyntax: Syntax, _ rightSyntax: Syntax, in scope: Scope
    ) throws -> FHIRPathValue? {
        let left = try evaluate(leftSyntax, in: scope)
        func right() throws -> Items { try evaluate(rightSyntax, in: scope) }
        let result: Bool?
        switch infix {
        case .and, .or, .xor, .implies:
            result = try logic(infix, boolean(left)) { try boolean(right()) }
        case .equal, .notEqual:
            result = try equal(left, right()).map { $0 == (infix == .equal) }
        case .equivalent, .notEquivalent:
            result = try equivalent(left, right()) == (infix == .equivalent)
        case .in: result = try isMember(left, of: right())
        case .contains: result = try isMember(right(), of: left)
        case .concatenate: return .string(try (string(left) ?? "") + (string(right()) ?? ""))
        default:
            let other = try operand(right())
            guard let one = try operand(left), let other else { return nil }
            if infix.isArithmetic { return try arithmetic(infix, one, other) }
            result = try order(one, other).map { order in
                order == 0
                    ? infix == .lessOrEqual || infix == .greaterOrEqual
                    : (order < 0) == (infix == .less || infix == .lessOrEqual)
            }
        }
        return result.map { .boolean($0) }
    }

    /// Three-valued logic. The right side is evaluated only if it matters.
    private func logic(_ infix: Operator, _ left: Bool?, right: () throws -> Bool?) throws -> Bool?
    {
        if infix == .xor {
            guard let left, let right = try right() else { return nil }
            return left != right
        }
        let left = infix == .implies ? left.map { !$0 } : left
        let decisive = infix != .and
        if left == decisive { return decisive }
        let right = try right()
        if right == decisive { return decisive }
        return left == nil ? nil : right
    }

    private func isMember(_ item: Items, of items: Items) throws -> Bool? {
        guard let item = try single(item) else { return nil }
        let wanted = try key(item)
        return try items.contains { try key($0) == wanted }
    }

    func signed(_ value: FHIRPathValue?, isNegation: Bool) throws -> FHIRPathValue? {
        guard let value else { return nil }
        switch value {
        case .integer(let number): return .checked(isNegation ? -number : number)
        case .decimal(let number): return isNegation ? .decimal(number.negated) : value
        case .quantity(let quantity):
            return isNegation ? .quantity(quantity.with(quantity.value.negated)) : value
        default: throw mismatch(value, expected: "a number after the sign")
        }
    }

    private func arithmetic(
        _ infix: Operator, _ left: FHIRPathValue, _ right: FHIRPathValue
    ) throws -> FHIRPathValue? {
        if let one = left.number, let other = right.number {
            let result = arithmetic(infix, one, other)
            let areIntegers = left.systemType == .integer && right.systemType == .integer
            return infix == .div || (areIntegers && infix != .divide)
                ? .checked(result?.integer) : .checked(decimal: result)
        }
        let isSum = infix == .plus || infix == .minus
        switch (left, right) {
        case (.string(let one), .string(let other)) where infix == .plus:
            return .string(one + other)
        case (.temporal(let start), .quantity(let duration)) where isSum:
            let signed = infix == .minus ? duration.with(duration.value.negated) : duration
            try charge(Self.quantitySteps)
            return try start.adding(signed).map { .temporal($0) }
        default:
            guard let one = left.measure, let other = right.measure, infix != .div, infix != .mod
            else {
                throw FHIRPathError.evaluation(
                    "\(infix.rawValue) is not defined for \(left.typeName) and \(right.typeName)")
            }
            try charge(Self.quantitySteps)
            return .checked(
                quantity: isSum
                    ? one.adding(other, negated: infix == .minus)
                    : one.multiplied(by: other, inverted: infix == .divide))
        }
    }

    private func arithmetic(
        _ infix: Operator, _ left: ExactDecimal, _ right: ExactDecimal
    ) -> ExactDecimal? {
        switch infix {
        case .plus: return left + right
        case .minus: return left - right
        case .times: return left * right
        case .divide:
            return left.divided(by: right)?.rounded(digits: ExactDecimal.resultDigits).trimmed
        default:
            // The remainder of a quotient with more digits than are kept would be wrong.
            guard let whole = left.divided(by: right)?.rescaled(to: 0, rounding: false),
                whole.digitCount + right.digitCount <= ExactDecimal.digitsMax
            else { return nil }
            return infix == .div ? whole : left - whole * right
        }
    }
}
