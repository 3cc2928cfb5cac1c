import FHIRSearch
import Identity
package import RecordStore
import SearchIndex

extension RecordReader {
    /// The records of some types in a Patient's compartment that the caller may search. They
    /// include those in which the patient only takes part, which are filed under somebody else.
    /// As with `list`, `scan` writes the audit events.
    package func list(_ types: Set<String>, inCompartmentOf patient: String) throws -> [FoundRecord]
    {
        var queries = try records.index.parsing { known in
            try SearchQuery.across(
                type: nil, in: SearchQuery.Compartment(type: "Patient", id: patient),
                parameters: [], base: nil, known: known, isLenient: false)
        }.filter { types.contains($0.type) }.map {
            IndexQuery(type: $0.type, clauses: plan($0).clauses, limit: IndexLimits.pageRowsMax)
        }
        let scope = doing(.search).scope
        var found: [FoundRecord] = []
        while !queries.isEmpty {
            let page = try records.index.page(queries, in: scope)
            found += page.found
            guard let cursor = page.nextCursor else { break }
            for place in queries.indices { queries[place].cursor = cursor }
        }
        return found
    }
}
