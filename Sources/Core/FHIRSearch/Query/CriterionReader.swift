import FHIR
import SearchIndex

/// What the parameter at the end of a chain is compared with.
struct Operand {
    let text: String
    /// Set within `_filter`, where the text is one value without a prefix.
    var comparison: FilterOperator?
}

/// Parses criterion names: parameters, modifiers and chains.
struct CriterionReader: Sendable {
    /// Most clauses of one search. A chain through references to any type multiplies them.
    static let clausesMax = 2_000
    /// Levels of a hierarchy that `:above` and `:below` follow.
    static let hierarchyDepthMax = 8

    let known: SearchParameters
    let base: ServerBase?
    var codeSets: [CodeSet: [TokenMatch]] = [:]
    var unresolved: Set<CodeSet> = []
    /// The first criterion that needs data outside the resource: a chain or terminology.
    var firstLink: String?
    var clauses = 0

    mutating func criterion(
        type: String, name: String, value: String
    ) throws(SearchError) -> SearchCriterion {
        guard !value.isEmpty else { throw SearchError(.malformedValue, name, "empty") }
        if name == FilterParser.name {
            return SearchCriterion(
                code: name, modifier: nil, clause: try filter(value, of: type), pair: (name, value))
        }
        let code = String(name.prefix { $0 != ":" && $0 != "." })
        let isReference = known.parameter(code, of: type)?.kind == .reference
        let rest = String(name.dropFirst(code.count + 1))
        let isPlain = rest.isEmpty || isReference && FHIRDefinitions.shared.isResourceType(rest)
        let value = isReference && isPlain ? own(value) : value
        return SearchCriterion(
            code: code, modifier: isPlain ? nil : rest,
            clause: try clause(type, name[...], Operand(text: value), name: name, depth: 0),
            pair: (name, value))
    }

    /// Looks up a parameter; throws if it is unknown or not yet indexed.
    func parameter(
        _ code: String, of type: String, name: String
    ) throws(SearchError) -> SearchParameter {
        guard let parameter = known.parameter(code, of: type) else {
            if let reason = known.refusals[type]?[code] {
                throw SearchError(.unknownParameter, name, reason)
            }
            let codes = known.parameters(of: type).map(\.code).joined(separator: ", ")
            throw SearchError(
                .unknownParameter, name, "not supported for \(type), which supports \(codes)")
        }
        guard known.isIndexed(parameter) else { throw .notIndexed(name) }
        return parameter
    }

    /// The same value, its references to the server's own resources written as `Type/id`.
    func own(_ value: String) -> String {
        guard let base else { return value }
        return EscapedText.split(value, at: ",").map { part in
            let text = String(decoding: part, as: UTF8.self)
            guard let own = base.resource(text), case .relative(_, _, nil) = ReferenceTarget(own)
            else { return text }
            return own
        }.joined(separator: ",")
    }

    /// - Parameters:
    ///   - path: what is left of the criterion's `name`.
    ///   - depth: the references that were followed to get to `type`.
    mutating func clause(
        _ type: String, _ path: Substring, _ value: Operand, name: String, depth: Int
    ) throws(SearchError) -> IndexClause {
        clauses += depth == 0 ? 1 : 1 + value.text.utf8.count / 64
        guard clauses <= Self.clausesMax else {
            throw SearchError(
                .tooMany, name, "the chain reaches too many types; name one at each step")
        }
        guard depth <= SearchCriterion.chainDepthMax else {
            throw SearchError(
                .tooMany, name, "a chain may follow \(SearchCriterion.chainDepthMax) references")
        }
        if path.hasPrefix("_has:") {
            return try reverse(type, path, value, name: name, depth: depth)
        }
        if path == "_list" {
            return try reverse(type, "_has:List:item:_id", value, name: name, depth: depth)
        }
        if path == "_text" || path == "_content" {
            guard known.isComplete else { throw .notIndexed(name) }
            let names = [FullText.narrative] + (path == "_text" ? [] : [FullText.content])
            if let other = value.comparison, other != .eq, other != .co {
                throw SearchError(.unsupportedModifier, name, "the operators are eq and co")
            }
            return try TextQuery.clause(value.text, in: names, name: name)
        }
        let head = path.prefix { $0 != "." }
        let code = head.prefix { $0 != ":" }
        let modifier = code.count < head.count ? String(head.dropFirst(code.count + 1)) : nil
        let parameter = try parameter(String(code), of: type, name: name)
        guard head.count < path.count else {
            guard let comparison = value.comparison else {
                return try clause(parameter, of: type, modifier: modifier, value.text, name: name)
            }
            guard modifier == nil else {
                throw SearchError(.unsupportedModifier, name, "use an operator, not a modifier")
            }
            return try clause(parameter, of: type, comparison, value.text, name: name)
        }
        guard parameter.kind == .reference else {
            throw SearchError(.unknownParameter, name, "\(code) is not a reference of \(type)")
        }
        let rest = path.dropFirst(head.count + 1)
        return try chain(parameter, to: modifier, rest, value, name: name, depth: depth)
    }

