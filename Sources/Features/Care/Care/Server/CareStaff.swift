import CairnKit
import Directory

/// Finds and names the doctors and nurses that forms and pages refer to.
struct CareStaff: CareHandler {
    let care: CareReader

    func person(_ reference: ReferenceView?) throws -> Identifier? {
        try reference?.identifier?.person
            ?? reference?.literal.flatMap { try records.index.people(behind: $0).first }
    }

    /// The search criterion for records whose reference `parameter` names the caller.
    func namingCaller(_ parameter: String) throws -> (name: String, value: String) {
        let own = try records.resources("Practitioner", ofPerson: caller.person)
        return own.isEmpty
            ? ("\(parameter):identifier", "\(Records.personSystem)|\(caller.person)")
            : (parameter, own.map(\.reference).joined(separator: ","))
    }

    func memberName(_ member: Identifier?) throws -> String? {
        try node.peers.members().first { $0.id == member }?.name
    }

    /// The people of the directory who hold one of these roles.
    func people(holding roles: Set<Role>) async throws -> [(
        person: PeopleDirectory.Person, name: String
    )] {
        try await node.access.careDirectory.choices().compactMap { choice in
            let parts = choice.value.split(separator: ":")
            guard parts.first == "person", let id = Identifier(hex: String(parts[1])),
                let person = try node.people.person(id), !person.knownRoles.isDisjoint(with: roles)
            else { return nil }
            return (person, choice.name)
        }
    }

    /// This member's doctors and nurses.
    func clinicians() async throws -> [Field.Option] {
        var options: [Field.Option] = try await people(holding: CareRoles.clinicians)
            .filter { $0.person.member == caller.member }.map { ("\($0.person.id)", $0.name) }
        // Nobody has a Practitioner yet, and a clerk must still be able to choose.
        if options.isEmpty, !care.may(CareRoles.clinicians) {
            options = try node.people.staff(and: []).filter {
                $0.member == caller.member && !$0.knownRoles.isDisjoint(with: CareRoles.clinicians)
            }.map { ("\($0.id)", "Person " + "\($0.id)".prefix(8)) }
        }
        let own = care.may(CareRoles.clinicians) ? "\(caller.person)" : ""
        if !own.isEmpty, !options.contains(where: { $0.value == own }) {
            options.insert((own, localized("Me")), at: 0)
        }
        return options
    }

    /// A choice among them, which starts at the caller if they are one.
    func clinicianField(_ label: String) async throws -> Field {
        Field(
            "clinician", label, .select(try await clinicians()), isRequired: true,
            initial: care.may(CareRoles.clinicians) ? "\(caller.person)" : "")
    }

    /// A Reference to the person chosen in `clinicianField`.
    func clinician(_ values: FormValues) async throws -> JSONObject? {
        guard let person = values["clinician"].flatMap({ Identifier(hex: $0) }) else { return nil }
        return JSONObject([
            "reference": try records.resources("Practitioner", ofPerson: person).first?
                .reference,
            "identifier": JSONObject.identifier(Records.personSystem, "\(person)"),
            "display": await name(of: person, isOwn: false),
        ])
    }

    func clinicianName(_ person: Identifier?) async -> String {
        guard let person else { return localized("No clinician of this site") }
        return await name(of: person, isOwn: false) ?? "Person \("\(person)".prefix(8))"
    }
}
