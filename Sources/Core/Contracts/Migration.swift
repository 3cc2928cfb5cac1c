import LedgerCore

/// State migrations. They run in the activation block without a transaction, and its header covers
/// their writes.
enum Migration {
    /// Runs, in order, what the versions after `old` up to `new` ask for; `old` is 0 where the
    /// contract is new to the ledger.
    static func run(
        _ contract: String, from old: UInt32, to new: UInt32, _ state: inout StateOverlay
    ) throws {
        let isMembers = contract == Contracts.Name.members.rawValue
        if isMembers, old < ContractVersions.membersVersion,
            new >= ContractVersions.membersVersion
        {
            try VoterSet.found(&state)
        }
        // A genesis lists its roles itself.
        if contract == Contracts.Name.records.rawValue,
            (1..<ContractVersions.officersVersion).contains(old),
            new >= ContractVersions.officersVersion
        {
            try list(.supplyChainOfficer, &state)
        }
    }

    /// Adds a role to those that can be granted.
    private static func list(_ role: Role, _ state: inout StateOverlay) throws {
        guard var parameters = try state.value(.parameters, as: WireParameters.self),
            !parameters.roles.contains(role.rawValue)
        else { return }
        parameters.roles = (parameters.roles + [role.rawValue]).sorted()
        state.set(.parameters, parameters)
    }
}

/// The list of voting members as one state entry, so that one proof shows that it is complete. It
/// exists from `members` 2.
enum VoterSet {
    /// Creates the voter set from the existing members.
    static func found(_ state: inout StateOverlay) throws {
        var roll = WireMembersRoll()
        roll.members = try state.members().map { $0.bytes.field }
        state.set(.roll, roll)
    }

    /// Adds a member, if the voter set exists.
    static func add(_ member: Identifier, _ state: inout StateOverlay) throws {
        guard var roll = try state.value(.roll, as: WireMembersRoll.self) else { return }
        roll.members.append(member.bytes.field)
        roll.members.sort { $0.lexicographicallyPrecedes($1) }
        state.set(.roll, roll)
    }

    /// Removes a member, if the voter set exists.
    static func remove(_ member: Identifier, _ state: inout StateOverlay) throws {
        guard var roll = try state.value(.roll, as: WireMembersRoll.self) else { return }
        roll.members.removeAll { Identifier($0) == member }
        state.set(.roll, roll)
    }

    /// Whether version 2 of members has begun.
    static func isThere(_ state: StateOverlay) throws -> Bool {
        try state.value(.roll, as: WireMembersRoll.self) != nil
    }

    /// The members that have not been removed, sorted.
    static func all(_ state: StateOverlay) throws -> [Identifier] {
        let roll = try state.value(.roll, as: WireMembersRoll.self)
        return try roll?.members.compactMap { Identifier($0) } ?? state.members()
    }

    /// More than half of the members, each by an administrator of theirs.
    static func majority(_ state: StateOverlay) throws -> SignaturePolicy {
        let members = try all(state)
        return .outOf(
            members.count / 2 + 1, members.map { .role(.administrator, at: $0) })
    }
}
