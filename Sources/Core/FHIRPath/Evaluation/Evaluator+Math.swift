/// Functions on one number, quantity or date. Nil is the empty collection.
extension Evaluator {
    /// The cost of a series expansion, in steps.
    private static let seriesSteps = 1000
    /// The decimal places of a boundary unless others are asked for.
    private static let boundaryPlaces = 8

    /// `argument` is nil where none is written.
    func apply(_ function: Function.Math, to input: Items, argument: Items?) throws
        -> FHIRPathValue?
    {
        guard let value = try operand(input), argument?.isEmpty != true else { return nil }
        let isHigh = function == .highBoundary
        if case .temporal(let temporal) = value {
            if function == .precision { return .integer(temporal.precision) }
            if isHigh || function == .lowBoundary {
                return temporal.boundary(isHigh: isHigh, digits: try argument.flatMap(integer))
                    .map { .temporal($0) }
            }
        }
        guard let quantity = value.measure else { throw mismatch(value, expected: "a number") }
        let number = quantity.value
        /// A Quantity keeps its unit.
        func result(_ number: ExactDecimal?, isWhole: Bool = false) -> FHIRPathValue? {
            if value.systemType == .quantity {
                return .checked(quantity: number.map(quantity.with))
            }
            return isWhole ? .checked(number?.integer) : .checked(decimal: number)
        }
        let whole = number.rescaled(to: 0, rounding: false)
        switch function {
        case .abs: return result(number.magnitude, isWhole: value.systemType == .integer)
        case .truncate: return result(whole, isWhole: true)
        case .ceiling:
            return result(whole < number ? whole + ExactDecimal(1) : whole, isWhole: true)
        case .floor: return result(whole > number ? whole - ExactDecimal(1) : whole, isWhole: true)
        case .round:
            let places = try argument.flatMap(integer) ?? 0
            guard places >= 0 else {
                throw FHIRPathError.evaluation("expected a precision of 0 or more")
            }
            return result(number.rescaled(to: places))
        case .precision: return .integer(max(0, number.scale))
        case .lowBoundary, .highBoundary:
            let places = try argument.flatMap(integer) ?? Self.boundaryPlaces
            return result(number.boundary(isHigh: isHigh, places: places))
        case .comparable:
            guard let other = try operand(argument ?? []) else { return nil }
            guard let measure = other.measure else { throw mismatch(other, expected: "a Quantity") }
            return .boolean(try order(value, .quantity(measure)) != nil)
        case .exp, .ln, .log, .power, .sqrt:
            return try series(function, value, operand(argument ?? []) ?? value)
        }
    }

    private func series(
        _ function: Function.Math, _ value: FHIRPathValue, _ argument: FHIRPathValue
    ) throws -> FHIRPathValue? {
        guard let number = value.number else { throw mismatch(value, expected: "a number") }
        guard let other = argument.number else { throw mismatch(argument, expected: "a number") }
        try charge(Self.seriesSteps)
        let result: ExactDecimal?
        switch function {
        case .exp: result = number.exp
        case .ln: result = number.ln
        case .log: result = other.ln.flatMap { number.ln?.divided(by: $0) }
        case .sqrt: result = number.squareRoot
        default:
            let isWhole =
                value.systemType == .integer && argument.systemType == .integer && !other.isNegative
            let power = number.power(other)
            return isWhole ? .checked(power?.integer) : .checked(decimal: power)
        }
        return .checked(decimal: result?.rounded(digits: ExactDecimal.seriesDigits).trimmed)
    }
}
