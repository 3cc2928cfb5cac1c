package import FHIR
package import SearchIndex

/// A parsed search of one resource type: criteria that must all hold, and result parameters.
package struct SearchQuery: Sendable {
    /// Decoded names and values, in order.
    package typealias Pairs = [(name: String, value: String)]

    /// Page size where the query names none.
    package static let countDefault = 50
    /// Largest page: bounds the work and the memory of one answer.
    package static let countMax = 1000
    /// Most keys of `_sort`.
    package static let sortKeysMax = 4

    /// The resource type searched.
    package let type: String
    /// All must hold; a repeated parameter gives several.
    package private(set) var criteria: [SearchCriterion] = []
    /// Page size; 0 asks for the total alone.
    package private(set) var count = SearchQuery.countDefault
    /// `_summary`: one of true, text, data, count, false.
    package private(set) var summary: String?
    /// `_elements`.
    package private(set) var elements: [String]?
    /// `_total`: one of none, estimate, accurate.
    package private(set) var total: String?
    package private(set) var sort = IndexSort.creation
    package private(set) var includes: [SearchInclude] = []
    /// The opaque `_cursor` of a next link.
    package private(set) var cursor: String?
    /// The parameters that lenient handling left out.
    package private(set) var ignored: Set<String> = []
    private var reader: CriterionReader
    private var seen: Set<String> = []

    /// Parses parameters. Unknown or malformed ones are refused, for an ignored criterion returns
    /// records that nobody asked for.
    ///
    /// - Parameters:
    ///   - base: references below it are the server's own, and mean the same as `Type/id`.
    ///   - isLenient: `Prefer: handling=lenient`. Unknown parameters go to `ignored`.
    package init(
        type: String, parameters: Pairs, base: ServerBase? = nil,
        known: SearchParameters = .standard, isLenient: Bool = false
    ) throws(SearchError) {
        try self.init(type, parameters, CriterionReader(known: known, base: base), isLenient)
        for include in includes where !include.isIterative && !include.starts(at: type) {
            throw SearchError(
                .malformedValue, include.name, "does not start at \(type); add :iterate")
        }
    }

    init(
        _ type: String, _ parameters: Pairs, _ reader: CriterionReader, _ isLenient: Bool
    ) throws(SearchError) {
        guard FHIRDefinitions.shared.isResourceType(type) else {
            throw SearchError(.unknownType, "", "the resource type is not defined in FHIR R4")
        }
        self.type = type
        self.reader = reader
        for (name, value) in parameters {
            do {
                guard try !control(name, value) else { continue }
                criteria.append(try self.reader.criterion(type: type, name: name, value: value))
            } catch  where isLenient && error.reason == .unknownParameter {
                ignored.insert(name)
            }
        }
    }

    /// The parameters that have a value: a search ignores the others, as FHIR demands. A condition
    /// or a scope must not, because it would then match more than its author meant.
    package static func withoutEmpty(_ parameters: Pairs) -> Pairs {
        parameters.filter { !$0.value.isEmpty }
    }

    /// The value of `_count`, capped; `nil` where it is not a whole number.
    package static func pageSize(_ text: String, atMost limit: Int = countMax) -> Int? {
        guard !text.isEmpty, text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) else {
            return nil
        }
        return min(Int(text) ?? limit, limit)
    }

    /// Whether no entries are wanted.
    package var isCountOnly: Bool { summary == "count" || count == 0 }

    /// The criteria in canonical order, for comparing conditional requests.
    package var canonicalCriteria: String {
        criteria.map(\.source).sorted().joined(separator: "&")
    }

    /// The same as a query of the index.
    package var indexQuery: IndexQuery {
        var query = IndexQuery(
            type: type, clauses: criteria.map(\.clause), sort: sort, limit: max(1, count),
            cursor: cursor, wantsTotal: total != "none", countOnly: isCountOnly)
        query.countsFewOnly = !needsTotal
        return query
    }

    /// Whether the answer must have a total, however many records match.
    package var needsTotal: Bool { isCountOnly || total == "accurate" }

    /// Whether a resource with these entries matches. References are not followed.
    package func matches(_ entries: [SearchEntry]) -> Bool {
        criteria.allSatisfy { $0.clause.holds(for: entries) }
    }

    /// The sets of codes that criteria name. Until `resolve` these are taken to be empty.
    package var codeSets: Set<CodeSet> { reader.unresolved }

    /// Rebuilds the criteria with the expanded code sets.
    package mutating func resolve(_ sets: [CodeSet: [TokenMatch]]) throws(SearchError) {
        reader = CriterionReader(known: reader.known, base: reader.base, codeSets: sets)
        for place in criteria.indices {
            guard let (name, value) = criteria[place].pair else { continue }
            criteria[place] = try reader.criterion(type: type, name: name, value: value)
        }
    }

    /// Refuses criteria that look beyond the resource itself: scopes are tested on one resource
    /// at a time.
    package func requireSelfContained() throws(SearchError) {
        guard let name = reader.firstLink else { return }
        throw SearchError(
            .unsupportedModifier, name, "chains and terminology are supported in searches only")
    }

    mutating func add(_ criterion: SearchCriterion) { criteria.append(criterion) }

    /// A copy with one more condition, which no parameter expresses.
    package func requiring(_ clause: IndexClause) -> SearchQuery {
        var query = self
        query.add(SearchCriterion(code: "", modifier: nil, clause: clause))
        return query
    }

    func ignoring(_ names: Set<String>) -> SearchQuery {
        var query = self
        query.ignored = names
        return query
    }

    /// Handles a result parameter such as `_count`; false for a criterion.
    private mutating func control(_ name: String, _ value: String) throws(SearchError) -> Bool {
        func one(of values: String...) throws(SearchError) -> String {
            guard values.contains(value) else {
                let expected = values.joined(separator: ", ")
                throw SearchError(.malformedValue, name, "expected one of \(expected)")
            }
            return value
        }
        switch name {
        case "_count":
            guard let number = Self.pageSize(value) else {
                throw SearchError(.malformedValue, name, "expected a whole number")
            }
            count = number
        case "_summary": summary = try one(of: "true", "text", "data", "count", "false")
        case "_elements":
            elements = (elements ?? []) + value.split(separator: ",").map(String.init)
            return true
        case "_total": total = try one(of: "none", "estimate", "accurate")
        // Sent by the Python client fhirpy.
        case "_totalMethod":
            _ = try one(of: "count")
            total = "accurate"
        case "_sort": sort = try reader.sort(value, of: type)
        case "_cursor":
            guard !value.isEmpty else { throw SearchError(.malformedValue, name, "empty") }
            cursor = value
        case "_format": _ = try one(of: "json", "application/json", "application/fhir+json")
        case "_contained": _ = try one(of: "false")
        case "_containedType": _ = try one(of: "container", "contained")
        default:
            guard SearchInclude.isNamed(name) else { return false }
            for part in value.split(separator: ",") {
                guard includes.count < SearchInclude.includesMax else {
                    throw SearchError(
                        .tooMany, name, "more than \(SearchInclude.includesMax) includes")
                }
                let include = try SearchInclude(name: name, value: part, known: reader.known)
                includes.append(include)
            }
            return true
        }
        guard seen.insert(name).inserted else {
            throw SearchError(.repeated, name, "may be given only once")
        }
        return true
    }
}

