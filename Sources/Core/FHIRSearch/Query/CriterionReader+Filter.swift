import FHIR
import FHIRPath
import SearchIndex

/// `_filter` becomes the same clauses as other criteria, and so is subject to the same access
/// rules.
extension CriterionReader {
    /// The short names that a filter may use for code systems.
    private static let systems = [
        "loinc": "http://loinc.org", "snomed": "http://snomed.info/sct",
        "rxnorm": "http://www.nlm.nih.gov/research/umls/rxnorm", "ucum": UCUM.system,
    ]

    mutating func filter(_ text: String, of type: String) throws(SearchError) -> IndexClause {
        let expression = try FilterParser.parse(text)
        do {
            return try clause(expression, of: type, isNegated: false)
        } catch  where error.reason == .unknownParameter {
            // Lenient handling would otherwise drop the whole filter for one misspelt name.
            throw SearchError(.malformedValue, FilterParser.name, error.diagnostics)
        }
    }

    /// Negations move down to the comparisons, so that `not(not(…))` is planned and audited as what
    /// it means.
    private mutating func clause(
        _ expression: FilterExpression, of type: String, isNegated: Bool
    ) throws(SearchError) -> IndexClause {
        switch expression {
        case .not(let inner): return try clause(inner, of: type, isNegated: !isNegated)
        case .comparison(let path, let comparison, let value):
            let operand = Operand(text: value, comparison: comparison)
            let found = try clause(type, path[...], operand, name: path, depth: 0)
            return isNegated ? found.negated : found
        case .and(let parts), .or(let parts):
            var clauses: [IndexClause] = []
            for part in parts { clauses.append(try clause(part, of: type, isNegated: isNegated)) }
            let needsAll = if case .and = expression { !isNegated } else { isNegated }
            return needsAll ? .all(clauses) : .any(clauses)
        }
    }

    /// The clause of one comparison.
    mutating func clause(
        _ parameter: SearchParameter, of type: String, _ comparison: FilterOperator,
        _ value: String, name: String
    ) throws(SearchError) -> IndexClause {
        let term = Self.term(value, parameter.kind)
        func plain(_ modifier: String?, _ text: String) throws(SearchError) -> IndexClause {
            try clause(parameter, of: type, modifier: modifier, text, name: name)
        }
        switch (parameter.kind, comparison) {
        case (_, .pr): return try plain("missing", Bool(value).map { String(!$0) } ?? term)
        case (.date, .po):
            let periods = try Terms("eq" + term, name: name).dates().map {
                DateMatch(
                    .approximately, lowMs: $0.lowMs, highMs: $0.highMs, isWallClock: $0.isWallClock)
            }
            if parameter.code == "_lastUpdated" { return .lastUpdated(anyOf: periods) }
            return .anyOf(parameter.entryNames.map { .date(parameter: $0, anyOf: periods) })
        case (.date, _), (.number, _), (.quantity, _):
            guard Terms.prefixes[comparison.rawValue] != nil else { break }
            return try plain(nil, comparison.rawValue + term)
        case (.string, _) where parameter.code != "phonetic":
            _ = try Terms(term, name: name).parts()
            guard let matches = comparison.matches(value) else { break }
            return .string(parameter: parameter.entryNames[0], anyOf: matches)
        case (_, .ne), (.token, .ni):
            let opposite = try clause(
                parameter, of: type, comparison == .ne ? .eq : .in, value, name: name)
            if comparison == .ne, case .token(let entry, let matches, false) = opposite {
                return .otherToken(parameter: entry, than: matches)
            }
            return .all([try plain("missing", "false"), opposite.negated])
        case (_, .eq), (.reference, .re): return try plain(nil, term)
        case (.token, .in): return try plain("in", term)
        case (.token, .ss), (.uri, .sw): return try plain("below", term)
        case (.token, .sb): return try plain("above", term)
        default: break
        }
        throw SearchError(
            .unsupportedModifier, name,
            "\(comparison.rawValue) does not apply to this \(parameter.kind.rawValue) parameter")
    }

    /// A filter's value in the syntax of other criteria.
    private static func term(_ value: String, _ kind: SearchKind) -> String {
        var fields = value.replacing("\\", with: "\\\\").replacing(",", with: "\\,")
            .split(separator: "|", omittingEmptySubsequences: false).map(String.init)
        if [.token, .quantity, .composite].contains(kind) {
            for place in fields.indices.dropLast() {
                fields[place] = systems[fields[place]] ?? fields[place]
            }
        }
        return fields.joined(separator: "|")
    }
}

extension FilterOperator {
    fileprivate func matches(_ text: String) -> [StringMatch]? {
        switch self {
        case .eq: [.equal(text)]
        case .ne: [.before(text), .after(text)]
        case .co: [.contains(text)]
        case .sw: [.prefix(text)]
        case .ew: [.suffix(text)]
        case .gt: [.after(text)]
        case .lt: [.before(text)]
        case .ge: [.equal(text), .after(text)]
        case .le: [.equal(text), .before(text)]
        default: nil
        }
    }
}

extension IndexClause {
    fileprivate var negated: IndexClause {
        switch self {
        case .not(let inner): inner
        case .all(let parts): .any(parts.map(\.negated))
        case .any(let parts): .all(parts.map(\.negated))
        default: .not(self)
        }
    }
}
