import CairnKit

/// Tells from the index which Observations cannot be critical, so that they need not be opened.
///
/// It MUST match all that `Catalogue.assess` calls critical, for a patient of any age and sex,
/// except a blood pressure that came as one value. What the index cannot judge matches too.
struct CriticalScreen: Sendable {
    /// The index does not have a component's flag, so any of these makes a result suspect.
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
        suspects += Self.componentParameters.map { IndexClause.missing(parameter: $0, false) }
        var values = suspects.count + localCodes.count
        for (key, analyte) in analytes where key == analyte.code {
            guard analyte.rules[.critical] != nil else { continue }
            let codes = ([key] + analyte.otherCodes).flatMap(Self.matches)
            let harmless = Self.harmlessValues(of: analyte)
            suspects.append(.all([.token(parameter: "code", anyOf: codes), .not(.any(harmless))]))
            // Each has a range and at most three values for its unit.
            values += codes.count + 4 * harmless.count
        }
        clause = .any(suspects)
        // The rest is for the query's other clauses.
        fitsQuery = values <= IndexLimits.alternativesMax * 9 / 10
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
    private static func harmlessValues(of analyte: Analyte) -> [IndexClause] {
        if let scale = analyte.onlyScale { return [.quantity(within: scale.narrowest(.critical))] }
        // A temperature is in Fahrenheit if either the unit's code or its text says so.
        guard analyte.ucum != "Cel" else { return [] }
        let units = Set([analyte.unit, analyte.ucum] + analyte.otherUnits)
        return units.compactMap { unit -> IndexClause? in
            let folded: String = Analyte.folded(unit)
            guard !folded.isEmpty, let scale = analyte.scale([folded]) else { return nil }
            return .all([.quantity(within: scale.narrowest(.critical)), .quantity(unit: unit)])
        }
    }
}

/// A search by `value-quantity` would convert units by UCUM, and take a unit's text although its
/// code says something else. The catalogue does neither.
extension IndexClause {
    /// All numbers that the value may stand for, as it is written, lie in a range.
    fileprivate static func quantity(within range: ValueRange) -> IndexClause {
        // The index keeps a number as an integer that sorts alike.
        func ordinal(_ number: Double) -> Int64 {
            let bits = Int64(bitPattern: (number == 0 ? 0 : number).bitPattern)
            return bits < 0 ? bits ^ Int64.max : bits
        }
        let lowest = ordinal(range.low ?? -Double.infinity)
        let highest = ordinal(range.high ?? Double.infinity)
        return .date(
            parameter: "value-quantity", anyOf: [DateMatch(.equal, lowMs: lowest, highMs: highest)])
    }

    /// The unit's code is this, or else it has no code and this text.
    fileprivate static func quantity(unit: String) -> IndexClause {
        let asText = IndexClause.all([.missing(parameter: "c", true), .codes("t", [unit])])
        return .group(parameter: "value-quantity:unit", .any([.codes("c", [unit]), asText]))
    }
}
