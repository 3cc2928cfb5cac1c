import FHIR
package import SearchIndex

/// One `_include` or `_revinclude`.
package struct SearchInclude: Sendable, Hashable {
    /// Most resources that one page includes.
    package static let resourcesMax = 5_000
    /// Most includes of one search.
    package static let includesMax = 32
    /// Most steps from a match to what `:iterate` includes.
    package static let depthMax = 16

    /// A reference parameter of one type.
    package struct Link: Sendable, Hashable {
        package let source: String
        package let entryName: String
        /// The types that it may lead to; empty for any.
        package let targets: [String]
        /// Whether it may name them by their canonical URLs.
        package let hasCanonicals: Bool

        /// Whether it may name a type.
        package func leads(to type: String) -> Bool { targets.isEmpty || targets.contains(type) }

        /// Whether a resource with these entries refers to single versions.
        package func namesVersions(in entries: [SearchEntry]) -> Bool {
            let name = entryName + EntrySuffix.version
            return entries.contains { $0.parameter == name }
        }

        /// What a resource refers to; a canonical URL has no type.
        ///
        /// - Parameter entries: where it `namesVersions`, straight from `SearchIndexer`, because
        ///   the index drops repeated entries.
        package func references(
            in entries: [SearchEntry]
        ) -> [(type: String?, id: String, version: String?)] {
            var references: [(type: String?, id: String, version: String?)] = []
            var version: String?
            let versionName = entryName + EntrySuffix.version
            for entry in entries {
                if entry.parameter == versionName, case .text(let text) = entry.value {
                    version = text.split(separator: "/").last.map(String.init)
                } else if entry.parameter == entryName,
                    case .reference(let type, let id) = entry.value
                {
                    references.append((type, id, version))
                    version = nil
                }
            }
            return references
        }
    }

    /// Whether this is a `_revinclude`.
    package let isReverse: Bool
    /// Whether it also applies to what was included.
    package let isIterative: Bool
    package let links: [Link]
    let name: String

    /// - Parameter value: `Source:parameter`, `Source:parameter:Target`, `Source:*` or `*`.
    init(name: String, value: Substring, known: SearchParameters) throws(SearchError) {
        self.name = name
        isReverse = name.hasPrefix("_revinclude")
        let modifier = name.drop { $0 != ":" }
        isIterative = !modifier.isEmpty
        // `recurse` is its name in STU3, which clients still send.
        guard ["", ":iterate", ":recurse"].contains(modifier) else {
            throw SearchError(.unsupportedModifier, name, "the only modifier is :iterate")
        }
        let parts = value.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        let isType = FHIRDefinitions.shared.isResourceType
        guard value == "*" || (2...3).contains(parts.count) && isType(parts[0]),
            parts.count < 3 || isType(parts[2])
        else {
            throw SearchError(
                .malformedValue, name, "expected Type:parameter, Type:parameter:Type, Type:* or *")
        }
        let code = value == "*" ? "*" : parts[1]
        let target = parts.dropFirst(2).first
        var links: [Link] = []
        for source in value == "*" ? FHIRDefinitions.shared.resourceTypes : [parts[0]] {
            for parameter in known.parameters(of: source)
            where parameter.kind == .reference && [parameter.code, "*"].contains(code) {
                guard known.isIndexed(parameter) else { throw .notIndexed(name) }
                guard target.map(parameter.leads) ?? true else { continue }
                links += parameter.entryNames.map {
                    Link(
                        source: source, entryName: $0,
                        targets: target.map { [$0] } ?? parameter.targets,
                        hasCanonicals: parameter.hasCanonicals)
                }
            }
        }
        guard !links.isEmpty || code == "*" else {
            let codes = known.parameters(of: parts[0]).filter { $0.kind == .reference }.map(\.code)
            throw SearchError(
                .malformedValue, name,
                "no such reference; those of \(parts[0]) are: " + codes.joined(separator: ", "))
        }
        self.links = links
    }

    static func isNamed(_ parameter: String) -> Bool {
        ["_include", "_revinclude"].contains(parameter.prefix { $0 != ":" })
    }

    /// Whether it can apply to the matches of a search of one type.
    func starts(at type: String) -> Bool {
        links.isEmpty || links.contains { isReverse ? $0.leads(to: type) : $0.source == type }
    }
}

extension SearchParameter {
    /// Whether a reference may name a type.
    func leads(to type: String) -> Bool { targets.isEmpty || targets.contains(type) }
}

extension SearchError {
    static func notIndexed(_ name: String) -> SearchError {
        SearchError(.notIndexed, name, "existing records are still being indexed for it")
    }
}
