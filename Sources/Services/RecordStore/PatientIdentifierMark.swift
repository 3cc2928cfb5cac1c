import FHIR
import SearchIndex

/// Internal index entries on a record that has no patient yet: the identifiers by which it names
/// one.
enum PatientIdentifierMark {
    fileprivate static let parameter = "cairn-patient-identifier"

    static func entries(of resource: JSONView, _ row: VersionRow) -> [SearchEntry] {
        // An import files its own Provenance and queue item.
        guard !row.isImportNote else { return [] }
        return PatientCompartment.identifiers(of: resource).map {
            SearchEntry(parameter, .token(system: $0.system, code: $0.value))
        }
    }

    static func identifiers(in entries: [SearchEntry]) -> [(system: String?, value: String)] {
        entries.compactMap { entry in
            guard entry.parameter == parameter, case .token(let system, let value) = entry.value
            else { return nil }
            return (system, value)
        }
    }
}

extension RecordIndex {
    /// The identifiers by which a record without a patient names one.
    package func patientIdentifiers(of row: VersionRow) throws -> [(system: String?, value: String)]
    {
        PatientIdentifierMark.identifiers(in: try ask { try $0.entries(row.record) })
    }

    /// Some records of a type that name a patient by an identifier, and are not filed under her.
    package func namingUnknownPatients(_ type: String, limit: Int) throws -> [FoundRecord] {
        let naming = IndexClause.missing(parameter: PatientIdentifierMark.parameter, false)
        return try rows(IndexQuery(type: type, clauses: [naming], limit: limit), in: .whole)
            .filter { $0.isUnfiled && !$0.row.isPrivate }
    }

    /// This member's Patient that alone has one of these identifiers. Among merged duplicates, it
    /// is the surviving one.
    package func patient(identifiedBy identifiers: [(system: String?, value: String)]) throws
        -> FoundRecord?
    {
        for (system, value) in identifiers {
            let identifier: TokenMatch =
                system.map { .exact(system: $0, code: value) } ?? .noSystem(code: value)
            let named = IndexClause.token(parameter: "identifier", anyOf: [identifier])
            for more in [[ReplacedMark.absent], []] {
                let query = IndexQuery(
                    type: "Patient", clauses: [named, CopyMark.absent] + more, limit: 2)
                let found = try rows(query, in: .whole)
                if found.count == 1 { return found[0] }
            }
        }
        return nil
    }
}
