package import AccessPolicy
import BreakGlass
import FeatureKit
import Identity
package import LedgerCore
import LedgerRuntime

/// Emergencies that nobody reviews although whoever can was told: somebody above hears of it.
extension AccessControl {
    /// The attribute of whoever heads the member. An administrator gives it.
    private static let head = "office=head"
    /// The same of whoever supervises a unit of it.
    private static let supervisor = "office=supervisor"

    /// Those at this member who are above anybody.
    private func superiors() throws -> [PeopleDirectory.Person] {
        try PeopleDirectory(state: state).staff(and: []).filter {
            $0.member == member && AccessControl.isSuperior($0)
        }
    }

    private static func isSuperior(_ person: PeopleDirectory.Person) -> Bool {
        person.attributes.contains(head) || person.attributes.contains(supervisor)
            || person.knownRoles.contains(.administrator)
    }

    /// Who supervises a unit in which somebody works.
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

    /// Who heads the member, or else its administrators, and never whoever broke the glass.
    private static func heads(
        over person: Identifier, among all: [PeopleDirectory.Person]
    ) -> Set<Identifier> {
        let others = all.filter { $0.id != person }
        let heads = others.filter { $0.attributes.contains(head) }
        let told = heads.isEmpty ? others.filter { $0.knownRoles.contains(.administrator) } : heads
        return Set(told.map(\.id))
    }

    /// To whom it escalates when people leave something undone: for each, first the supervisors of
    /// their units, then the member's heads or, without any, its administrators.
    package func escalationPaths(
        of people: Set<Identifier>
    ) throws -> [Identifier: (supervisors: Set<Identifier>, heads: Set<Identifier>)] {
        guard !people.isEmpty else { return [:] }
        let (directory, all) = (PeopleDirectory(state: state), try superiors())
        return Dictionary(
            uniqueKeysWithValues: try people.map { id in
                let supervisors = try directory.person(id).map {
                    AccessControl.supervisors(of: $0, among: all)
                }
                return (id, (supervisors ?? [], AccessControl.heads(over: id, among: all)))
            })
    }

    /// Emergencies that came to this after one moment, and up to another, with who is told then:
    /// who supervises whoever broke the glass after some days, and who heads the member after more.
    func escalated(
        after beforeMs: UInt64, upTo nowMs: UInt64
    ) throws -> [(id: Digest, told: Set<Identifier>, dueMs: UInt64)] {
        let terms = [BreakGlassService.reviewMs, BreakGlassService.escalationMs]
        let due = terms.map { emergencies.overdue(after: beforeMs, upTo: nowMs, within: $0) }
        guard due.contains(where: { !$0.isEmpty }) else { return [] }
        let (people, all) = (PeopleDirectory(state: state), try superiors())
        let first = try due[0].map { event in
            let told = try people.person(event.person).map {
                AccessControl.supervisors(of: $0, among: all)
            }
            return (id: event.id, told: told ?? [], dueMs: event.dueMs)
        }
        let last = due[1].map { event in
            let told = AccessControl.heads(over: event.person, among: all)
            return (id: event.id, told: told, dueMs: event.dueMs)
        }
        return first + last
    }

    /// What somebody is told of so.
    func escalations(
        to caller: Caller, after beforeMs: UInt64, upTo nowMs: UInt64
    ) throws -> [Notice] {
        // Patients may be millions, and each asks.
        guard caller.roles.contains(where: { $0 != .patient && $0 != .guardian }),
            // Thousands of staff ask, too, and few of them are above anybody.
            let own = try PeopleDirectory(state: state).person(caller.person),
            AccessControl.isSuperior(own)
        else { return [] }
        return try escalated(after: beforeMs, upTo: nowMs)
            .filter { $0.told.contains(caller.person) }
            .map { Notice(kind: .emergencyEscalated, atMs: $0.dueMs, about: "\($0.id)") }
    }

    /// Whether somebody may still hear of one.
    func isTold(_ person: Identifier, ofEscalated id: String) throws -> Bool {
        guard let entry = try Digest(hex: id).flatMap(state.emergency),
            let opener = Identifier(entry.person)
        else { return false }
        let all = try superiors()
        let supervisors = try PeopleDirectory(state: state).person(opener).map {
            AccessControl.supervisors(of: $0, among: all)
        }
        return AccessControl.heads(over: opener, among: all).union(supervisors ?? [])
            .contains(person)
    }
}
