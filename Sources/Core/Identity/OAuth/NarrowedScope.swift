/// The part of a grant that a refresh request asks for (RFC 6749 section 6).
struct NarrowedScope {
    /// The scopes as the client wrote them.
    let words: [String]
    let scope: TokenScope

    /// Reads a space-separated list; `nil` if it is empty or exceeds the grant.
    ///
    /// - Parameter isSearch: whether the node supports the search filter of a scope.
    init?(_ text: String, of grant: ApplicationGrant, isSearch: (String, String) -> Bool) {
        let granted = grant.words.compactMap { TokenScope.Grant($0[...]) }
        var seen = Set<Substring>()
        let words = text.split(separator: " ").filter { seen.insert($0).inserted }
        var grants: [TokenScope.Grant] = []
        for word in words {
            if let asked = TokenScope.Grant(word) {
                guard grants.count < AskedScopes.grantsMax, asked.isCovered(by: granted),
                    asked.query.map({ isSearch(asked.type, $0) }) ?? true
                else { return nil }
                grants.append(asked)
            } else if !grant.words.contains(String(word)) {
                return nil
            }
        }
        guard !words.isEmpty else { return nil }
        // `fhirUser` implies reading the user's own resource, which no other scope names.
        if seen.contains("fhirUser") {
            grants += grant.scope.grants.filter { !granted.contains($0) }
        }
        self.words = words.map(String.init)
        scope = TokenScope(client: grant.scope.client, grants: grants, patient: grant.scope.patient)
    }
}

extension TokenScope.Grant {
    /// Whether other scopes of the same context together permit all that this one does.
    fileprivate func isCovered(by others: [Self]) -> Bool {
        let wider = others.filter {
            $0.context == context && ($0.type == "*" || $0.type == type)
                && ($0.query == nil || $0.query == query)
        }
        return interactions.isSubset(of: wider.reduce([]) { $0.union($1.interactions) })
    }
}
