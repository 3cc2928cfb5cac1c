package import CairnKit
import Consent
import Directory

/// A local Patient whom the caller is, or is guardian of.
package struct Account: Sendable {
    package let row: VersionRow
    /// As `Sidecar.patient` has them.
    package let subject: Identifier
    /// The caller.
    package let person: Identifier
    package let isWard: Bool

    package init(row: VersionRow, subject: Identifier, person: Identifier, isWard: Bool) {
        self.row = row
        self.subject = subject
        self.person = person
        self.isWard = isWard
    }

    /// What names this account in a `PortalConsent`.
    var token: Digest { PortalConsent.token(subject: subject, person: person) }

    /// The path of the patient's chart.
    package var path: String { "/patients/\(row.fhirID)" }
}

/// Another member's `PortalConsent` for an account.
package struct Connection: Sendable {
    package let id: Digest
    package let member: Identifier
    package let memberName: String
    /// The caller's person at that member.
    let person: Identifier
}

/// Finds accounts, and what belongs to them, for the home member's pages and for the custodian.
package struct Accounts {
    let node: CairnNode

    package init(node: CairnNode) { self.node = node }

    private var records: Records { node.records }

    /// The caller's own Patients, then their wards'.
    package func all(of caller: Caller) throws -> [Account] {
        let own = try node.access.own(caller)
        guard !own.isEmpty else { return [] }
        let selves = caller.holds(.patient) ? try records.patients(ofPerson: caller.person) : []
        let others = try own.keys.sorted().flatMap {
            try records.index.records(ofSubject: $0, type: "Patient")
        }.filter { row in !row.deleted && !selves.contains { $0.record == row.record } }
        // A duplicate's records are part of the account of the Patient that replaced it.
        let all = selves.map { ($0, false) } + others.map { ($0, true) }
        return try all.filter { row, _ in try survivor(of: row).record == row.record }.compactMap {
            row, isWard in
            try records.index.subject(of: row.record).map {
                Account(row: row, subject: $0, person: caller.person, isWard: isWard)
            }
        }
    }

    /// The Patient that is in use for this one.
    fileprivate func survivor(of row: VersionRow) throws -> VersionRow {
        guard try !records.index.survivors(of: row).isEmpty else { return row }
        return try records.index.merged(with: row).first {
            try records.index.survivors(of: $0.row).isEmpty
        }?.row ?? row
    }

    /// The account's subject, and those that were merged with it.
    private func subjects(of account: Account) throws -> [Identifier] {
        try [account.subject] + records.index.merged(with: account.subject)
    }

    /// The one that the navigation bar leads to. Whoever has several chooses on the home page.
    package func main(of caller: Caller) throws -> Account? {
        let accounts = try all(of: caller)
        return accounts.count == 1 || !accounts.contains(where: \.isWard) ? accounts.first : nil
    }

    /// An account's connections that are in force, by the name of their member.
    package func connections(of account: Account) throws -> [Connection] {
        let shares = node.access.shares
        let keystore = records.vault.keystore
        let named = try shares.named.shares(naming: account.person) { id in
            guard let terms = shares.share(id).flatMap({ Digest($0.terms) }) else { return nil }
            return try keystore.terms(terms)?.terms.madeMs
        }
        let subjects = try subjects(of: account)
        let all = try named.keys.compactMap { id -> Connection? in
            guard let share = shares.share(id), !share.isOver(atMs: node.access.clock()),
                let terms = try keystore.shareTerms(share.terms),
                subjects.contains(where: terms.connects),
                let member = Identifier(share.custodian), let person = Identifier(terms.speaker)
            else { return nil }
            return Connection(
                id: id, member: member, memberName: try memberName(member), person: person)
        }
        // Nobody can sign the end of one whose account was closed, so a newer one replaces it here.
        let working = Set(all.filter { !shares.isWithheld($0.id) }.map(\.member))
        return all.filter { !shares.isWithheld($0.id) || !working.contains($0.member) }
            .sorted { ($0.memberName, $0.id) < ($1.memberName, $1.id) }
    }

    /// What a member is called.
    package func memberName(_ member: Identifier) throws -> String {
        try records.state.member(member)?.description_p.name ?? "\(member)"
    }

    /// How a ward is recognised at another member.
    func ward(_ row: VersionRow) async throws -> PortalCall.Ward {
        PortalCall.Ward(
            try await records.open(row, for: .delivery, isDecided: true, room: nil).parsed())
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

    /// The consents and objections that are in force for a local patient, as sentences.
    func rules(of account: Account, _ reader: RecordReader) async throws -> [PortalCall.Rule] {
        let known = try await node.access.consents.all(
            of: account.row.fhirID, for: account.person, as: reader)
        guard !known.isEmpty else { return [] }
        let members = try node.peers.members()
        let choices = try await node.access.careDirectory.choices()
        return known.map { rule in
            func sentence(in language: Language) -> String {
                Language.$current.withValue(language) {
                    ConsentWords.sentence(rule.draft, members, choices) + ConsentWords.speaker(rule)
                }
            }
            let all = Language.allCases.map { ($0.rawValue, sentence(in: $0)) }
            return PortalCall.Rule(
                id: "\(rule.id)", sentence: sentence(in: .english),
                translations: Dictionary(uniqueKeysWithValues: all))
        }
    }
}

extension Account {
    /// The account that a request's path names; anybody else's is not found.
    package init(_ context: RouteContext) throws {
        let id = try context.call.resourceID(0)
        let accounts = Accounts(node: context.node)
        let row = try accounts.survivor(of: context.reader.lookup.named(id, type: "Patient"))
        let all = try accounts.all(of: context.caller)
        guard let account = all.first(where: { $0.row.record == row.record }) else {
            throw try context.records.state.missing("Patient", id)
        }
        self = account
    }

    /// The name in a Patient, or its id if the caller may not read it.
    package static func name(ofPatient row: VersionRow, _ reader: RecordReader) async throws
        -> String
    {
        guard try reader.referenced(type: "Patient", id: row.fhirID) != nil else {
            return row.reference
        }
        let stored = try await reader.read(type: "Patient", id: row.fhirID)
        return try stored.parsed()["name"]?.humanName ?? row.reference
    }
}
