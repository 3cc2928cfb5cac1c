import CairnKit

/// Tells from the index which Observations cannot be critical, so that they need not be opened.
///
/// It MUST match all that `Catalogue.assess` calls critical, for a patient of any age and sex.
/// What the index cannot judge matches too.
struct CriticalScreen: Sendable {
    /// Present if `hasPlainComponents`.
    static let plainParameter = "cairn-plain-components"
    /// Without that mark, any of these makes a result suspect.
    private static let componentParameters = [
        "component-code", "component-code:text", "component-value-quantity",
        "component-value-concept", "component-value-concept:text", "component-data-absent-reason",
        "component-data-absent-reason:text",
    ]

    /// Matches the Observations that may be critical.
    let clause: IndexClause
    /// False if the clause may have more values than a query takes.
    let fitsQuery: Bool

    /// - Parameter analytes: as in `Catalogue.analytes`.
    init(_ analytes: [String: Analyte]) {
        let localCodes = analytes.keys.filter { $0.contains("|") }.flatMap(Self.matches)
        let coded: [TokenMatch] = [.system(Catalogue.loinc)] + localCodes
        var suspects: [IndexClause] = [
            .missing(parameter: OrdersFeature.flaggedParameter, false),
            // Without a known code, the catalogue goes by the test's name.
            .token(parameter: "code", anyOf: coded, negated: true),
        ]
        var composed = Self.componentParameters.map { IndexClause.missing(parameter: $0, false) }
        composed.append(.codes("code", Catalogue.pressureCodes))
        suspects.append(.all([.missing(parameter: Self.plainParameter, true), .any(composed)]))
        var values = suspects.count + composed.count + localCodes.count
        var components = [IndexClause]()
        for (key, analyte) in analytes where key == analyte.code {
            guard analyte.rules[.critical] != nil else { continue }
            let codes = ([key] + analyte.otherCodes).flatMap(Self.matches)
            let harmless = Self.harmlessValues(of: analyte, in: "value-quantity")
            suspects.append(.all([.token(parameter: "code", anyOf: codes), .not(.any(harmless))]))
            // A composite parameter names its parts by their positions.
            let asComponent = Self.harmlessValues(of: analyte, in: "1")
            components.append(
                .all([.token(parameter: "0", anyOf: codes), .not(.any(asComponent))]))
            // Each has a range and at most three values for its unit, and a temperature its texts.
            let each = analyte.ucum == "Cel" ? 5 + harmless.count : 4
            values += 2 * (codes.count + each * harmless.count)
        }
        suspects.append(.group(parameter: "component-code-value-quantity", .any(components)))
        clause = .any(suspects)
        // The rest is for the query's other clauses.
        fitsQuery = values <= IndexLimits.alternativesMax * 9 / 10
    }

    /// Whether an Observation has components, and the index has all that they are judged by.
    static func hasPlainComponents(_ observation: JSONView) -> Bool {
        let components = observation.items("component")
        guard !components.isEmpty, Catalogue.pressureHalves(of: observation) == nil else {
            return false
        }
        return components.allSatisfy { component in
            let codings = CodeableConceptView(component["code"])?.codings ?? []
            return codings.contains { $0.system == Catalogue.loinc }
                && component.quantity("valueQuantity")?.value != nil
                && Flag(sentWith: component)?.isCritical != true
        }
    }

    /// The codings by which `Catalogue.analyte(for:)` finds a key.
    private static func matches(_ key: String) -> [TokenMatch] {
        guard let bar = key.firstIndex(of: "|") else {
            return [.exact(system: Catalogue.loinc, code: key), .noSystem(code: key)]
        }
        let system = String(key[..<bar])
        let code = String(key[bar...].dropFirst())
        return system.isEmpty ? [.noSystem(code: code)] : [.exact(system: system, code: code)]
    }

    /// Each matches quantities that are critical for nobody.
    private static func harmlessValues(of analyte: Analyte, in parameter: String) -> [IndexClause] {
        if let scale = analyte.onlyScale {
            return [.quantity(parameter, within: scale.narrowest(.critical))]
        }
        let isTemperature = analyte.ucum == "Cel"
        let fahrenheit: [String] = isTemperature ? ["[degF]", "°F"] : []
        var scales = [String: Analyte.Scale]()
        for unit in [analyte.unit, analyte.ucum] + analyte.otherUnits + fahrenheit {
            let folded: String = Analyte.folded(unit)
            if !folded.isEmpty { scales[unit] = analyte.scale([folded]) }
        }
        return scales.map { unit, scale -> IndexClause in
            // A temperature is in Fahrenheit if either the unit's code or its text says so.
            let alike: [String] = scales.filter { $0.value.offset == scale.offset }.map { $0.key }
            return .all([
                .quantity(parameter, within: scale.narrowest(.critical)),
                .quantity(parameter, unit: unit, texts: isTemperature ? alike : nil),
            ])
        }
    }
}

extension Catalogue {
    /// Later limits would leave most of an adult's results to the screen for all ages.
    private static let childhoodDays = 19 * 365.25

    /// A screen without the limits that a patient has outgrown, by which an adult's normal pulse
    /// would be suspect. It holds for what was measured from the returned age on.
    func criticalScreen(atAge days: Double) -> (screen: CriticalScreen, fromDays: Double) {
        let rules: [RangeRule] = analytes.values.flatMap { $0.rules[.critical] ?? [] }
        let ends: [Double] = rules.compactMap { $0.days?.upperBound }
        let fromDays = ends.filter { $0 <= min(days, Self.childhoodDays) }.max() ?? 0
        let remaining = analytes.mapValues { analyte -> Analyte in
            var analyte = analyte
            analyte.rules[.critical]?.removeAll { ($0.days?.upperBound ?? .infinity) <= fromDays }
            return analyte
        }
        return (CriticalScreen(remaining), fromDays)
    }
}

/// A search by `value-quantity` would convert units by UCUM, and take a unit's text although its
/// code says something else. The catalogue does neither.
extension IndexClause {
    /// All numbers that the value may stand for, as it is written, lie in a range.
    fileprivate static func quantity(_ parameter: String, within range: ValueRange) -> IndexClause {
        // The index keeps a number as an integer that sorts alike.
        func ordinal(_ number: Double) -> Int64 {
            let bits = Int64(bitPattern: (number == 0 ? 0 : number).bitPattern)
            return bits < 0 ? bits ^ Int64.max : bits
        }
        let lowest = ordinal(range.low ?? -Double.infinity)
        let highest = ordinal(range.high ?? Double.infinity)
        return .date(
            parameter: parameter, anyOf: [DateMatch(.equal, lowMs: lowest, highMs: highest)])
    }

    /// The unit's code is this, or else it has no code and this text.
    ///
    /// - Parameter texts: the only ones that may stand beside the code; `nil` for any.
    fileprivate static func quantity(_ parameter: String, unit: String, texts: [String]?)
        -> IndexClause
    {
        var asCode: [IndexClause] = [.codes("c", [unit])]
        if let texts { asCode.append(.any([.missing(parameter: "t", true), .codes("t", texts)])) }
        let asText = IndexClause.all([.missing(parameter: "c", true), .codes("t", [unit])])
        return .group(parameter: parameter + ":unit", .any([.all(asCode), asText]))
    }
}
