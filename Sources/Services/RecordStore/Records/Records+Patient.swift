package import FHIR
package import LedgerCore
import SearchIndex
import Vault

/// Links between records and people on the ledger, and versions' ledger positions.
extension Records {
    /// The system of the identifier by which a Patient names the person on the ledger whose own
    /// record it is; its value is that person's id.
    package static let personSystem = "urn:cairn:person"

    /// A person's own Patients at this member: those that name her, and those that were merged with
    /// them. The replaced ones come last.
    package func patients(ofPerson person: Identifier) throws -> [VersionRow] {
        var rows = try resources("Patient", ofPerson: person)
        for other in try rows.flatMap({ try index.merged(with: $0) })
        where !rows.contains(other.row) {
            rows.append(other.row)
        }
        return try replacedLast(rows)
    }

    /// The resources of a type that carry this person's identifier.
    package func resources(_ type: String, ofPerson person: Identifier) throws -> [VersionRow] {
        let own = IndexClause.token(
            parameter: "identifier",
            anyOf: [.exact(system: Records.personSystem, code: "\(person)")])
        let query = IndexQuery(type: type, clauses: [own, CopyMark.absent], limit: 8)
        return try replacedLast(index.rows(query, in: .whole).map(\.row))
    }

    private func replacedLast(_ rows: [VersionRow]) throws -> [VersionRow] {
        guard rows.count > 1 else { return rows }
        let replaced = try rows.filter { try index.isReplaced($0) }
        return rows.filter { !replaced.contains($0) } + replaced
    }

    /// A person's own first resource of a type, for greeting them by name. This read is not
    /// audited.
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

    /// A version's transaction and block height.
    package struct Place: Sendable {
        package let transaction: Digest
        package let height: UInt64
    }

    /// The `Sidecar.patient` for a Patient record. The mapping survives erasure of the Patient
    /// alone, and index rebuilds, so that consents still cover the other records.
    package func subject(ofPatient record: Identifier) throws -> Identifier? {
        let keystore = vault.keystore
        // FHIR ids contain no slash, so this cannot collide with one.
        let name = "Patient/\(record)"
        if let subject = try index.subject(of: record) {
            _ = try keystore.patient(named: name) { subject }
            return subject
        }
        let earlier = try keystore.patient(named: name) { nil }
        if try index.count(ofSubject: earlier) > 0 { return earlier }
        try keystore.forgetPatient(named: name)
        return nil
    }
}

extension IdentifierView {
    /// The person on the ledger, if the identifier's system is `Records.personSystem`.
    package var person: Identifier? {
        value(in: Records.personSystem).flatMap { Identifier(hex: $0) }
    }
}
