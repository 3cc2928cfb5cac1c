import FHIR
import SearchIndex

extension CriterionReader {
    /// The clause of one parameter with its modifier and its comma-separated values.
    mutating func clause(
        _ parameter: SearchParameter, of type: String, modifier: String?, _ value: String,
        name: String
    ) throws(SearchError) -> IndexClause {
        let terms = try Terms(parameter.kind == .reference ? own(value) : value, name: name)
        let names = parameter.entryNames
        if modifier == "missing" { return try missing(parameter, terms) }
        // Older indexes lack the entries for these modifiers.
        if !known.isComplete, ["text", "of-type", "identifier"].contains(modifier) {
            throw .notIndexed(name)
        }
        switch (parameter.kind, modifier) {
        case (_, nil) where parameter.code == "_id": return .fhirId(anyOf: try terms.ids())
        case (_, "not") where parameter.code == "_id": return .not(.fhirId(anyOf: try terms.ids()))
        case (_, nil) where parameter.code == "_lastUpdated":
            return .lastUpdated(anyOf: try terms.dates())
        case (.token, _) where parameter.code != "_id": return try token(names, modifier, terms)
        case (.string, nil) where parameter.code == "phonetic":
            let alternatives = terms.texts.map { text in
                let codes = Soundex.codes(of: text)
                return IndexClause.allOf(
                    (codes.isEmpty ? [text] : codes).map {
                        .token(parameter: names[0], anyOf: [.noSystem(code: $0)])
                    })
            }
            return .anyOf(alternatives)
        case (.string, _) where parameter.code != "phonetic":
            return try string(parameter, modifier, terms)
        case (.reference, _): return try reference(parameter, modifier, terms)
        case (.uri, nil), (.uri, "above"), (.uri, "below"):
            var matches = try terms.uris(modifier)
            // A canonical URL without a version means any.
            if modifier == nil, parameter.hasCanonicals {
                matches += terms.texts.map { .prefix($0 + "|") }
            }
            return .anyOf(names.map { .token(parameter: $0, anyOf: matches) })
        case (.date, nil), (.number, nil), (.quantity, nil):
            var alternatives: [IndexClause] = []
            for entry in names { alternatives.append(try terms.clause(parameter.kind, entry)) }
            return .anyOf(alternatives)
        case (.composite, nil):
            var alternatives: [IndexClause] = []
            for entry in names {
                let components = known.parameter(entry, of: type)?.components ?? []
                alternatives += try terms.composites(entry, components)
            }
            return .anyOf(alternatives)
        case (.special, nil): return .anyOf(try terms.positions(names[0]))
        default: throw terms.unsupportedModifier
        }
    }

    private func missing(
        _ parameter: SearchParameter, _ terms: Terms
    ) throws(SearchError) -> IndexClause {
        guard terms.texts.allSatisfy(["true", "false"].contains) else {
            throw terms.malformed("expected true or false")
        }
        let isMissing = terms.texts.contains("true")
        // Every record has these, and they are not index entries.
        if ["_id", "_lastUpdated"].contains(parameter.code) {
            return isMissing ? .any([]) : .all([])
        }
        // A text-only concept, an identifier-only reference or a contained target is not missing.
        let suffixes = ["", EntrySuffix.text, EntrySuffix.identifier, EntrySuffix.embedded]
        let clauses = parameter.entryNames.flatMap { name in
            suffixes.map { IndexClause.missing(parameter: name + $0, isMissing) }
        }
        return isMissing ? .allOf(clauses) : .anyOf(clauses)
    }