    /// Matches if any target does, over all target types that have the next parameter.
    private mutating func chain(
        _ parameter: SearchParameter, to type: String?, _ rest: Substring, _ value: Operand,
        name: String, depth: Int
    ) throws(SearchError) -> IndexClause {
        let all =
            parameter.targets.isEmpty ? FHIRDefinitions.shared.resourceTypes : parameter.targets
        guard type.map(all.contains) ?? true else {
            throw SearchError(
                .unsupportedModifier, name, "\(parameter.code) has no such target type")
        }
        var alternatives: [IndexClause] = []
        var failure: SearchError?
        for target in type.map({ [$0] }) ?? all {
            let inner: IndexClause
            do {
                inner = try clause(target, rest, value, name: name, depth: depth + 1)
            } catch  where error.reason != .tooMany && error.reason != .notIndexed {
                if failure?.reason ?? .unknownParameter == .unknownParameter { failure = error }
                continue
            }
            if EntryCollector.firstResources[parameter.entryNames[0]] == target {
                guard !rest.contains("_has:"), !rest.hasSuffix("_list") else {
                    throw SearchError(.tooMany, name, "a chain into a Bundle cannot be reversed")
                }
                let first = parameter.entryNames[0] + EntrySuffix.first
                return .anyOf([.group(parameter: first, inner)] + inner.chains(leaving: first))
            }
            alternatives += parameter.links(to: target).map { .chain($0, inner) }
        }
        if alternatives.isEmpty, let failure { throw failure }
        firstLink = firstLink ?? name
        return .anyOf(alternatives)
    }

    /// `_has:Source:reference:rest`.
    private mutating func reverse(
        _ type: String, _ path: Substring, _ value: Operand, name: String, depth: Int
    ) throws(SearchError) -> IndexClause {
        let parts = path.split(separator: ":", maxSplits: 3, omittingEmptySubsequences: false)
        guard parts.count == 4, FHIRDefinitions.shared.isResourceType(String(parts[1])) else {
            throw SearchError(.malformedValue, name, "expected _has:Type:reference:parameter")
        }
        let source = String(parts[1])
        let parameter = try parameter(String(parts[2]), of: source, name: name)
        guard parameter.kind == .reference, parameter.leads(to: type) else {
            throw SearchError(
                .malformedValue, name, "\(parameter.code) of \(source) does not refer to \(type)")
        }
        let inner = try clause(source, parts[3], value, name: name, depth: depth + 1)
        firstLink = firstLink ?? name
        return .anyOf(parameter.links(to: source).map { .reverseChain($0, inner) })
    }

    /// `:above` and `:below` on a reference: the resource itself, or one of its ancestors or
    /// descendants.
    mutating func hierarchy(
        _ parameter: SearchParameter, of target: ReferenceMatch, isBelow: Bool, name: String
    ) throws(SearchError) -> IndexClause {
        let type = target.type ?? (parameter.targets.count == 1 ? parameter.targets[0] : "")
        let parent = known.parameters(of: type).first {
            ["partof", "part-of", "parent"].contains($0.code) && $0.leads(to: type)
        }
        guard let parent else {
            throw SearchError(.malformedValue, name, "expected Type/id of a type with a hierarchy")
        }
        guard known.isIndexed(parent) else { throw .notIndexed(name) }
        clauses += Self.hierarchyDepthMax
        firstLink = firstLink ?? name
        var level = IndexClause.fhirId(anyOf: [target.id])
        for _ in 0..<Self.hierarchyDepthMax {
            let link = IndexLink(parameter: parent.entryNames[0], type: type)
            let next: IndexClause = isBelow ? .chain(link, level) : .reverseChain(link, level)
            level = .any([.fhirId(anyOf: [target.id]), next])
        }
        return .anyOf(parameter.links(to: type).map { .chain($0, level) })
    }
}

extension SearchParameter {
    fileprivate func links(to type: String) -> [IndexLink] {
        entryNames.map { IndexLink(parameter: $0, type: type, hasCanonicals: hasCanonicals) }
    }
}
