/// A unit expression reduced to base units: value × unit = (value + offset) × factor × base units.
struct UCUMUnit: Sendable {
    /// Longest expression, annotations included; it also bounds the nesting.
    static let sizeBytesMax = 256

    var factor = ExactDecimal(1)
    var offset = ExactDecimal(0)
    var exponents: [String: Int] = [:]

    var baseUnits: String {
        let parts = exponents.sorted { $0.key < $1.key }.map {
            $0.value == 1 ? $0.key : "\($0.key)\($0.value)"
        }
        return parts.isEmpty ? "1" : parts.joined(separator: ".")
    }

    /// Multiplies by a power of `other`. Nil for a unit with an offset, which cannot be combined.
    func times(_ other: UCUMUnit, power: Int) -> UCUMUnit? {
        guard offset.isZero, other.offset.isZero, let raised = other.factor.power(power) else {
            return nil
        }
        var result = self
        result.factor = factor * raised
        for (base, exponent) in other.exponents {
            let sum = exponents[base, default: 0] + exponent * power
            result.exponents[base] = sum == 0 ? nil : sum
        }
        return result.factor.isInRange ? result : nil
    }
}

extension UCUMUnit {
    /// Nil if the expression is not valid.
    init?(_ expression: String) {
        guard expression.utf8.count <= Self.sizeBytesMax,
            let unit = UnitTable.shared.parse(expression)
        else { return nil }
        self = unit
    }
}
