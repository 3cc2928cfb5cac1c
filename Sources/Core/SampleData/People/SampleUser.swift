import FHIR

/// A sample user with a login: one for each kind of user that the console serves.
///
/// The ids are ledger person ids. Resources carry them as an identifier, which links a Patient or
/// Practitioner to its user.
package struct SampleUser: Sendable {
    /// Where they log in.
    package let member: SampleMember
    /// The person's id on a ledger: 32 hexadecimal digits.
    package let person: String
    /// What to call their wallet's file; no two share it.
    package let label: String
    /// The display name.
    package let name: String
    /// The job title, or "patient".
    package let title: String
    /// The role they hold at the member, as a ledger writes it.
    package let role: String

    /// The system of the identifier that holds a person's id.
    private static let system = "urn:cairn:person"

    /// A person's id as a FHIR Identifier.
    static func identifier(_ person: String) -> JSONValue {
        ["system": .string(system), "value": .string(person)]
    }

    /// The file that lists the users for scripts, one per line, with tab-separated member, person,
    /// role, label, title and name.
    package static let page = "people.tsv"

    /// All sample users. The patient is the one with the role `main`.
    package static func all(_ population: SamplePopulation) -> [SampleUser] {
        let main = SamplePerson(index: 0, seed: population.seed, until: population.until)
        return [
            SampleUser(
                member: .hospital, person: main.ledgerID, label: "patient", name: main.name,
                title: "patient", role: "patient"),
            staff(.hospital, .internalMedicine, "doctor", "doctor", "practitioner"),
            staff(.clinic, .generalPractice, "clinic-doctor", "doctor", "practitioner"),
            staff(.hospital, .nursing, "nurse", "nurse", "nurse"),
            office("Lucia Ferraro", "registration clerk", "registration-clerk", label: "clerk"),
            staff(
                .hospital, .laboratory, "technician", "laboratory technician",
                "laboratory-technician"),
            office("Jonas Mbeki", "radiographer", "radiographer"),
            office("Thea Brandvold", "privacy officer", "privacy-officer"),
            office("Mateo Iriarte", "administrator", "administrator"),
        ]
    }

    /// The lines of ``page``.
    package static func pageBytes(_ population: SamplePopulation) -> [UInt8] {
        let lines = all(population).map { user in
            [
                user.member.rawValue, user.person, user.role, user.label, user.title, user.name,
            ].joined(separator: "\t") + "\n"
        }
        return Array(lines.joined().utf8)
    }

    static func staff(
        _ member: SampleMember, _ duty: Staff.Duty, _ label: String, _ title: String,
        _ role: String
    ) -> SampleUser {
        let person = Staff.of(member, duty)
        return SampleUser(
            member: member, person: person.ledgerID, label: label, name: person.name, title: title,
            role: role)
    }

    /// Somebody at the hospital whom no patient's records name.
    private static func office(
        _ name: String, _ title: String, _ role: String, label: String? = nil
    ) -> SampleUser {
        let member = SampleMember.hospital
        return SampleUser(
            member: member, person: member.ledgerID(role), label: label ?? role, name: name,
            title: title, role: role)
    }
}

extension Staff {
    /// Their person id on the ledger.
    var ledgerID: String { member.ledgerID(duty.rawValue) }
}

extension SampleMember {
    func ledgerID(_ name: String) -> String {
        var dice = Dice(seed: 0, rawValue, "ledger", name)
        return dice.uuid().digits
    }
}
