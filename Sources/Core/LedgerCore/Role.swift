/// The built-in roles. The list is closed: a node never acts on a role that it does not know, and
/// adding one is a contract version. A network defines more, each with the permissions of one of
/// these (`WireParameters.withPermissions`).
package enum Role: String, Sendable, CaseIterable, Comparable {
    case administrator
    case practitioner
    case nurse
    case registrationClerk = "registration-clerk"
    case laboratoryTechnician = "laboratory-technician"
    case radiographer
    case pharmacist
    case insurerOfficer = "insurer-officer"
    case researcher
    case auditor
    case privacyOfficer = "privacy-officer"
    case patient
    case guardian
    /// Came with version 3 of `records`.
    case supplyChainOfficer = "supply-chain-officer"

    /// One of the thirteen roles that every network has had since its genesis. Only these can stand
    /// in a signature policy or are barred as a custom role's name, so old blocks replay alike.
    package init?(original name: String) {
        guard let role = Role(rawValue: name), role != .supplyChainOfficer else { return nil }
        self = role
    }

    /// By raw value, as everywhere where roles are listed.
    package static func < (left: Role, right: Role) -> Bool { left.rawValue < right.rawValue }

    /// Roles whose holders write records at their member.
    package static let recordAuthors: [Role] = [
        .practitioner, .nurse, .registrationClerk, .laboratoryTechnician, .radiographer,
        .pharmacist,
    ]
}

extension WireParameters {
    /// The `held` roles, plus the built-in roles whose permissions its custom roles have.
    package func withPermissions(_ held: [String]) -> [String] {
        guard !ownRoles.isEmpty else { return held }
        let more = ownRoles.filter { held.contains($0.name) }.map(\.like)
        return held + Set(more).subtracting(held).sorted()
    }

    /// Whether the custom roles are sorted, unique, listed in `roles` and valid.
    var hasGoodOwnRoles: Bool {
        zip(ownRoles, ownRoles.dropFirst()).allSatisfy { $0.name < $1.name }
            && ownRoles.allSatisfy { roles.contains($0.name) && $0.isGood }
    }

    /// Whether somebody can hold a role, also one that is retired.
    package func knows(_ role: String) -> Bool {
        roles.contains(role) || ownRoles.contains { $0.name == role }
    }
}

extension WireOwnRole {
    /// Whether the name is valid and not an original role's, and `like` is a record author role.
    package var isGood: Bool {
        Name.isValid(name) && Role(original: name) == nil
            && Role.recordAuthors.contains { $0.rawValue == like }
    }
}
