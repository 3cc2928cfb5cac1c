import CivilTime
package import LedgerCore

/// What staff other than administrators may sign about people, from `people` 5: the enrolment of a
/// patient or guardian, and a new key for somebody who has no recovery plan.
package enum StaffSignatures {
    /// The `people` version that adds both.
    package static let version: UInt32 = 5
    /// The longest window of a restoration, so that a first signature cannot be kept for later.
    static let windowMaxMs = Duration.days(2).ms

    // Replay depends on these lists, so they do not follow `Role.allCases`.
    /// No role limit hides a part of the chart from them, or they can grant such a role.
    private static let clinical: [Role] = [.administrator, .practitioner, .nurse]
    private static let staff =
        clinical + [
            .registrationClerk, .laboratoryTechnician, .radiographer, .pharmacist, .insurerOfficer,
            .researcher, .auditor, .privacyOfficer,
        ]

    /// Whether these are the roles of a patient or guardian who is nothing else.
    package static func arePatientRoles(_ roles: [String]) -> Bool {
        !roles.isEmpty && roles.allSatisfy { [.patient, .guardian].contains(Role(rawValue: $0)) }
    }

    /// Who may enrol somebody with these roles. A patient's account reads past objections and
    /// restricted classes, so no clinician makes one alone.
    static func enrolment(as roles: [String]) -> SignaturePolicy {
        guard arePatientRoles(roles) else { return People.policy }
        let pair = [
            any([.practitioner, .nurse]), any([.practitioner, .nurse, .registrationClerk]),
        ]
        return .or([People.policy, .outOf(2, pair)])
    }

    /// Whether a `recover` command is a restoration. Staff cannot override a person's own plan.
    package static func restores(_ person: WirePersonState, version: UInt32, atMs: UInt64) -> Bool {
        version >= Self.version && !person.roles.isEmpty && person.recovery(atMs: atMs) == nil
    }

    /// Two members of staff, one of whom could grant the person's roles or reads as much. So the
    /// pair gains no role by keeping the key.
    static func restoration(of person: WirePersonState) -> SignaturePolicy {
        .outOf(2, [arePatientRoles(person.roles) ? any(clinical) : People.policy, any(staff)])
    }

    private static func any(_ roles: [Role]) -> SignaturePolicy { .or(roles.map { .role($0) }) }
}
