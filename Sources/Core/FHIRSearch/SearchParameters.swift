package import FHIR
package import FHIRPath

/// A search parameter of one resource type, ready to index and to search by.
package struct SearchParameter: Sendable {
    enum Source: Sendable {
        case paths([SearchPath])
        case expression(FHIRPathExpression, member: String?)
        /// Its values come from other parameters or from the index's own columns.
        case elsewhere
    }

    /// Its name in a query.
    package let code: String
    package let kind: SearchKind
    /// The types that a reference may name; empty for any.
    package let targets: [String]
    /// The canonical URL of its definition.
    package let url: String?
    /// What its entries are called in the index: several for a union of other parameters.
    package let entryNames: [String]
    let source: Source
    let components: [SearchParameterDefinition.Component]
    let isSingleValued: Bool
    let isInOldIndexes: Bool
    /// Whether its values may be canonical URLs.
    package let hasCanonicals: Bool
    /// `false` for a custom one while existing records are indexed.
    fileprivate(set) var isIndexed = true

    /// A custom parameter.
    ///
    /// - Parameter entryName: must differ from the codes of R4, and change with the expression.
    package init(
        code: String, kind: SearchKind, expression: FHIRPathExpression, entryName: String,
        targets: [String] = [], url: String? = nil
    ) {
        self.code = code
        self.kind = kind
        self.targets = targets
        self.url = url
        entryNames = [entryName]
        source = .expression(expression, member: nil)
        components = []
        isSingleValued = false
        isInOldIndexes = false
        hasCanonicals = true
    }

    fileprivate init(_ definition: SearchParameterDefinition) {
        code = definition.code
        kind = definition.kind
        targets = definition.targets
        url = definition.url
        isSingleValued = definition.isSingleValued
        isInOldIndexes = definition.isInOldIndexes
        var names = [code]
        var components = definition.components
        switch definition.source {
        case .paths(let paths):
            source = ["_id", "_lastUpdated"].contains(code) ? .elsewhere : .paths(paths)
            let canonical = kind == .uri ? ["canonical"] : ["canonical", "uri"]
            hasCanonicals = paths.contains { canonical.contains($0.datatype) }
        case .expression(let text, let member):
            source =
                (try? FHIRPathExpression(text)).map { .expression($0, member: member) }
                ?? .elsewhere
            hasCanonicals = true
        case .union(let codes):
            source = .elsewhere
            hasCanonicals = false
            names = codes
            components = []
        }
        entryNames = names
        self.components = components
    }
}

/// The search parameters that a node knows: those of R4, and its custom ones.
package struct SearchParameters: Sendable {
    /// Those of R4, all indexed.
    package static let standard = SearchParameters()

    /// `false` while the index has only the entries that releases up to 0.4.0 wrote.
    package var isComplete = true
    private var custom: [String: [SearchParameter]] = [:]
    /// By type and code, why a stored definition has no effect.
    private(set) var refusals: [String: [String: String]] = [:]

    private static let definitions: [String: [SearchParameter]] = {
        let tables = SearchTables.shared
        let common = tables.parameters(of: "Resource").map(SearchParameter.init)
        return Dictionary(
            uniqueKeysWithValues: FHIRDefinitions.shared.resourceTypes.map {
                ($0, common + tables.parameters(of: $0).map(SearchParameter.init))
            })
    }()

    /// For each of `definitions`, the members of a resource that its values can come from.
    private static let filters = definitions.mapValues { parameters in
        parameters.map { parameter in
            switch parameter.source {
            case .paths(let paths): KeyFilter(paths)
            case .expression(_, let member): member.map { KeyFilter([Array($0.utf8)]) } ?? .all
            case .elsewhere: KeyFilter([[UInt8]]())
            }
        }
    }

    /// Visits the parameters of a type, except most of those for which a resource has no value.
    func forEach(of type: String, in resource: JSONView, _ visit: (SearchParameter) -> Void) {
        let keys = KeyFilter(of: resource)
        let standard = Self.definitions[type] ?? []
        for (place, filter) in (Self.filters[type] ?? []).enumerated() where filter.mayOverlap(keys)
        {
            visit(standard[place])
        }
        custom[type]?.forEach(visit)
    }

    /// Adds a custom parameter to one type. New versions are indexed by it at once; searches by it
    /// are refused until `isIndexed`.
    package mutating func add(_ parameter: SearchParameter, to type: String, isIndexed: Bool) {
        var parameter = parameter
        parameter.isIndexed = isIndexed
        custom[type, default: []].append(parameter)
    }

    /// Sets the error for searches by `code`, unless a parameter has that code.
    package mutating func refuse(_ code: String, of type: String, because reason: String) {
        refusals[type, default: [:]][code] = reason
    }

    /// The custom parameters of a type.
    package func customParameters(of type: String) -> [SearchParameter] { custom[type] ?? [] }

    /// All of a type, without `_text`, `_content`, `_list` and `_has`, which have no values.
    package func parameters(of type: String) -> [SearchParameter] {
        let standard = Self.definitions[type] ?? []
        return custom[type].map { standard + $0 } ?? standard
    }

    /// Nil where the type has none of this name.
    package func parameter(_ code: String, of type: String) -> SearchParameter? {
        let all = parameters(of: type)
        return all.indices.first { all[$0].code == code }.map { all[$0] }
    }

    /// Whether all records are indexed for a parameter.
    func isIndexed(_ parameter: SearchParameter) -> Bool {
        parameter.isIndexed
            && (isComplete || parameter.isInOldIndexes
                || ["_id", "_lastUpdated"].contains(parameter.code))
    }
}

/// What is appended to the name of a parameter for the entries that serve its modifiers.
enum EntrySuffix {
    static let text = ":text"
    static let identifier = ":identifier"
    static let ofType = ":of-type"
    /// The words of a name after the first.
    static let word = ":word"
    /// A quantity in base units.
    static let canonical = ":ucum"
    /// A quantity's value together with its unit.
    static let unit = ":unit"
    /// The entries of the resource that a Bundle begins with.
    static let first = ":first"
    /// Says that a reference names an embedded resource.
    static let embedded = ":embedded"
    /// The text of a reference to one version, just before the entry of its target.
    static let version = ":version"
}
