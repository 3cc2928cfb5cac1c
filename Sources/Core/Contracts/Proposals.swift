import LedgerCore

/// Retention of proposals in the state. Decided ones are kept until no validity window can reach
/// them, so that they cannot be proposed or submitted again.
package enum Proposals {
    /// The most unexpired proposals per member.
    static let perMemberMax = 256
    /// The most unexpired proposals per person, so that nobody exhausts their member's quota.
    static let perPersonMax = 16
    /// The most proposals kept per member, expired ones included. They share one entry, which must
    /// stay decodable: 17,189 would fill `WireLimit.transactionBytes`.
    static let keptMax = 4_096

    /// Registers a proposal against the quotas.
    ///
    /// - Parameter fromMs: the start of the proposal's window. Proposals that expired before it do
    ///   not count, even if they are still stored.
    static func add(
        _ id: Digest, deadlineMs: UInt64, by person: Identifier, at member: Identifier,
        fromMs: UInt64, state: inout StateOverlay
    ) throws {
        var kept =
            try state.value(.proposals(of: member), as: WireMemberProposals.self)
            ?? WireMemberProposals()
        let live = kept.places.filter { $0.deadlineMs >= fromMs }
        var own = live.filter { Identifier($0.proposer) == person }
        // From `members` 7 on, one that was carried out no longer counts against its proposer, who
        // may well admit more members than that in a week.
        let members = Contracts.Name.members.rawValue
        if own.count >= perPersonMax,
            try ContractVersions.isActive(members, MemberKind.membersVersion, state)
        {
            own = try own.filter { place in
                try Digest(place.intent).flatMap {
                    try state.value(.proposal($0), as: WireProposalState.self)
                }?.standing != .run
            }
        }
        guard live.count < perMemberMax, own.count < perPersonMax else {
            throw Refusal(.proposalsFull)
        }
        var place = WireProposalPlace()
        place.deadlineMs = deadlineMs
        place.intent = id.bytes.field
        place.proposer = person.bytes.field
        kept.places.append(place)
        kept.places.sort {
            ($0.deadlineMs, Digest($0.intent) ?? .zero) < (
                $1.deadlineMs, Digest($1.intent) ?? .zero
            )
        }
        // The excess has expired, since far fewer can be open, so it cannot be resubmitted.
        let gone = kept.places.prefix(max(0, kept.places.count - keptMax))
        for place in gone { if let id = Digest(place.intent) { state.remove(.proposal(id)) } }
        kept.places.removeFirst(gone.count)
        try keep(kept, of: member, &state)
    }

    /// Drops what no intent can reach any more: its deadline lies further back than the longest
    /// window of a transaction.
    ///
    /// - Parameter timeMs: the block's time, in ms since 1970. An earlier one drops less and
    ///   decides nothing else.
    package static func drop(timeMs: UInt64, state: inout StateOverlay) throws {
        guard let queues = try state.value(.proposalQueues, as: WireProposalQueues.self) else {
            return
        }
        let windowMs = try state.value(.parameters, as: WireParameters.self)?.windowMaxMs ?? 0
        guard timeMs > windowMs else { return }
        let limitMs = timeMs - windowMs
        for queue in queues.queues where queue.deadlineMs < limitMs {
            guard let member = Identifier(queue.member),
                var kept = try state.value(.proposals(of: member), as: WireMemberProposals.self)
            else { continue }
            let gone = kept.places.prefix { $0.deadlineMs < limitMs }
            for place in gone {
                if let id = Digest(place.intent) { state.remove(.proposal(id)) }
            }
            kept.places.removeFirst(gone.count)
            try keep(kept, of: member, &state)
        }
    }

    /// Stores a member's proposals, and its earliest deadline in the shared index.
    private static func keep(
        _ kept: WireMemberProposals, of member: Identifier, _ state: inout StateOverlay
    ) throws {
        var all =
            try state.value(.proposalQueues, as: WireProposalQueues.self) ?? WireProposalQueues()
        all.queues.removeAll { Identifier($0.member) == member }
        if let first = kept.places.first {
            var queue = WireProposalQueue()
            queue.member = member.bytes.field
            queue.deadlineMs = first.deadlineMs
            all.queues.append(queue)
            all.queues.sort { $0.member.lexicographicallyPrecedes($1.member) }
            state.set(.proposals(of: member), kept)
        } else {
            state.remove(.proposals(of: member))
        }
        if all.queues.isEmpty {
            state.remove(.proposalQueues)
        } else {
            state.set(.proposalQueues, all)
        }
    }
}
