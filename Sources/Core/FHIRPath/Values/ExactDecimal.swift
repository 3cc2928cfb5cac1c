package import FHIR

/// A decimal number of up to 37 significant digits that keeps its trailing zeros.
///
/// Sums and products are exact while they fit. `==` compares values: 1.0 equals 1.00.
package struct ExactDecimal: Sendable, Comparable, CustomStringConvertible, JSONWritable {
    /// The sum of two such coefficients still fits 128 bits.
    static let digitsMax = 37
    /// Largest accepted power of ten, either way; it bounds the length of a printed number.
    static let exponentMax = 1000
    /// The digits that FHIRPath asks for, to which inexact results are rounded.
    static let resultDigits = 28

    package var isNegative = false
    var coefficient: UInt128
    /// Digits after the point; negative for multiples of ten.
    var scale = 0

    init(isNegative: Bool = false, coefficient: UInt128, scale: Int) {
        self.isNegative = isNegative && coefficient != 0
        self.coefficient = coefficient
        self.scale = scale
    }

    /// `units` times ten to the power of `-places`.
    package init(_ units: Int64, places: Int) {
        self.init(isNegative: units < 0, coefficient: UInt128(units.magnitude), scale: places)
    }

    /// The same value as the integer.
    package init(_ value: Int) {
        self.init(isNegative: value < 0, coefficient: UInt128(value.magnitude), scale: 0)
    }

    /// Reads `-1.50` or `1.5e3`. Digits past the 37th are dropped.
    package init?(_ text: String) {
        var rest = Array(text.utf8)[...]
        let isNegative = rest.skip("-")
        if !isNegative { _ = rest.skip("+") }
        var digits = rest.take(while: \.isDigit)
        guard !digits.isEmpty else { return nil }
        var scale = 0
        if rest.skip(".") {
            let fraction = rest.take(while: \.isDigit)
            guard !fraction.isEmpty else { return nil }
            digits += fraction
            scale = fraction.count
        }
        if rest.skip("e") || rest.skip("E") {
            guard let exponent = Int16(String(utf8: rest)) else { return nil }
            scale -= Int(exponent)
        } else if !rest.isEmpty {
            return nil
        }
        digits = digits.drop { $0 == UInt8(ascii: "0") }
        self.init(
            isNegative: isNegative,
            coefficient: digits.prefix(Self.digitsMax).reduce(0) { $0 * 10 + UInt128($1 - 0x30) },
            scale: scale - max(0, digits.count - Self.digitsMax))
        guard isInRange else { return nil }
    }

    /// Plain notation, which is also a JSON number.
    package var description: String {
        var digits = String(coefficient)
        if scale > 0 {
            digits = String(repeating: "0", count: max(0, scale + 1 - digits.count)) + digits
            digits.insert(".", at: digits.index(digits.endIndex, offsetBy: -scale))
        } else if !isZero {
            digits += String(repeating: "0", count: -scale)
        }
        return isNegative ? "-" + digits : digits
    }

    /// The nearest `Double`.
    package var double: Double { Double(description) ?? .nan }

    package func write(to writer: inout JSONWriter) { writer.raw(description.utf8) }

    var isZero: Bool { coefficient == 0 }
    var isInRange: Bool { abs(scale) <= Self.exponentMax }
    var magnitude: Self { Self(coefficient: coefficient, scale: scale) }
    var negated: Self { Self(isNegative: !isNegative, coefficient: coefficient, scale: scale) }
    var digitCount: Int { Self.powers.firstIndex { $0 > coefficient } ?? Self.powers.count }

    /// Without trailing zeros after the point.
    package var trimmed: Self {
        guard !isZero else { return Self(0) }
        var result = self
        while result.scale > 0, result.coefficient % 10 == 0 {
            result.coefficient /= 10
            result.scale -= 1
        }
        return result
    }

    /// The integer part, if it fits.
    package var integer: Int? {
        let whole = rescaled(to: 0, rounding: false)
        guard whole.scale == 0, let value = Int(exactly: whole.coefficient) else { return nil }
        return isNegative ? -value : value
    }

    /// With so many digits after the point, as far as they fit: rounded half away from zero, or
    /// else truncated.
    package func rescaled(to target: Int, rounding: Bool = true) -> Self {
        guard !isZero else { return Self(coefficient: 0, scale: target) }
        if target >= scale {
            let shift = max(0, min(target - scale, Self.digitsMax - digitCount))
            return Self(
                isNegative: isNegative, coefficient: coefficient * Self.powers[shift],
                scale: scale + shift)
        }
        guard scale - target < Self.powers.count else { return Self(coefficient: 0, scale: target) }
        let divisor = Self.powers[scale - target]
        let (quotient, rest) = coefficient.quotientAndRemainder(dividingBy: divisor)
        let carry: UInt128 = rounding && rest >= divisor / 2 ? 1 : 0
        return Self(isNegative: isNegative, coefficient: quotient + carry, scale: target)
    }

    func rounded(digits: Int) -> Self {
        digitCount > digits ? rescaled(to: scale - digitCount + digits) : self
    }

    /// The sum.
    package static func + (left: Self, right: Self) -> Self {
        let finest = max(left.scale, right.scale)
        let scale = min(left.rescaled(to: finest).scale, right.rescaled(to: finest).scale)
        var large = left.rescaled(to: scale)
        var small = right.rescaled(to: scale)
        if large.coefficient < small.coefficient { swap(&large, &small) }
        let sum =
            large.isNegative == small.isNegative
            ? large.coefficient + small.coefficient : large.coefficient - small.coefficient
        return Self(isNegative: large.isNegative, coefficient: sum, scale: scale)
            .rounded(digits: digitsMax)
    }

    /// The difference.
    package static func - (left: Self, right: Self) -> Self { left + right.negated }

    /// The product.
    package static func * (left: Self, right: Self) -> Self {
        let dropped = min(digitsMax + 1, max(0, left.digitCount + right.digitCount - digitsMax))
        let product = left.coefficient.multipliedFullWidth(by: right.coefficient)
        return Self(
            isNegative: left.isNegative != right.isNegative,
            coefficient: powers[dropped].dividingFullWidth(product).quotient,
            scale: left.scale + right.scale - dropped)
    }

    /// The quotient to at least 36 digits; nil for a zero divisor.
    func divided(by divisor: Self) -> Self? {
        guard !divisor.isZero else { return nil }
        let wide = rescaled(to: scale + Self.digitsMax)
        let shift = divisor.digitCount - 1
        let dividend = wide.coefficient.multipliedFullWidth(by: Self.powers[shift])
        return Self(
            isNegative: isNegative != divisor.isNegative,
            coefficient: divisor.coefficient.dividingFullWidth(dividend).quotient,
            scale: wide.scale + shift - divisor.scale
        ).trimmed
    }

    /// Whether the values are equal.
    package static func == (left: Self, right: Self) -> Bool { (left - right).isZero }

    /// Numeric order.
    package static func < (left: Self, right: Self) -> Bool { (left - right).isNegative }

    private static let powers: [UInt128] = (0..<38).reduce(into: [1]) { list, index in
        list.append(list[index] * 10)
    }
}
