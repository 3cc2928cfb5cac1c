package import AccessPolicy
import Identity
package import LedgerCore
import LedgerRuntime

/// This member's reporting lines, for escalating work that is left undone.
extension AccessControl {
    /// The attribute of the member's heads. An administrator grants it.
    private static let head = "office=head"
    /// The attribute of a unit's supervisors.
    private static let supervisor = "office=supervisor"

    /// This member's staff to whom work can escalate.
    private func superiors() throws -> [PeopleDirectory.Person] {
        try PeopleDirectory(state: state).staff(and: []).filter {
            $0.member == member && AccessControl.isSuperior($0)
        }
    }

    private static func isSuperior(_ person: PeopleDirectory.Person) -> Bool {
        person.attributes.contains(head) || person.attributes.contains(supervisor)
            || person.knownRoles.contains(.administrator)
    }

    /// The supervisors of the units in which a person works.
    private static func supervisors(
        of person: PeopleDirectory.Person, among all: [PeopleDirectory.Person]
    ) -> Set<Identifier> {
        let units = Set(person.attributes.filter { $0.hasPrefix("unit=") })
        let found = all.filter {
            $0.id != person.id && $0.attributes.contains(supervisor)
                && !units.isDisjoint(with: $0.attributes)
        }
        return Set(found.map(\.id))
    }

    /// The member's heads, or else its administrators. The person themselves, such as the user of a
    /// break-glass access, is never included.
    private static func heads(
        over person: Identifier, among all: [PeopleDirectory.Person]
    ) -> Set<Identifier> {
        let others = all.filter { $0.id != person }
        let heads = others.filter { $0.attributes.contains(head) }
        let told = heads.isEmpty ? others.filter { $0.knownRoles.contains(.administrator) } : heads
        return Set(told.map(\.id))
    }

    /// The escalation path for each person's undone work: first the supervisors of their units,
    /// then the member's heads or, without any, its administrators.
    package func escalationPaths(
        of people: Set<Identifier>
    ) throws -> [Identifier: (supervisors: Set<Identifier>, heads: Set<Identifier>)] {
        guard !people.isEmpty else { return [:] }
        let directory = PeopleDirectory(state: state)
        let all = try superiors()
        return Dictionary(
            uniqueKeysWithValues: try people.map { id in
                let supervisors = try directory.person(id).map {
                    AccessControl.supervisors(of: $0, among: all)
                }
                return (id, (supervisors ?? [], AccessControl.heads(over: id, among: all)))
            })
    }

    /// Whether anything can escalate to this person.
    package func isSuperior(_ person: Identifier) throws -> Bool {
        try PeopleDirectory(state: state).person(person).map(AccessControl.isSuperior) ?? false
    }
}
