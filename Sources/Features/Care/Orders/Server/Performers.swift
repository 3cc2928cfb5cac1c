package import CairnKit

/// What members can be asked to do, judged by the roles of their staff on the ledger.
package struct Performers {
    private var roles: [Identifier: Set<Role>] = [:]

    /// Members at which somebody has the role `practitioner` itself, not just its permissions.
    private var withDoctors: Set<Identifier> = []

    private static let clinical: Set<Role> = [
        .practitioner, .nurse, .laboratoryTechnician, .radiographer,
    ]
    private static let otherTrades: Set<Role> = [
        .insurerOfficer, .researcher, .pharmacist, .supplyChainOfficer,
    ]

    package init(_ people: PeopleDirectory) throws {
        self.init(staff: try people.staff(and: []).map { ($0.member, $0.roles, $0.knownRoles) })
    }

    init(staff: [(member: Identifier, roles: [String], knownRoles: Set<Role>)]) {
        for person in staff {
            // Every member's first administrator is also a practitioner, an insurer's too.
            let isAdministrator = person.knownRoles.contains(.administrator)
            roles[person.member, default: []].formUnion(
                person.knownRoles.subtracting(isAdministrator ? [.practitioner] : []))
            if !isAdministrator, person.roles.contains(Role.practitioner.rawValue) {
                withDoctors.insert(person.member)
            }
        }
    }

    /// Whether a member sees patients. One with no staff of any trade may be a solo practice.
    package func treats(_ member: Identifier) -> Bool {
        let held = roles[member, default: []]
        // An insurer's doctors review claims, and an institute's officers only read like doctors.
        let isOffice =
            held.contains(.insurerOfficer)
            || held.contains(.researcher) && !withDoctors.contains(member)
        let reviewing: Set<Role> = isOffice ? [.practitioner] : []
        return !held.subtracting(reviewing).isDisjoint(with: Self.clinical)
            || held.isDisjoint(with: Self.otherTrades)
    }

    /// The members that the catalogue names, else those at which somebody works the department's
    /// worklist, else this one.
    ///
    /// - Parameter members: this one first.
    func of(
        _ department: Department, named: [String]? = nil,
        among members: [(id: Identifier, name: String)]
    ) -> [(id: Identifier, name: String)] {
        if let named = named?.map({ $0.lowercased() }) {
            return members.filter {
                named.contains($0.name.lowercased()) || named.contains("\($0.id)")
            }
        }
        let staffed = members.filter { roles[$0.id]?.contains(department.role) == true }
        return staffed.isEmpty ? members.prefix(1).filter { treats($0.id) } : staffed
    }
}
