package import LedgerCore
package import LedgerRuntime

/// What members can be asked to do, judged by the roles of their staff on the ledger.
package struct Performers {
    private var roles: [Identifier: Set<Role>] = [:]

    private static let clinical: Set<Role> = [
        .practitioner, .nurse, .laboratoryTechnician, .radiographer,
    ]
    private static let otherTrades: Set<Role> = [
        .insurerOfficer, .researcher, .pharmacist, .supplyChainOfficer,
    ]

    package init(_ people: PeopleDirectory) throws {
        for person in try people.staff(and: []) {
            // Every member's first administrator is also a practitioner, an insurer's too.
            let isAdministrator = person.knownRoles.contains(.administrator)
            roles[person.member, default: []].formUnion(
                person.knownRoles.subtracting(isAdministrator ? [.practitioner] : []))
        }
    }

    /// Whether a member sees patients. One with no staff of any trade may be a solo practice.
    package func treats(_ member: Identifier) -> Bool {
        let held = roles[member, default: []]
        // An insurer's doctors review claims.
        let reviewing: Set<Role> = held.contains(.insurerOfficer) ? [.practitioner] : []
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
