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

    /// Who may enrol somebody with these roles.
    static func enrolment(as roles: [String]) -> SignaturePolicy {
        arePatientRoles(roles) ? .or(clinical.map { .role($0) }) : People.policy
    }

    /// Whether a `recover` command is a restoration. Staff cannot override a person's own plan.
    package static func restores(_ person: WirePersonState, version: UInt32, atMs: UInt64) -> Bool {
        version >= Self.version && !person.roles.isEmpty && person.recovery(atMs: atMs) == nil
    }

    /// Two members of staff, one of whom could enrol somebody with the same roles. So the pair
    /// gains no role by keeping the key.
    static func restoration(of person: WirePersonState) -> SignaturePolicy {
        .outOf(2, [enrolment(as: person.roles), .or(staff.map { .role($0) })])
    }
}
