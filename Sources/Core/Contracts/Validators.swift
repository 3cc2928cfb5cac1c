package import LedgerCore

/// Whose cosignatures make a checkpoint final, and how many of them.
package struct FinalityRule: Equatable, Sendable {
    /// Sorted by id.
    package let validators: [Identifier]
    package let quorum: WireFinalityQuorum

    package init(validators: [Identifier], quorum: WireFinalityQuorum) {
        self.validators = validators.sorted()
        self.quorum = quorum
    }

    /// How many validators must cosign.
    package var required: Int { quorum.required(of: validators.count) }

    /// The fewest validators among which every quorum has one.
    package var blocking: Int { validators.count - required + 1 }

    /// Whether every quorum under this rule contains a quorum under another.
    package func implies(_ other: FinalityRule) -> Bool {
        required - validators.count { !other.validators.contains($0) } >= other.required
    }

    /// The same quorum of those validators that are among `members`.
    package func limited(to members: Set<Identifier>) -> FinalityRule {
        FinalityRule(validators: validators.filter(members.contains), quorum: quorum)
    }
}

/// The members that make checkpoints final, from `members` 7 (docs/design/ordering.md).
///
/// Validators keep their seats until a vote names others. An admission fills only a vacancy below
/// four, so a large network neither cosigns more nor waits for a newcomer.
package enum Validators {
    /// The version of the members contract that has validators, and replaces the orderer.
    package static let membersVersion: UInt32 = 7
    /// Four tolerate one faulty validator, and seven tolerate two.
    package static let seats = 4...7
    /// The most changes after which a vote can still name validators; the state keeps each.
    private static let changesMax = 1_000

    /// Whether the ledger has reached `membersVersion`.
    package static func areActive(_ state: StateOverlay) throws -> Bool {
        try ContractVersions.table(state).contracts.contains {
            $0.name == Contracts.Name.members.rawValue && $0.newest >= membersVersion
        }
    }

    /// Whether there are so many members that the quorum is two thirds, whichever was chosen.
    package static func fixQuorum(_ state: StateOverlay) throws -> Bool {
        try (changes(state).last?.rule.validators.count ?? 0) >= seats.lowerBound
    }

    /// Each rule with the height of the block that made it, oldest first. Before the first, all
    /// members are validators.
    package static func changes(
        _ state: StateOverlay
    ) throws -> [(height: UInt64, rule: FinalityRule)] {
        try (state.value(.finality, as: WireValidatorsState.self)?.changes ?? []).map { change in
            let members = change.members.compactMap { Identifier($0) }
            return (change.height, FinalityRule(validators: members, quorum: change.quorum))
        }
    }

    /// The rule for a checkpoint that covers this state.
    package static func rule(_ state: StateOverlay) throws -> FinalityRule {
        try changes(state).last?.rule
            ?? FinalityRule(validators: VoterSet.all(state), quorum: Consensus.quorum(state))
    }

    /// The rule after a change of members, validators or quorum.
    ///
    /// - Parameters:
    ///   - seated: the validators so far; `nil` while all members are.
    ///   - quorum: the one that was chosen, which holds below four members.
    package static func rule(
        seated: [Identifier]?, members: [Identifier], quorum: WireFinalityQuorum
    ) -> FinalityRule {
        let members = members.sorted()
        let kept = seated?.filter(members.contains) ?? Array(members.prefix(seats.upperBound))
        let vacant = max(0, seats.lowerBound - kept.count)
        return FinalityRule(
            validators: kept + members.filter { !kept.contains($0) }.prefix(vacant),
            quorum: members.count >= seats.lowerBound ? .twoThirds : quorum)
    }

    /// Brings the rule up to date after an activation, an admission or a removal.
    static func update(at height: UInt64, _ state: inout StateOverlay) throws {
        guard try state.value(.finality) != nil || VoterSet.all(state).count >= seats.lowerBound
        else { return }
        try record(at: height, &state)
    }

    /// Records the rule if it has changed.
    static func record(
        named: [Identifier]? = nil, at height: UInt64, _ state: inout StateOverlay
    ) throws {
        guard try areActive(state) else { return }
        let last = try changes(state).last?.rule
        let next = try rule(
            seated: named ?? last?.validators, members: VoterSet.all(state),
            quorum: Consensus.quorum(state))
        guard next != last else { return }
        var change = WireValidatorsChange()
        change.height = height
        change.members = next.validators.map(\.bytes.field)
        change.quorum = next.quorum
        var entry = try state.value(.finality, as: WireValidatorsState.self) ?? .init()
        entry.changes.append(change)
        state.set(.finality, entry)
    }

    /// The members that a command names. Throws if they cannot be the validators, which is checked
    /// before any votes.
    static func named(_ command: WireNameValidators, _ state: StateOverlay) throws -> [Identifier] {
        let members = command.members.compactMap { Identifier($0) }
        guard seats.contains(command.members.count), members.count == command.members.count,
            members == Set(members).sorted(), try changes(state).count < changesMax
        else { throw Refusal(.malformed) }
        guard try members.allSatisfy(state.takesPart) else { throw Refusal(.unknownSubject) }
        guard try members != rule(state).validators else { throw Refusal(.alreadyExists) }
        return members
    }
}
