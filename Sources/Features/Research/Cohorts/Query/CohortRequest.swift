import CairnKit

/// The body of POST /api/v1/cohorts/count.
struct CohortRequest: Codable, Sendable {
    /// Several long lists of codes.
    static let bytesMax = 256 * 1_024

    var study: String?
    var criteria, exclude, by, regions: [String]?
    /// The code of a numeric observation.
    var measure: String?
    var min, max: Double?
    var unit: String?
    var bins: Int?
    var epsilon: Double?
    /// The most that the whole query may cost.
    var costMax: Double?
}

extension CohortRequest {
    /// Of each statistic; `nil` for the default.
    func milliEpsilon() throws -> Int? {
        guard let epsilon else { return nil }
        let milli = (epsilon * 1_000).rounded()
        guard milli >= 1, milli <= Double(Statistic.milliEpsilonMax) else {
            throw NodeError(.badRequest, "epsilon must be from 0.001 to 1")
        }
        return Int(milli)
    }

    /// The measure with the usual range and unit of its code, where none are given.
    func resolvedMeasure() throws -> Measure? {
        guard let measure else {
            guard min == nil, max == nil, unit == nil, bins == nil else {
                throw NodeError(.badRequest, "a range, a unit and bins require a measure")
            }
            return nil
        }
        let code = String(measure.trimmingPrefix(/Observation\?(?:combo-|component-)?code=/))
        guard code.wholeMatch(of: /[^?&,\\]{1,300}/) != nil else {
            throw NodeError(.badRequest, "the measure must be one code, such as 4548-4")
        }
        let known = Measure.known.map(\.measure).first {
            [$0.code, "http://loinc.org|" + $0.code].contains(code) && unit ?? $0.unit == $0.unit
        }
        guard let min = min ?? known?.min, let max = max ?? known?.max else {
            throw NodeError(
                .badRequest, "the measure needs a range",
                hint: "give the lowest and highest plausible value, as in --range 0:200")
        }
        guard max <= min || max - min >= Measure.widthMin else {
            throw NodeError(
                .badRequest, "the range must be at least \(Measure.widthMin) wide",
                hint: "convert the values to a smaller unit with --unit")
        }
        return Measure(
            code: code, min: min, max: max, unit: try unit ?? Measure.usualUnit(of: code))
    }
}
