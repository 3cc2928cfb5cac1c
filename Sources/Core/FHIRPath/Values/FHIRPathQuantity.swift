import CivilTime

/// A value with a UCUM unit or a calendar duration.
package struct FHIRPathQuantity: Sendable, CustomStringConvertible {
    /// The number, with its written precision.
    package var value: ExactDecimal
    /// A UCUM code, or a calendar keyword such as `days`.
    package var unit: String
    /// False for a FHIR Quantity without a UCUM code, which compares with the same unit only.
    var isConvertible = true

    /// The literal: `4.5 'mg'` or `1 week`.
    package var description: String {
        CalendarUnit(keyword: unit) == nil ? "\(value) '\(unit)'" : "\(value) \(unit)"
    }

    /// The duration in date arithmetic. UCUM's `a` and `mo` are averages, and so have none.
    var calendarUnit: CalendarUnit? {
        CalendarUnit(keyword: unit)
            ?? CalendarUnit.allCases.first { $0.code == unit && $0 != .year && $0 != .month }
    }

    /// The UCUM code that the unit is at least equivalent to.
    var code: String { CalendarUnit(keyword: unit)?.code ?? unit }

    /// Whether this counts calendar years or months, which have no fixed length.
    var isIndefinite: Bool { calendarUnit == .year || calendarUnit == .month }

    var canonical: UCUM.Canonical? {
        isConvertible ? UCUM.canonical(value, unit: code) : nil
    }

    func with(_ value: ExactDecimal) -> Self {
        Self(value: value, unit: unit, isConvertible: isConvertible)
    }

    /// The value in the unit of `other`; nil if the units are not commensurable.
    func value(inUnitOf other: Self) -> ExactDecimal? {
        if code == other.code { return value }
        guard isConvertible, other.isConvertible else { return nil }
        return UCUM.convert(value, from: code, to: other.code)
    }

    /// -1, 0 or 1; nil if the units cannot be compared.
    func order(_ other: Self) -> Int? {
        guard isIndefinite == other.isIndefinite else { return nil }
        if code == other.code { return value.order(other.value) }
        guard let left = canonical, let right = other.canonical, left.unit == right.unit else {
            return nil
        }
        return left.value.order(right.value)
    }

    /// Equality at the precision of the less precise side.
    func isEquivalent(to other: Self) -> Bool {
        func step(_ quantity: Self) -> ExactDecimal {
            ExactDecimal(coefficient: 1, scale: quantity.value.trimmed.scale)
                * (UCUMUnit(quantity.code)?.factor ?? ExactDecimal(1))
        }
        let (coarse, fine) = step(self) < step(other) ? (other, self) : (self, other)
        return fine.value(inUnitOf: coarse)?.rescaled(to: coarse.value.trimmed.scale)
            == coarse.value
    }

    /// The sum or difference, in the finer of the two units.
    func adding(_ other: Self, negated: Bool) -> Self? {
        guard isIndefinite == other.isIndefinite,
            let ratio = with(ExactDecimal(1)).value(inUnitOf: other)
        else { return nil }
        // Temperatures on different scales have no meaningful sum.
        guard with(ExactDecimal(0)).value(inUnitOf: other)?.isZero == true else { return nil }
        let target = ratio > ExactDecimal(1) ? other : self
        guard let left = value(inUnitOf: target), let right = other.value(inUnitOf: target) else {
            return nil
        }
        return target.with(negated ? left - right : left + right)
    }

    /// The product or quotient.
    func multiplied(by other: Self, inverted: Bool) -> Self? {
        let result =
            inverted
            ? value.divided(by: other.value)?.rounded(digits: ExactDecimal.resultDigits)
            : value * other.value
        guard let result else { return nil }
        if other.unit == "1" { return with(result) }
        if unit == "1", !inverted { return other.with(result) }
        if inverted, code == other.code { return Self(value: result, unit: "1") }
        let isCompound = other.code.contains { $0 == "." || $0 == "/" }
        let product = code + (inverted ? "/" : ".") + (isCompound ? "(\(other.code))" : other.code)
        guard isConvertible, other.isConvertible, UCUMUnit(product) != nil else { return nil }
        return Self(value: result, unit: product)
    }
}

/// The keywords of calendar durations.
enum CalendarUnit: String, CaseIterable {
    case year, month, week, day, hour, minute, second, millisecond

    /// Singular or plural.
    init?(keyword: String) {
        self.init(rawValue: keyword.hasSuffix("s") ? String(keyword.dropLast()) : keyword)
    }

    var code: String {
        switch self {
        case .year: "a"
        case .month: "mo"
        case .week: "wk"
        case .day: "d"
        case .hour: "h"
        case .minute: "min"
        case .second: "s"
        case .millisecond: "ms"
        }
    }

    var lengthMs: Int {
        let length: Duration =
            switch self {
            case .year: .days(365)
            case .month: .days(30)
            case .week: .days(7)
            case .day: .days(1)
            case .hour: .hours(1)
            case .minute: .minutes(1)
            case .second: .seconds(1)
            case .millisecond: .milliseconds(1)
            }
        return length.wholeMilliseconds
    }
}

extension Comparable {
    /// -1, 0 or 1.
    func order(_ other: Self) -> Int { self == other ? 0 : self < other ? -1 : 1 }
}
