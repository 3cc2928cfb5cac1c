package import Identity
package import LedgerCore

/// Who may do what: one rule for each endpoint, as data.
package enum Permissions {
    /// Roles that write and read health records in this version.
    package static let authors: Set<Role> = [
        .practitioner, .nurse, .laboratoryTechnician, .radiographer, .pharmacist,
        .registrationClerk,
    ]

    /// The author roles that treat patients.
    package static let treating = authors.subtracting([.registrationClerk])

    /// Roles that may call FHIR reads. The access decision still applies to each record.
    package static let readers = authors.union([.patient, .guardian, .researcher, .insurerOfficer])

    /// Roles that see who read whose records.
    package static let tracers: Set<Role> = [.auditor, .privacyOfficer]

    /// Who may do an operation.
    package enum Rule: Sendable, Equatable {
        /// Without credentials.
        case open
        /// Every person whom the ledger knows.
        case everyone
        /// Every person, with their own key (tier 2).
        case everyoneByOwnKey
        /// Every person of this member, also without a role.
        case ownPeople
        /// Holders of one of the roles.
        case roles(Set<Role>)
        /// Holders of one of the roles, with their own key.
        case rolesByOwnKey(Set<Role>)
        /// Holders of one of the roles, or the person whom the path names.
        case rolesOrOneself(Set<Role>)
        /// Holders of one of the roles, or the patient whom the path names, or their guardian.
        case rolesOrOwnRecord(Set<Role>)
    }

    /// Who may open records in an emergency.
    package static let breakGlass = Rule.rolesByOwnKey(treating)
    /// Who may see how a node and its storage are doing.
    package static let operations = Rule.roles([.administrator, .auditor])

    /// What a rule says about a caller.
    package enum Decision: Sendable, Equatable {
        case permitted
        /// The caller's credential is too weak: only their own key will do.
        case needsOwnKey
        /// The caller's roles are held at another member.
        case elsewhere
        /// None of these roles is held.
        case needsRole(Set<Role>)
    }

    /// Decides for an authenticated caller.
    ///
    /// - Parameters:
    ///   - subject: the path argument that may name a person or a patient.
    ///   - home: the member whose node this is. Roles are held at a member, and count at its nodes.
    ///   - ownRecords: the patients that the caller is or acts for; called only if needed.
    package static func decide(
        _ rule: Rule, _ caller: Caller, subject: String?, home: Identifier,
        ownRecords: () throws -> [String]
    ) rethrows -> Decision {
        switch rule {
        case .open, .everyone: return .permitted
        case .everyoneByOwnKey: return caller.tier == .ownKey ? .permitted : .needsOwnKey
        case .ownPeople: return caller.member == home ? .permitted : .elsewhere
        case .roles(let roles): return decide(byRole: roles, caller, home)
        case .rolesByOwnKey(let roles):
            let decision = decide(byRole: roles, caller, home)
            return decision == .permitted && caller.tier != .ownKey ? .needsOwnKey : decision
        case .rolesOrOneself(let roles):
            return subject == caller.person.description
                ? .permitted : decide(byRole: roles, caller, home)
        case .rolesOrOwnRecord(let roles):
            let decision = decide(byRole: roles, caller, home)
            guard decision != .permitted, caller.member == home,
                caller.holds(.patient) || caller.holds(.guardian),
                let subject, try ownRecords().contains(subject)
            else { return decision }
            return .permitted
        }
    }

    /// Decides without considering the caller's own patient records.
    package static func decide(
        _ rule: Rule, _ caller: Caller, subject: String?, home: Identifier
    ) -> Decision {
        decide(rule, caller, subject: subject, home: home, ownRecords: { [] })
    }

    /// Whether somebody may open records in an emergency, once they have confirmed it.
    package static func mayBreakGlass(_ caller: Caller, home: Identifier) -> Bool {
        [.permitted, .needsOwnKey].contains(
            decide(breakGlass, caller, subject: nil, home: home))
    }

    private static func decide(
        byRole roles: Set<Role>, _ caller: Caller, _ home: Identifier
    ) -> Decision {
        guard caller.member == home else { return .elsewhere }
        return caller.roles.contains(where: roles.contains) ? .permitted : .needsRole(roles)
    }
}
