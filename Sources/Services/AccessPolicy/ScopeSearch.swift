import FHIR
package import RecordStore
import SearchIndex

/// Searches that limit what an application may read, as in `patient/Observation.rs?category=…`.
enum ScopeSearch {
    /// What must hold; `nil` for what this node does not know, or what is no condition.
    static func clauses(_ type: String, _ text: String) -> [IndexClause]? {
        guard let pairs = try? QueryString.pairs(text), !pairs.isEmpty,
            let query = try? SearchQuery(type: type, parameters: pairs),
            query.criteria.count == pairs.count
        else { return nil }
        return try? SearchPlan.query(query).clauses
    }
}

extension Records {
    /// Whether a scope can be limited by a search.
    package func limits(_ type: String, by query: String) -> Bool {
        ScopeSearch.clauses(type, query) != nil
    }
}

extension RecordIndex {
    /// Whether the newest version of a record matches the search of a scope.
    func matches(_ query: String, _ data: AccessedData) throws -> Bool {
        guard let clauses = ScopeSearch.clauses(data.type, query) else { return false }
        return try ask { try $0.holds(clauses, for: data.record) }
    }
}
