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
        return try await open(row, for: .bookkeeping)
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

/// The accounts of merged Patients.
extension Records {
    /// The people whose own Patient this is, or one that was merged with it.
    package func accounts(of patient: VersionRow) throws -> [Identifier] {
        let rows = try [patient] + index.merged(with: patient).map(\.row)
        let people = try rows.flatMap { row in try index.ask { try $0.entries(row.record) } }
            .compactMap { entry -> Identifier? in
                guard entry.parameter == "identifier",
                    case .token(Records.personSystem, let id) = entry.value
                else { return nil }
                return Identifier(hex: id)
            }
        return Set(people).sorted()
    }

    /// Of a subject and those merged with it, the ones that a person would still be, or be related
    /// to, if the merges were undone. What she signs for good is filed there.
    package func subjects(naming person: Identifier, mergedWith subject: Identifier) throws
        -> [Identifier]
    {
        let merged = try index.merged(with: subject)
        guard !merged.isEmpty else { return [subject] }
        let named = try ["Patient", GuardianMark.type]
            .flatMap { try resources($0, ofPerson: person) }
            .compactMap { try index.subject(of: $0.record) }
        let own = ([subject] + merged).filter(named.contains)
        return own.isEmpty ? [subject] : own
    }
}