    private mutating func token(
        _ names: [String], _ modifier: String?, _ terms: Terms
    ) throws(SearchError) -> IndexClause {
        let matches: [TokenMatch]
        switch modifier {
        case nil, "not": matches = try terms.tokens()
        case "text":
            let texts = try terms.parts()
            return .anyOf(names.map { .text(parameter: $0 + EntrySuffix.text, anyOf: texts) })
        case "of-type": return .anyOf(try terms.typedIdentifiers(names[0]))
        case "in", "not-in": matches = codes(of: terms.texts.map { .valueSet($0) }, terms.name)
        case "above", "below":
            var found: [TokenMatch] = []
            for token in try terms.tokens() {
                switch token {
                case .exact(let system, let code):
                    let set: CodeSet =
                        modifier == "above"
                        ? .above(system: system, code: code) : .below(system: system, code: code)
                    found += codes(of: [set], terms.name)
                // `:below` a media type also matches it with parameters, and `text/xml` for `text`.
                case .anySystem(let code) where modifier == "below" && Self.isMediaType(names[0]):
                    found += [token, .prefix(code + ";"), .prefix(code + "/")]
                default: throw terms.malformed("expected system|code")
                }
            }
            matches = found
        default: throw terms.unsupportedModifier
        }
        let isNegated = modifier == "not" || modifier == "not-in"
        let clauses = names.map {
            IndexClause.token(parameter: $0, anyOf: matches, negated: isNegated)
        }
        return isNegated ? .allOf(clauses) : .anyOf(clauses)
    }

    private static func isMediaType(_ code: String) -> Bool {
        ["contenttype", "format", "payload"].contains(code)
    }

    private mutating func codes(of sets: [CodeSet], _ name: String) -> [TokenMatch] {
        firstLink = firstLink ?? name
        unresolved.formUnion(sets.filter { codeSets[$0] == nil })
        return sets.flatMap { codeSets[$0] ?? [] }
    }

    private func string(
        _ parameter: SearchParameter, _ modifier: String?, _ terms: Terms
    ) throws(SearchError) -> IndexClause {
        let entry = parameter.entryNames[0]
        switch modifier {
        case "exact": return .string(parameter: entry, anyOf: terms.texts.map { .exact($0) })
        case "contains", "text":
            return .string(parameter: entry, anyOf: try terms.parts().map { .contains($0) })
        case nil: break
        default: throw terms.unsupportedModifier
        }
        let prefixes = terms.texts.map { StringMatch.prefix($0) }
        guard parameter.mayHaveNames else { return .string(parameter: entry, anyOf: prefixes) }
        guard known.isComplete else {
            return .string(parameter: entry, anyOf: terms.texts.map { .word($0) })
        }
        return .any(
            [entry, entry + EntrySuffix.word].map { .string(parameter: $0, anyOf: prefixes) })
    }

    private mutating func reference(
        _ parameter: SearchParameter, _ modifier: String?, _ terms: Terms
    ) throws(SearchError) -> IndexClause {
        let entry = parameter.entryNames[0]
        let implied = parameter.code == "patient" ? "Patient" : nil
        switch modifier {
        case "identifier":
            return .token(parameter: entry + EntrySuffix.identifier, anyOf: try terms.tokens())
        case "above", "below":
            var alternatives: [IndexClause] = []
            for target in try terms.references(type: nil, implied: implied) {
                guard !ReferenceTarget.isID(target.id) else {
                    alternatives.append(
                        try hierarchy(
                            parameter, of: target, isBelow: modifier == "below", name: terms.name))
                    continue
                }
                guard modifier == "below" else { throw terms.malformed("expected Type/id") }
                // Below `url|1` is `url|1.2`.
                let versions = target.extended(by: target.id.contains("|") ? "." : "|")
                alternatives.append(.reference(parameter: entry, anyOf: [target, versions]))
            }
            return .anyOf(alternatives)
        default:
            guard modifier.map(FHIRDefinitions.shared.isResourceType) ?? true else {
                throw terms.unsupportedModifier
            }
            let targets = try terms.references(type: modifier, implied: implied)
            // A canonical URL without a version means any.
            let versions = targets.filter {
                parameter.hasCanonicals && !ReferenceTarget.isID($0.id)
            }
            return .reference(
                parameter: entry, anyOf: targets + versions.map { $0.extended(by: "|") })
        }
    }
}

extension SearchParameter {
    /// Whether values may be parts of a HumanName.
    fileprivate var mayHaveNames: Bool {
        guard case .paths(let paths) = source else { return true }
        return paths.contains { $0.isInName || $0.datatype == "HumanName" }
    }
}

extension ReferenceMatch {
    /// Matches targets that start with this one followed by `separator`.
    fileprivate func extended(by separator: String) -> ReferenceMatch {
        var match = ReferenceMatch(type: nil, id: id + separator)
        match.isPrefix = true
        return match
    }
}
