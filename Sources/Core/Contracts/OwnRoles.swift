import LedgerCore

/// Roles that the network defines: the majority adds and retires them, from version 4 of members on
/// (docs/design/ledger.md).
///
/// One that is retired is on the list no more, so that nobody gets it. Whoever holds it keeps it:
/// its permissions stand where they stood.
enum OwnRoles {
    /// With the retired ones. They stand in an entry that most transactions read.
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
            // Who still holds one that was retired gets no other permissions.
            guard !isListed, known == nil || known == role else { throw Refusal(.alreadyExists) }
            parameters.roles = (parameters.roles + [role.name]).sorted()
            if known == nil {
                parameters.ownRoles = (parameters.ownRoles + [role]).sorted { $0.name < $1.name }
            }
        }
        state.set(.parameters, parameters)
    }
}
