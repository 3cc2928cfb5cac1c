import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

/// Finds who treats all of a member's patients: its only doctor or, without one, its only person
/// with a clinical role.
final class SoleClinician: Sendable {
    private let member: Identifier
    private let directory: DataDirectory
    /// The answer, and `PeopleDirectory.changes` from before it was found.
    private let known = Mutex<(changes: Int, person: Identifier?)?>(nil)

    init(of member: Identifier, _ directory: DataDirectory) {
        self.member = member
        self.directory = directory
    }

    /// `nil` if there are none or several.
    func person(in state: LedgerState) throws -> Identifier? {
        let people = PeopleDirectory(state: state)
        let changes = people.changes
        if let known = known.withLock({ $0 }), known.changes == changes { return known.person }
        // Interfaces and service accounts have no key. Nor need people who use single sign-on.
        let hasSignOn = FileSystem.exists(directory.accountsFile)
        let clinicians = try people.staff(and: []).filter {
            $0.member == member && $0.knownRoles.contains(where: \.isClinical)
                && (hasSignOn || !$0.entry.keys.isEmpty || $0.entry.hadKeys)
        }
        let doctors = clinicians.filter { $0.knownRoles.contains(.practitioner) }
        let candidates = doctors.isEmpty ? clinicians : doctors
        let person = candidates.count == 1 ? candidates.first?.id : nil
        known.withLock { $0 = (changes, person) }
        return person
    }
}
