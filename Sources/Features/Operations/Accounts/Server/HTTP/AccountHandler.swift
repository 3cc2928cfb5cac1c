import CairnKit
import Governance

/// Somebody who has an account or is invited to one, as staff see them.
struct Account {
    let id: Identifier
    let name: String
    /// `nil` until an invited patient or guardian is activated.
    let person: PeopleDirectory.Person?
    /// `nil` for staff.
    let chart: PatientChart?
    /// The address in their record.
    let email: String?
    let invitation: Invitation?

    var path: String { "/accounts/\(id)" }
    /// Whether they have ever had a key, so that a new one is a restoration.
    var hadKey: Bool { person.map { !$0.keys.isEmpty || $0.entry.hadKeys } ?? false }

    /// Refuses somebody who is suspended, or only invited.
    func activePerson() throws -> PeopleDirectory.Person {
        if let person, !person.roles.isEmpty { return person }
        throw NodeError(
            .conflict, translatable("this account is not active"),
            hint: translatable("reinstate staff under People, or invite a patient from the chart"))
    }

    /// Checks only a patient's own account: a guardian may outlive a ward, and have other wards.
    func requireLiving(_ access: AccessControl) throws {
        if person?.knownRoles.contains(.patient) == true { try chart?.requireLiving(access) }
    }
}

/// The staff's pages about accounts.
struct AccountHandler: RouteHandler {
    let context: RouteContext

    var store: PatientRecordStore<Invitation> { services[Invitations.self].store }
    var people: PeopleHandler { PeopleHandler(context: context) }

    func holds(_ roles: Set<Role>) -> Bool { !roles.isDisjoint(with: call.caller?.roles ?? []) }

    /// The account that the path names.
    func account() async throws -> Account {
        try requireNoQuery()
        guard let id = Identifier(hex: call.argument(0)), let account = try await account(id) else {
            throw NodeError(
                .notFound, translatable("there is no such account, or it is not open to you"),
                hint: translatable(
                    "open it from the patient's chart, or as an administrator under People"))
        }
        return account
    }

    /// `nil` unless the caller reads its chart or, for staff, is an administrator or a cosigner.
    func account(_ id: Identifier) async throws -> Account? {
        let invitation = try await store.get("\(id)")?.value
        let person = try node.people.person(id)
        if let person, person.member != node.identity.member { return nil }
        if let person, !StaffSignatures.arePatientRoles(person.roles) {
            guard holds([.administrator]) || invitation?.purpose == .restoration else { return nil }
            return Account(
                id: id, name: try await people.title(of: person), person: person, chart: nil,
                email: try await handlers.introduction("Practitioner", of: id)?.parsed().email,
                invitation: invitation?.patient == nil ? invitation : nil)
        }
        guard holds(AccountsFeature.inviters) else { return nil }
        let own = try records.resources("Patient", ofPerson: id).first?.record
        let (guardian, ward) = own == nil ? try await guardianship(of: id) : (nil, nil)
        let invited =
            invitation?.progress == .activated && person != nil ? nil : invitation?.patient
        guard let record = invited ?? own ?? ward,
            let row = try records.index.current(record: record),
            try reader.referenced(type: "Patient", id: row.fhirID) != nil
        else { return nil }
        let chart = try await chart(row.fhirID)
        let name =
            guardian.map { $0["name"]?.humanName ?? localized("Guardian") }
            ?? invitation?.guardian?.name
        return Account(
            id: id,
            name: name.map { localized("\($0), guardian of \(chart.title)") } ?? chart.title,
            person: person, chart: chart, email: name == nil ? chart.json.email : guardian?.email,
            invitation: invitation)
    }

    /// An active RelatedPerson of somebody that the caller may read, and its Patient's record id.
    func guardianship(of id: Identifier) async throws -> (JSONView?, Identifier?) {
        for row in try records.resources("RelatedPerson", ofPerson: id) {
            guard let subject = try reader.referenced(type: row.type, id: row.fhirID)?.data.subject
            else { continue }
            let json = try await reader.read(type: row.type, id: row.fhirID).parsed()
            if json["active"]?.bool == false { continue }
            return (
                json,
                try records.index.records(ofSubject: subject, type: "Patient").first?.record
            )
        }
        return (nil, nil)
    }

    func chart(_ id: String) async throws -> PatientChart {
        try PatientChart(try await reader.read(type: "Patient", id: id))
    }

    /// This member's people whose ids appear among a resource's identifiers.
    func accounts(in resource: JSONView) throws -> [PeopleDirectory.Person] {
        try resource.identifiers.compactMap(\.person).compactMap(node.people.person)
            .filter { $0.member == node.identity.member }
    }

    /// Ends an invitation unless it has ended.
    func withdraw(_ person: Identifier) async throws {
        try await store.update("\(person)") { stored in
            guard var invitation = stored, invitation.progress.isOpen else { return nil }
            invitation.progress = .withdrawn
            return invitation
        }
    }

    func names(of signers: [Identifier]) async throws -> [String] {
        var names: [String] = []
        for signer in try signers.compactMap(node.people.person) {
            names.append(try await people.title(of: signer))
        }
        return names
    }
}
