package import FHIR

/// Something that a laboratory measures.
struct Analyte: Sendable {
    /// In LOINC.
    let code: String
    let name: String
    let unit: String
    let ucum: String
    /// For women, or for all adults where `male` is `nil`.
    private let reference: ValueRange
    private let male: ValueRange?
    /// A value outside of it is critical, at any age.
    let critical: ValueRange

    /// Younger patients have other reference ranges, which the catalogue does not know.
    private static let adultYears = 18

    init(
        _ code: String, _ name: String, _ unit: String, ucum: String? = nil,
        _ reference: ValueRange, male: ValueRange? = nil, critical: ValueRange = .init(nil, nil)
    ) {
        (self.code, self.name, self.unit, self.ucum) = (code, name, unit, ucum ?? unit)
        (self.reference, self.male, self.critical) = (reference, male, critical)
    }

    /// The reference range; `nil` for a child, and where it depends on a sex that is not recorded.
    func range(gender: String?, years: Int?) -> ValueRange? {
        if let years, years < Analyte.adultYears { return nil }
        guard let male else { return reference }
        return gender == "male" ? male : gender == "female" ? reference : nil
    }

    /// The flag of a value; `nil` where no range says anything about it.
    func flag(_ value: MeasuredValue, in range: ValueRange?) -> Flag? {
        if value.isBelow(critical.low) { return .criticalLow }
        if value.isAbove(critical.high) { return .criticalHigh }
        guard let range else { return nil }
        if value.isBelow(range.low) { return .low }
        if value.isAbove(range.high) { return .high }
        // "<4" may lie on either side of a lower limit of 3.5.
        let isOpen =
            value.comparator == "<" ? range.low : value.comparator == ">" ? range.high : nil
        return isOpen == nil ? .normal : nil
    }
}

/// Limits that belong to the range themselves.
struct ValueRange: Sendable {
    let low: Double?
    let high: Double?

    init(_ low: Double?, _ high: Double?) { (self.low, self.high) = (low, high) }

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
    private let number: Double

    /// On each side of the point: more than any assay of the catalogue gives.
    static let digitsMax = 6

    /// `nil` for anything but digits with an optional point. A comma could mean thousands.
    init?(_ text: String) {
        comparator = ["<", ">"].first { text.hasPrefix($0) }
        let parts = text.dropFirst(comparator?.count ?? 0).drop { $0 == " " }
            .split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        let isPlain = parts.allSatisfy { part in
            (1...MeasuredValue.digitsMax).contains(part.utf8.count)
                && part.utf8.allSatisfy { (0x30...0x39).contains($0) }
        }
        guard isPlain, let whole = parts.first.flatMap({ Int($0) }) else { return nil }
        digits = ([String(whole)] + parts.dropFirst().map(String.init)).joined(separator: ".")
        guard let number = Double(digits) else { return nil }
        self.number = number
    }

    func isBelow(_ limit: Double?) -> Bool {
        guard let limit, comparator != ">" else { return false }
        return comparator == nil ? number < limit : number <= limit
    }

    func isAbove(_ limit: Double?) -> Bool {
        guard let limit, comparator != "<" else { return false }
        return comparator == nil ? number > limit : number >= limit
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

/// The catalogue's critical limits for an Observation, for whoever changes its value.
package struct CriticalLimits {
    private let analyte: Analyte
    private let observation: JSONView

    /// `nil` if the catalogue has none for its code and unit.
    package init?(_ observation: JSONView) {
        let quantity = observation.quantity("valueQuantity")
        let units = [quantity?.code, quantity?.unit]
        let analyte = Catalogue.entries.flatMap(\.analytes).first {
            $0.critical.text != nil && observation["code"]?.hasCode([$0.code]) == true
                && (units.contains($0.ucum) || units.contains($0.unit))
        }
        guard let analyte else { return nil }
        (self.analyte, self.observation) = (analyte, observation)
    }

    /// The interpretation that its value calls for and that it lacks, in words.
    package var missingFlag: String? {
        let quantity = observation.quantity("valueQuantity")
        let typed = (quantity?.comparator ?? "") + (quantity?.digits ?? "")
        let critical = Set([Flag.criticalLow, .criticalHigh, .critical].map(\.rawValue))
        guard observation["interpretation"]?.hasCode(critical) != true else { return nil }
        return MeasuredValue(typed).flatMap { analyte.flag($0, in: nil) }?.display
    }
}
