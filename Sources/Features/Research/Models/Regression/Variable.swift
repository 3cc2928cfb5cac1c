import CairnKit
import Cohorts

/// An outcome or a covariate. Its range is chosen without looking at the data.
struct Variable: Hashable, Codable, Sendable {
    enum Source: Hashable, Codable, Sendable {
        /// 1 for the patients of any of these cohorts, and 0 for all others.
        case indicator(anyOf: [Cohort])
        /// In completed years.
        case age(min: Double, max: Double)
        /// The latest value.
        case observation(measure: Measure)
    }

    /// A line of a table. Longer searches are cut off there.
    static let nameBytesMax = 120
    /// Narrower ranges could overflow a coefficient.
    private static let widthMin = 1e-6
    private static let agesAllowed = 0.0...150
    /// Where a drug's code is looked for.
    private static let drugTypes = ["MedicationRequest", "MedicationStatement"]
    var name: String
    let source: Source

    var range: (min: Double, max: Double) {
        switch source {
        case .indicator: (0, 1)
        case .age(let min, let max): (min, max)
        case .observation(let measure): (measure.min, measure.max)
        }
    }

    var isIndicator: Bool { if case .indicator = source { true } else { false } }
    var isAge: Bool { if case .age = source { true } else { false } }

    var unit: String? {
        if case .observation(let measure) = source { measure.unit } else { isAge ? "a" : nil }
    }

    /// Such as "4548-4, from 4 to 14 %".
    var definition: String {
        let bounds = "from \(range.min.exact) to \(range.max.exact)"
        switch source {
        case .indicator(let cohorts): return cohorts.map(\.words).joined(separator: " or ")
        case .age: return "age, \(bounds) years"
        case .observation(let measure):
            return "latest \(measure.code), \(bounds)" + (unit.map { " \($0)" } ?? "")
        }
    }

    func clamped(_ value: Double) -> Double { min(max(value, range.min), range.max) }

    /// From -1 to 1.
    func scaled(_ value: Double) -> Double {
        2 * (clamped(value) - range.min) / (range.max - range.min) - 1
    }

    /// The resource types that it looks at.
    ///
    /// - Throws: `NodeError` if it cannot be evaluated.
    func types() throws -> Set<String> {
        guard range.max - range.min >= Self.widthMin else {
            throw NodeError(.badRequest, "a range must go from a lower to a higher number")
        }
        switch source {
        case .indicator(let cohorts):
            guard cohorts.count <= Self.drugTypes.count else {
                throw NodeError(.badRequest, "a variable has too many alternatives")
            }
            return Set(try cohorts.flatMap { try $0.types() })
        case .age(let min, let max):
            guard Self.agesAllowed.contains(min), Self.agesAllowed.contains(max) else {
                throw NodeError(.badRequest, "ages must be from 0 to 150")
            }
            return ["Patient"]
        case .observation(let measure):
            try measure.validate()
            return ["Observation"]
        }
    }
}

extension Variable {
    private static let syntax =
        "write a search such as Condition?code=44054006, or age, gender, or an observation's "
        + "code and range, such as 2160-0@0..5 mg/dL"

    /// Reads `[NAME=]SEARCH`, `[NAME=]gender`, `[NAME=]age[@MIN..MAX]` or
    /// `[NAME=]CODE[@MIN..MAX [UNIT]]`.
    ///
    /// - Parameter isDrug: whether a bare code means that drug.
    init(_ text: String, isDrug: Bool = false) throws {
        let head = text.prefix { $0 != "?" && $0 != "=" }
        let isNamed = text.dropFirst(head.count).first == "="
        let body = (isNamed ? String(text.dropFirst(head.count + 1)) : text).trimmedBlanks
        guard !body.isEmpty else {
            throw NodeError(.badRequest, "a variable is empty", hint: Self.syntax)
        }
        let read =
            isDrug && !body.contains("?")
            ? try Self.indicator(
                Self.drugTypes.map { "\($0)?code=\(body)" }, name: body)
            : try Self.read(body)
        let given = isNamed ? String(head).trimmedBlanks : ""
        self.init(name: Self.shortened(given.isEmpty ? read.name : given), source: read.source)
    }

    private static func shortened(_ name: String) -> String {
        var scalars = String.UnicodeScalarView()
        var room = nameBytesMax
        for scalar in name.unicodeScalars {
            room -= UTF8.width(scalar)
            guard room >= 0 else { break }
            scalars.append(scalar.value < 0x20 ? " " : scalar)
        }
        return String(scalars)
    }

    private static func indicator(_ searches: [String], name: String) throws -> Variable {
        let cohorts = try searches.map { try Cohort(criteria: [$0], exclude: []) }
        return Variable(name: name, source: .indicator(anyOf: cohorts))
    }

    private static func read(_ text: String) throws -> Variable {
        if text.contains("?") { return try indicator([text], name: text) }
        switch text.lowercased() {
        case "gender", "sex", "male": return try indicator(["Patient?gender=male"], name: "Male")
        case "female": return try indicator(["Patient?gender=female"], name: "Female")
        default: break
        }
        let invalid = NodeError(
            .badRequest, "\"\(shortened(text))\" is not a variable with a known range", hint: syntax
        )
        let pattern = /([^@&,\\\s]{1,300})(?:@([-0-9.]{1,30})\.\.([-0-9.]{1,30})(?: (\S+))?)?/
        guard let (_, code, low, high, unit) = text.wholeMatch(of: pattern)?.output else {
            throw invalid
        }
        let isAge = code.lowercased() == "age"
        let known = Measure.known.first {
            [$0.measure.code, "http://loinc.org|" + $0.measure.code].contains(String(code))
        }
        guard let min = low.map({ Double($0) }) ?? (isAge ? 0 : known?.measure.min),
            let max = high.map({ Double($0) }) ?? (isAge ? 100 : known?.measure.max)
        else { throw invalid }
        if isAge { return Variable(name: "Age", source: .age(min: min, max: max)) }
        let measure = Measure(
            code: String(code), min: min, max: max,
            unit: try unit.map(String.init) ?? Measure.usualUnit(of: String(code)))
        return Variable(name: known?.title ?? String(code), source: .observation(measure: measure))
    }
}

extension Cohort {
    /// Its searches as one line.
    var words: String {
        func text(_ criteria: [Criterion]) -> String {
            criteria.map { criterion in
                let query = criterion.parameters.map { "\($0.name)=\($0.value)" }
                return criterion.type + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
            }.joined(separator: " and ")
        }
        return (include.isEmpty ? "all patients" : text(include))
            + exclude.map { ", without " + text($0) }.joined()
    }
}
