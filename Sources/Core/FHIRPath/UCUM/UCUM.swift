/// Conversion between the case-sensitive units of UCUM (https://ucum.org/ucum).
///
/// Temperatures convert with their offsets. Arbitrary units (`[iU]`) and logarithmic ones (`B`,
/// `[pH]`) count as base units of their own.
package enum UCUM {
    /// The code system's URL.
    package static let system = "http://unitsofmeasure.org"

    /// A quantity in base units. Two are commensurable if their units are equal.
    package struct Canonical: Sendable, Equatable {
        /// Rounded to 28 significant digits.
        package let value: ExactDecimal
        /// Base units in alphabetical order, such as `g.m-3`; `1` for a pure number.
        package let unit: String
    }

    /// Nil if `unit` is not a valid expression.
    package static func canonical(_ value: ExactDecimal, unit: String) -> Canonical? {
        guard let unit = UCUMUnit(unit) else { return nil }
        return Canonical(value: rounded((value + unit.offset) * unit.factor), unit: unit.baseUnits)
    }

    /// Nil if a unit is not valid, or the two are not commensurable.
    package static func convert(
        _ value: ExactDecimal, from source: String, to target: String
    ) -> ExactDecimal? {
        guard let source = UCUMUnit(source), let target = UCUMUnit(target),
            source.exponents == target.exponents,
            let scaled = ((value + source.offset) * source.factor).divided(by: target.factor)
        else { return nil }
        return (rounded(scaled) - target.offset).trimmed
    }

    /// Drops the digits in which factors such as 1/60 are inexact.
    private static func rounded(_ value: ExactDecimal) -> ExactDecimal {
        value.rounded(digits: ExactDecimal.resultDigits).trimmed
    }
}
