import CairnKit

/// A numeric observation. Each patient gives their latest value, clamped to a range that is chosen
/// without looking at the data.
package struct Measure: Hashable, Codable, Sendable {
    /// Values are summed as whole steps from the middle of the range, at most so many.
    static let stepsMax: Int64 = 1_000_000
    static let binsDefault = 10
    /// Narrower bins would hold little but noise.
    static let binsMax = 100
    /// Means and the edges of bins have six decimals.
    static let widthMin = 0.01
    /// Far beyond any measurement, and far from overflow.
    private static let boundMax = 1e12

    /// Of the Observation or one of its components: `code` or `system|code`.
    package let code: String
    package let min, max: Double
    /// A UCUM code to which values are converted; `nil`, from an older member, takes them as
    /// written.
    package let unit: String?

    package init(code: String, min: Double, max: Double, unit: String?) {
        // Adding zero turns -0 into 0, which JSON would tell apart.
        self.code = code
        self.min = min + 0
        self.max = max + 0
        self.unit = unit
    }

    /// Common LOINC codes, which need no range.
    package static let known: [(title: String, measure: Measure)] = [
        ("Haemoglobin A1c", Measure(code: "4548-4", min: 4, max: 14, unit: "%")),
        ("Body mass index", Measure(code: "39156-5", min: 10, max: 60, unit: "kg/m2")),
        ("Body weight", Measure(code: "29463-7", min: 0, max: 200, unit: "kg")),
        ("Body height", Measure(code: "8302-2", min: 20, max: 220, unit: "cm")),
        ("Systolic blood pressure", Measure(code: "8480-6", min: 60, max: 260, unit: "mm[Hg]")),
        ("Diastolic blood pressure", Measure(code: "8462-4", min: 40, max: 140, unit: "mm[Hg]")),
        ("Heart rate", Measure(code: "8867-4", min: 20, max: 220, unit: "/min")),
        ("Glucose in blood", Measure(code: "2339-0", min: 0, max: 400, unit: "mg/dL")),
        ("Total cholesterol", Measure(code: "2093-3", min: 50, max: 400, unit: "mg/dL")),
    ]

    private static let loincPrefix = "http://loinc.org|"

    /// The code without LOINC's system.
    var loinc: String { String(code.trimmingPrefix(Self.loincPrefix)) }

    /// The code, and those of the same measurement in another kind of unit.
    var codes: [String] {
        Units.equivalents(of: loinc).map { code == loinc ? $0 : Self.loincPrefix + $0 }
    }

    /// The unit for a code that was given without one.
    ///
    /// - Throws: `NodeError` if none is usual, since values in different units would be mixed.
    package static func usualUnit(of code: String) throws -> String {
        let loinc = String(code.trimmingPrefix(loincPrefix))
        let known = known.first { $0.measure.code == loinc }?.measure.unit
        guard let unit = known ?? Units.conventional(for: loinc) else {
            throw NodeError(
                .badRequest, "the measure \(code.prefix(40)) needs a unit",
                hint: "name the UCUM unit of its range, or 1 for a number without a unit")
        }
        return unit
    }

    /// The Observations that may have a value.
    package var criterion: Criterion {
        Criterion(
            type: "Observation",
            parameters: [.init(name: "combo-code", value: codes.joined(separator: ","))])
    }

    /// Refuses a malformed code, range or unit.
    package func validate() throws {
        guard min < max, abs(min) <= Self.boundMax, abs(max) <= Self.boundMax else {
            throw NodeError(
                .badRequest, "the range must go from a lower to a higher number, within ±10^12")
        }
        guard unit?.utf8.count ?? 0 <= 64 else {
            throw NodeError(.badRequest, "the unit must be a UCUM code of at most 64 bytes")
        }
        _ = try criterion.compiled()
    }

    /// From `-stepsMax` to `stepsMax`.
    func steps(_ value: Double) -> Int64 {
        let clamped = Swift.min(Swift.max(value, min), max)
        return Int64(((2 * (clamped - min) / (max - min) - 1) * Double(Self.stepsMax)).rounded())
    }

    /// The inverse of `steps`, within the range.
    func value(steps: Double) -> Double {
        let share = Swift.min(Swift.max(steps / Double(Self.stepsMax), -1), 1)
        return ((min + (share + 1) / 2 * (max - min)) * 1e6).rounded() / 1e6
    }

    /// Where each bin begins, and where the last ends.
    func edges(bins: Int) -> [Double] {
        (0...bins).map { value(steps: Double(Self.stepsMax) * (Double(2 * $0) / Double(bins) - 1)) }
    }
}
