import CairnKit

/// Something that is measured: a laboratory value, a vital sign or a score.
struct Analyte: Sendable {
    /// A value outside of these is abnormal, critical, to be confirmed, or refused.
    enum Limit: String, Sendable, CaseIterable {
        case reference, critical, plausible, possible
    }

    /// An analyte's ranges in the unit of one value.
    struct Scale {
        let analyte: Analyte
        var factor = 1.0
        var offset = 0.0

        func range(_ kind: Limit, _ subject: RangeSubject) -> ValueRange? {
            analyte.rule(kind, subject).map {
                ValueRange($0.range.low.map(converted), $0.range.high.map(converted))
            }
        }

        /// The values that are within the range of every patient.
        func narrowest(_ kind: Limit) -> ValueRange {
            let ranges = analyte.rules[kind, default: []].map(\.range)
            return ValueRange(
                ranges.compactMap(\.low).map(converted).max(),
                ranges.compactMap(\.high).map(converted).min())
        }

        /// To four digits, so that the limit that is shown is the one that is applied.
        private func converted(_ limit: Double) -> Double {
            guard factor != 1 else { return limit }
            let exact = limit / factor + offset
            let shift = [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6].first { abs(exact) * $0 >= 1e3 }
            return shift.map { (exact * $0).rounded() / $0 } ?? exact
        }
    }

    /// In LOINC.
    let code: String
    let name: String
    var unit = ""
    var ucum = ""
    /// In LOINC, or `system|code` for local ones.
    var otherCodes: [String] = []
    /// As the catalogue spells them.
    var otherUnits: [String] = []
    /// By folded unit: what a value is multiplied by to be in `unit`. UCUM's own conversions would
    /// turn an HbA1c of 48 mmol/mol into a normal 4.8 %.
    var factors: [String: Double] = [:]
    /// The range rules for each kind of limit. The first rule that applies is used.
    var rules: [Limit: [RangeRule]] = [:]

    /// A unit without the differences between senders' spellings.
    static func folded(_ unit: String) -> String {
        let plain = unit.lowercased().filter { $0 != " " }
        let text = String(plain.map { "µμ".contains($0) ? "u" : $0 == "^" ? "*" : $0 })
        return text.split(separator: "/", omittingEmptySubsequences: false).map { part in
            let part = part.hasPrefix("x10") || part.hasPrefix("×10") ? part.dropFirst() : part
            return spellings[part] ?? part
        }.joined(separator: "/")
    }

    private static let spellings: [Substring: Substring] = [
        "10e3": "10*3", "10³": "10*3", "10**3": "10*3", "thousand": "10*3", "thou": "10*3",
        "10e9": "10*9", "10⁹": "10*9", "10**9": "10*9", "cells": "", "mcl": "ul", "mm3": "ul",
        "mm³": "ul", "cumm": "ul", "mcg": "ug", "mcmol": "umol", "gm": "g", "lbs": "lb",
    ]

    static func folded(_ units: [String?]) -> [String] {
        units.compactMap { $0.map(folded) }.filter { !$0.isEmpty }
    }

    func rule(_ kind: Limit, _ subject: RangeSubject) -> RangeRule? {
        rules[kind]?.first { $0.applies(to: subject) }
    }

    /// `nil` if none of a value's folded units is known.
    func scale(_ units: [String]) -> Scale? {
        if ucum == "Cel", units.contains(where: ["[degf]", "degf", "°f", "f"].contains) {
            return Scale(analyte: self, factor: 1 / 1.8, offset: 32)
        }
        return (units.isEmpty ? [""] : units).compactMap { factors[$0] }.first
            .map { Scale(analyte: self, factor: $0) }
    }

    /// For a value without a unit, if the number is the same in all known units.
    var onlyScale: Scale? {
        ucum != "Cel" && factors.values.allSatisfy { $0 == 1 } ? Scale(analyte: self) : nil
    }

    /// A patient of each sex at each age at which a range begins or ends.
    var boundarySubjects: [RangeSubject] {
        let ages = rules.values.joined().flatMap { [$0.days?.lowerBound, $0.days?.upperBound] }
        return Set(ages).flatMap { age in
            ["female", "male", nil].map { RangeSubject(sex: $0, days: age.map { $0...$0 }) }
        }
    }

    /// Two kinds of range of which the first should lie within the second, but does not for some
    /// patient.
    var contradiction: (Limit, Limit)? {
        let nested: [(Limit, Limit)] = [
            (.reference, .critical), (.reference, .plausible), (.reference, .possible),
            (.critical, .possible), (.plausible, .possible),
        ]
        let subjects = boundarySubjects
        return nested.first { inner, outer in
            subjects.contains { subject in
                guard let inner = rule(inner, subject)?.range,
                    let outer = rule(outer, subject)?.range
                else { return false }
                return ![inner.low, inner.high].compactMap { $0 }.allSatisfy(outer.contains)
            }
        }
    }
}

/// A range whose limits are inclusive.
struct ValueRange: Sendable {
    let low: Double?
    let high: Double?

    init(_ low: Double?, _ high: Double?) {
        self.low = low
        self.high = high
    }

    func contains(_ number: Double) -> Bool { number >= low ?? number && number <= high ?? number }

