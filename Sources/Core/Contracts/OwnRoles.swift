import LedgerCore

/// Custom roles, which a majority adds and retires, from `members` 4 (docs/design/ledger.md).
///
/// A retired role can no longer be granted, but its holders keep it and its permissions.
enum OwnRoles {
    /// The most custom roles, retired ones included; most transactions read their entry.
    static let countMax = 256

    /// Adds a role, or retires it where the command names no permissions.
    static func change(_ role: WireOwnRole, _ state: inout StateOverlay) throws {
        guard var parameters = try state.value(.parameters, as: WireParameters.self) else {
            throw Refusal(.malformed)
        }
        let known = parameters.ownRoles.first { $0.name == role.name }
        let isListed = parameters.roles.contains(role.name)
        if role.like.isEmpty {
            guard known != nil, isListed else { throw Refusal(.unknownRole) }
            parameters.roles.removeAll { $0 == role.name }
        } else {
            guard role.isGood, known != nil || parameters.ownRoles.count < countMax else {
                throw Refusal(.malformed)
            }
            // A retired role can return only with the same permissions, since people may hold it.
            guard !isListed, known == nil || known == role else { throw Refusal(.alreadyExists) }
            parameters.roles = (parameters.roles + [role.name]).sorted()
            if known == nil {
                parameters.ownRoles = (parameters.ownRoles + [role]).sorted { $0.name < $1.name }
            }
        }
        state.set(.parameters, parameters)
    }
}
