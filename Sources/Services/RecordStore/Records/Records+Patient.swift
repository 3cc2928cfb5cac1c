package import LedgerCore
import SearchIndex

/// Records of people on the ledger, and where versions stand there.
extension Records {
    /// The system of the identifier by which a Patient names the person on the ledger whose own
    /// record it is; its value is that person's id.
    package static let personSystem = "urn:cairn:person"

    /// The patients that are a person's own record at this member: several, where one was
    /// registered twice. What another one replaced comes last.
    package func patients(ofPerson person: Identifier) throws -> [VersionRow] {
        try resources("Patient", ofPerson: person)
    }

    /// The resources of a type that say of themselves that they are this person.
    package func resources(_ type: String, ofPerson person: Identifier) throws -> [VersionRow] {
        let own = IndexClause.token(
            parameter: "identifier",
            anyOf: [.exact(system: Records.personSystem, code: "\(person)")])
        let query = IndexQuery(type: type, clauses: [own, CopyMark.absent], limit: 8)
        let rows = try index.rows(query, in: .whole).map(\.row)
        guard rows.count > 1 else { return rows }
        let replaced = try rows.filter { try index.isReplaced($0) }
        return rows.filter { !replaced.contains($0) } + replaced
    }

    /// What the first resource of a type says that is this person, for greeting them: whoever sees
    /// their own name leaves no note.
    package func introduction(
        _ type: String, of person: Identifier
    ) async throws -> StoredVersion? {
        guard let row = try resources(type, ofPerson: person).first else { return nil }
        return try await open(row)
    }

    /// The versions of a record with the transactions that wrote them, newest first.
    package func ledgerHistory(of record: Identifier) throws -> [(row: VersionRow, place: Place)] {
        try index.places(of: record)
    }

    /// Where a version stands on the ledger.
    package struct Place: Sendable {
        package let transaction: Digest
        package let height: UInt64
    }
}
