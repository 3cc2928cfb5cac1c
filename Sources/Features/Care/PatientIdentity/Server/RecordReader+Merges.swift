package import AccessPolicy
package import LedgerCore
package import RecordStore
import SearchIndex

extension RecordReader {
    /// Records the caller's decision that one Patient replaces another. It can be repeated.
    package func merge(patient duplicate: String, into survivor: String) async throws {
        try await LinkEditor(reader: self).perform(.merge, duplicate, survivor)
    }

    /// The subjects of a Patient and of this member's Patients that were merged into it.
    package func subjects(mergedInto patient: VersionRow) throws -> [Identifier] {
        // Most Patients replace nobody, which is much quicker to find out than their links.
        let link = ReferenceMatch(type: "Patient", id: patient.fhirID)
        let query = IndexQuery(
            type: "Patient", clauses: [.reference(parameter: "link", anyOf: [link])], limit: 1)
        let person =
            try records.index.rows(query, in: .whole).isEmpty
            ? [] : links.person(of: patient.record)
        let merged = person.filter { !$0.isCopy && $0.isReplaced }.map(\.record)
        return try ([patient.record] + merged).compactMap { try records.index.subject(of: $0) }
    }
}
