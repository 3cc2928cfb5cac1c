package import FHIR

extension SearchParameters {
    /// The search capabilities of some types, listing only fully indexed parameters.
    package func capabilities(of types: [String]) -> SearchCapabilities {
        let searchable = types.map { type in
            let listed = parameters(of: type).filter(isIndexed).map {
                SearchCapabilities.Parameter(
                    name: $0.code, kind: $0.kind, definition: $0.url, targets: $0.targets)
            }
            return (type, listed)
        }
        return SearchCapabilities(
            parameters: Dictionary(uniqueKeysWithValues: searchable), hasFullText: isComplete)
    }
}