extension CriterionReader {
    fileprivate func sort(_ value: String, of type: String) throws(SearchError) -> IndexSort {
        if value == "_lastUpdated" { return .lastUpdatedAscending }
        if value == "-_lastUpdated" { return .lastUpdatedDescending }
        let parts = value.split(separator: ",", omittingEmptySubsequences: false)
        guard parts.count <= SearchQuery.sortKeysMax else {
            throw SearchError(.tooMany, "_sort", "more than \(SearchQuery.sortKeysMax) keys")
        }
        var keys: [SortKey] = []
        for part in parts {
            let isDescending = part.hasPrefix("-")
            let parameter = try parameter(
                String(part.dropFirst(isDescending ? 1 : 0)), of: type, name: "_sort")
            let values: SortKey.Values
            switch parameter.kind {
            case _ where parameter.code == "_id": values = .fhirId
            case _ where parameter.code == "_lastUpdated": values = .lastUpdated
            case .quantity:
                // In base units; those without a UCUM unit follow.
                let canonical = parameter.entryNames.map { $0 + EntrySuffix.canonical }
                keys.append(
                    SortKey(
                        .ranges(canonical), isDescending: isDescending,
                        isSingleValued: parameter.isSingleValued))
                values = .ranges(parameter.entryNames)
            case .date, .number: values = .ranges(parameter.entryNames)
            case .string where parameter.code != "phonetic": values = .strings(parameter.entryNames)
            case .string, .token, .uri, .reference: values = .codes(parameter.entryNames)
            case .composite, .special:
                throw SearchError(.malformedValue, "_sort", "\(parameter.code) has no order")
            }
            keys.append(
                SortKey(
                    values, isDescending: isDescending, isSingleValued: parameter.isSingleValued))
        }
        return .keys(keys)
    }
}
