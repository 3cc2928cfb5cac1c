import FHIR
import FHIRSearch
package import RecordStore
import SearchIndex

/// Searches that limit what an application may read, as in `patient/Observation.rs?category=…`.
extension RecordIndex {
    /// Whether a scope can be limited by a search.
    package func limits(_ type: String, by query: String) -> Bool {
        scopeClauses(type, query) != nil
    }

    /// A scope's search as index clauses; `nil` if it has unknown or non-filter parameters.
    private func scopeClauses(_ type: String, _ text: String) -> [IndexClause]? {
        guard let pairs = try? QueryString.pairs(text), !pairs.isEmpty,
            let query = try? condition(type: type, pairs, base: nil),
            query.criteria.count == pairs.count
        else { return nil }
        return query.criteria.map(\.clause)
    }

    /// Whether the newest version of a record matches the search of a scope.
    func matches(_ query: String, _ data: AccessedData, isStaff: Bool) throws -> Bool {
        guard let clauses = scopeClauses(data.type, query) else { return false }
        if !isStaff,
            RedactedSearch(parameters: parameters).reveals(.all(clauses), of: data.type)
        {
            return false
        }
        return try ask { try $0.holds(clauses, for: data.record) }
    }
}
