import FHIR
import FoundationEssentials
import NodeSupport

/// The body of POST /api/v1/cohorts/count.
struct CohortRequest: Codable, Sendable {
    /// Several long lists of codes.
    static let bytesMax = 256 * 1_024
    static let fields = [
        "study", "criteria", "exclude", "by", "regions", "measure", "min", "max", "unit", "bins",
        "epsilon",
    ]

    var study: String?
    var criteria, exclude, by, regions: [String]?
    /// The code of a numeric observation.
    var measure: String?
    var min, max: Double?
    var unit: String?
    var bins: Int?
    var epsilon: Double?
}

extension CohortRequest {
    /// Refuses unknown fields: a misspelt exclusion would be paid for and silently ignored.
    init(json bytes: [UInt8]) throws {
        let hint = "its fields are " + Self.fields.joined(separator: ", ")
        let root: JSONView
        do { root = try JSONDocument(input: bytes).root } catch {
            throw NodeError(.badRequest, error.description)
        }
        for (key, _) in root.members where !Self.fields.contains(key.string ?? "") {
            throw NodeError(
                .badRequest, "the query has an unknown field \"\(key.string?.prefix(40) ?? "")\"",
                hint: hint)
        }
        do { self = try JSONDecoder().decode(Self.self, from: Data(root.rawBytes)) } catch {
            var place = "the query"
            if case DecodingError.typeMismatch(_, let context) = error {
                place = context.codingPath.first?.stringValue ?? place
            }
            throw NodeError(
                .badRequest, "\(place) has the wrong type", hint: "see docs/guides/cohorts.md")
        }
    }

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
        return Measure(code: code, min: min, max: max, unit: unit ?? known?.unit)
    }
}

/// JSON that is equal for equal values.
package func canonicalJSON(_ value: some Encodable) throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return [UInt8](try encoder.encode(value))
}