    /// `nil` if the value's comparator leaves the flag undecided: "<4" may lie on either side of a
    /// lower limit of 3.5.
    func flag(_ value: MeasuredValue) -> Flag? {
        let side = value.comparator?.first
        if let low, side != ">", value.bound < low { return .low }
        if let high, side != "<", value.bound > high { return .high }
        let isOpen = side == "<" ? low ?? 0 != 0 : side == ">" && high != nil
        return isOpen || !contains(value.bound) ? nil : .normal
    }

    func criticalFlag(_ value: MeasuredValue) -> Flag? {
        flag(value).flatMap { [.low: .criticalLow, .high: .criticalHigh][$0] }
    }

    /// "3.5–5.1", "≤ 5"; `nil` without limits.
    var text: String? { ValueRange.text(low.map(ValueRange.digits), high.map(ValueRange.digits)) }

    static func text(_ low: String?, _ high: String?) -> String? {
        if let low, let high { return "\(low)–\(high)" }
        return low.map { "≥ \($0)" } ?? high.map { "≤ \($0)" }
    }

    static func digits(_ limit: Double) -> String {
        Int(exactly: limit).map { String($0) } ?? String(limit)
    }
}

/// A number as a technician typed it, also one beyond the assay's range such as "<0.01".
struct MeasuredValue: Sendable {
    let comparator: String?
    /// A JSON number. Trailing zeros stay: they state the precision.
    let digits: String
    let number: Double

    var text: String { (comparator ?? "") + digits }
    /// The nearest number that it may stand for.
    var bound: Double {
        comparator == "<" ? number.nextDown : comparator == ">" ? number.nextUp : number
    }
}

extension MeasuredValue {
    /// The limit on digits on each side of the point: more than any assay in the catalogue gives.
    static let digitsMax = 6

    /// `nil` for anything but digits with an optional point. A comma could mean thousands.
    init?(_ text: String) {
        let sign = text.prefix(while: "<>=≤≥".contains)
        let spelled = ["≤": "<=", "≥": ">="][sign] ?? String(sign)
        guard ["", "<", "<=", ">", ">="].contains(spelled) else { return nil }
        comparator = sign.isEmpty ? nil : spelled
        let rest = text.dropFirst(sign.count).drop { $0 == " " }
        let minus = rest.hasPrefix("-") ? "-" : ""
        let parts = rest.dropFirst(minus.count)
            .split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        let isPlain = parts.allSatisfy { part in
            (1...MeasuredValue.digitsMax).contains(part.utf8.count)
                && part.utf8.allSatisfy { (0x30...0x39).contains($0) }
        }
        guard isPlain, let whole = parts.first.flatMap({ Int($0) }) else { return nil }
        digits = ([minus + String(whole)] + parts.dropFirst().map(String.init)).joined(
            separator: ".")
        guard let number = Double(digits) else { return nil }
        self.number = number
    }

    /// The value at the start of a text such as ">10 mmol/L (hemolyzed)", and what follows it
    /// before any remark.
    static func leading(_ text: String) -> (value: MeasuredValue, rest: String)? {
        let sign = text.prefix(while: "<>=≤≥- ".contains)
        let digits = text[sign.endIndex...].prefix(while: "0123456789.,".contains)
        let rest = text[digits.endIndex...].prefix { $0 != "(" }.stripped
        guard let number = ExactDecimal(typed: String(digits)) else { return nil }
        return MeasuredValue(sign.stripped + number.description).map { ($0, rest) }
    }
}

/// The codes of HL7's ObservationInterpretation that the console reads and writes.
enum Flag: String, Sendable {
    case normal = "N"
    case low = "L"
    case high = "H"
    case abnormal = "A"
    case criticalLow = "LL"
    case criticalHigh = "HH"
    case critical = "AA"

    static let system = "http://terminology.hl7.org/CodeSystem/v3-ObservationInterpretation"

    var isCritical: Bool { [.criticalLow, .criticalHigh, .critical].contains(self) }

    var display: String {
        switch self {
        case .normal: "Normal"
        case .low: "Low"
        case .high: "High"
        case .abnormal: "Abnormal"
        case .criticalLow: "Critical low"
        case .criticalHigh: "Critical high"
        case .critical: "Critical abnormal"
        }
    }
}

extension Flag {
    /// Other codes, and words, that senders use.
    private static let synonyms: [String: Flag] = [
        "HU": .high, "LU": .low, "HIGH": .high, "LOW": .low, "NORMAL": .normal,
        "ABNORMAL": .abnormal, "CRITICAL": .critical, "PANIC": .critical,
        "CRITICAL HIGH": .criticalHigh, "CRITICAL LOW": .criticalLow,
    ]

    /// The gravest flag that the sender gave a result or a component.
    init?(sentWith element: JSONView) {
        let words =
            element.codes("interpretation") + element.codes("conclusionCode")
            + element.items("interpretation").compactMap(\.concept)
        let flags = words.map { $0.uppercased() }.map { Flag(rawValue: $0) ?? Flag.synonyms[$0] }
        guard let flag = Flag.gravest(flags) else { return nil }
        self = flag
    }

    static func gravest(_ flags: [Flag?]) -> Flag? {
        let flags = flags.compactMap { $0 }
        return flags.first(where: \.isCritical) ?? flags.first { $0 != .normal } ?? flags.first
    }
}
