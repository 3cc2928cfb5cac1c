import AccessPolicy
import Consent
import Contracts
import Directory
import FHIR
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Vault
import VaultSharing

/// A local Patient whom the caller is, or is guardian of.
struct Account: Sendable {
    let row: VersionRow
    /// As `Sidecar.patient` has them.
    let subject: Identifier
    /// The caller.
    let person: Identifier
    let isWard: Bool

    var path: String { "/patients/\(row.fhirID)" }
}

/// Another member's `PortalConsent` for an account.
struct Connection: Sendable {
    let id: Digest
    let member: Identifier
    let memberName: String
    /// The caller's person at that member.
    let person: Identifier
}

/// Finds accounts, and what belongs to them, for the home member's pages and for the custodian.
struct Accounts {
    let node: CairnNode

    private var records: Records { node.records }

    /// The caller's own Patients, then their wards'.
    func all(of caller: Caller) throws -> [Account] {
        let own = try node.access.own(caller)
        guard !own.isEmpty else { return [] }
        let selves = caller.holds(.patient) ? try records.patients(ofPerson: caller.person) : []
        let others = try own.keys.sorted().flatMap {
            try records.index.records(ofSubject: $0, type: "Patient")
        }.filter { row in !row.deleted && !selves.contains { $0.record == row.record } }
        return try (selves.map { ($0, false) } + others.map { ($0, true) }).compactMap {
            row, isWard in
            try records.index.subject(of: row.record).map {
                Account(row: row, subject: $0, person: caller.person, isWard: isWard)
            }
        }
    }

    /// An account's connections that are in force, by the name of their member.
    func connections(of account: Account) throws -> [Connection] {
        let (shares, keystore) = (node.access.shares, records.vault.keystore)
        let named = try shares.named.shares(naming: account.person) { id in
            guard let terms = shares.share(id).flatMap({ Digest($0.terms) }) else { return nil }
            return try keystore.terms(terms)?.terms.madeMs
        }
        return try named.keys.compactMap { id in
            guard let share = shares.share(id), !share.isOver(atMs: node.access.clock()),
                try keystore.shareTerms(share.terms)?.connects(account.subject) == true,
                let member = Identifier(share.custodian), let person = Identifier(share.opener)
            else { return nil }
            return Connection(
                id: id, member: member, memberName: try memberName(member), person: person)
        }.sorted { ($0.memberName, $0.id) < ($1.memberName, $1.id) }
    }

    func memberName(_ member: Identifier) throws -> String {
        try records.state.member(member)?.description_p.name ?? "\(member)"
    }

    /// How a ward is recognised at another member.
    func ward(_ row: VersionRow) async throws -> PortalCall.Ward {
        let stored = try await records.open(row, isDecided: true, room: nil)
        let patient = try stored.parsed()
        let name = patient.names.first
        let given = name?.given ?? []
        return PortalCall.Ward(
            birthDate: patient["birthDate"]?.string ?? "",
            familyName: name?.family?.lowercased() ?? "",
            givenNames: given.joined(separator: " ").lowercased().split(separator: " ")
                .map(String.init),
            birthOrder: patient["multipleBirthInteger"]?.integer)
    }

    /// The caller's ward with this description. Both members ask, since either may have only one of
    /// two twins.
    ///
    /// - Throws: `NodeError.conflict` if another of their wards could be meant.
    func account(of caller: Caller, ward wanted: PortalCall.Ward) async throws -> Account? {
        var similar: [(account: Account, ward: PortalCall.Ward)] = []
        for account in try all(of: caller) where account.isWard {
            let ward = try await ward(account.row)
            if ward.resembles(wanted) { similar.append((account, ward)) }
        }
        guard similar.count <= 1, !wanted.birthDate.isEmpty, !wanted.givenNames.isEmpty else {
            throw NodeError(
                .conflict,
                "the records at \(try memberName(node.identity.member)) do not identify this child",
                hint: "ask both members to record all given names, birth date and birth order")
        }
        return similar.first { $0.ward == wanted }?.account
    }

    /// People and care teams that rules are chosen from and named by.
    static let choicesMax = 500

    /// The consents and objections that are in force for a local patient, as sentences.
    func rules(of account: Account, _ reader: RecordReader) async throws -> [PortalCall.Rule] {
        let known = try await node.access.consents.all(
            of: account.row.fhirID, for: account.person, as: reader)
        guard !known.isEmpty else { return [] }
        let members = try node.peers.members()
        let choices = try await node.access.careDirectory.choices(atMost: Self.choicesMax)
        return known.map {
            PortalCall.Rule(
                id: "\($0.id)",
                sentence: ConsentWords.sentence($0.draft, members, choices)
                    + ConsentWords.speaker($0))
        }
    }
}
