import FHIRSearch
import Identity
package import RecordStore

extension RecordReader {
    /// The records of some types in a Patient's compartment that the caller may search. They
    /// include those in which the patient only takes part, which are filed under somebody else,
    /// and those of linked Patients.
    /// As with `list`, `scan` writes the audit events.
    package func list(_ types: Set<String>, inCompartmentOf patient: String) throws -> [FoundRecord]
    {
        let searches = try records.index.parsing { known in
            try SearchQuery.across(
                type: nil, in: SearchQuery.Compartment(type: "Patient", id: patient),
                parameters: [], base: nil, known: known, isLenient: false)
        }
        return try all(plan(searches.filter { types.contains($0.type) })).found
    }

    /// The Provenances of some records that the caller may search, under whomever they are filed.
    package func provenances(targeting targets: [FoundRecord]) throws -> [FoundRecord] {
        try records.provenances(targeting: targets, in: doing(.search).scope)
    }
}
