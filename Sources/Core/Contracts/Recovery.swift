package import LedgerCore

/// New keys that somebody gets from others: from those whom they named for it, or from an
/// administrator. Such a key is good only after a delay, in which the person, or an administrator,
/// can still revoke it: whoever could give somebody a key at once could stamp in their name.
///
/// Proofs replay this without the blocks' times. So a stamp counts as made at the end of its
/// window.
enum Recovery {
    /// Longest delay in ms: a year.
    static let delayMaxMs = UInt64(SignaturePolicy.Limit.seconds) * 1000
    /// The delay of who named nobody, in ms: three days. They pass before the first plan counts,
    /// too.
    static let delayMs: UInt64 = 3 * 86_400_000
    /// The version of people that knows all this.
    private static let version: UInt32 = 3

    /// Whether the ledger has come to that version: what is older stays as it was, and afterwards
    /// it holds for commands of every version.
    static func isThere(_ state: StateOverlay) throws -> Bool {
        try ContractVersions.table(state).contracts.contains {
            $0.name == Contracts.Name.people.rawValue && $0.newest >= version
        }
    }

    /// Whose stamps it takes, by an intent whose window begins at `atMs`.
    static func policy(of person: WirePersonState, atMs: UInt64) throws -> SignaturePolicy {
        guard let plan = person.recovery(atMs: atMs) else { throw Refusal(.noRecovery) }
        let people = plan.trustees.compactMap { Identifier($0) }.map { SignaturePolicy.person($0) }
        let members = plan.members.compactMap { Identifier($0) }.map {
            SignaturePolicy.role(.administrator, at: $0)
        }
        return .outOf(Int(plan.threshold), people + members)
    }

    /// Whether a proposal stands on a plan whose place another has taken by `atMs`.
    static func isOutdated(
        _ intent: Intent, atMs: UInt64, _ state: StateOverlay
    ) throws -> Bool {
        guard intent.contract == Contracts.Name.people.rawValue else { return false }
        let command: WirePeopleCommand = try Contracts.command(intent.command)
        guard case .recover(let recover) = command.command,
            let id = Identifier(recover.person),
            let person = try state.value(.person(id), as: WirePersonState.self),
            person.hasNextRecovery
        else { return false }
        return intent.notBeforeMs < person.nextRecoveryMs && person.nextRecoveryMs <= atMs
    }

    /// Notes whom a person trusts. None: nobody.
    ///
    /// Whom they trusted before still counts for the delay of that plan: who has stolen a key
    /// neither shuts them out nor brings accomplices in at once. A plan that does not count yet
    /// ends with the next one. Before the ledger came to its stricter rules, the first plan counted
    /// at once.
    static func plan(
        _ plan: WirePlanRecovery, of intent: Intent, by authority: Authority,
        _ person: inout WirePersonState, _ state: StateOverlay
    ) throws {
        try check(plan, state)
        let isStrict = try ContractVersions.isStrict(state)
        let before = person.recovery(
            atMs: isStrict ? madeMs(intent, by: authority) : intent.notBeforeMs)
        let delayMs = before?.delayMs ?? (isStrict ? Recovery.delayMs : 0)
        person.clearRecovery()
        person.clearPlanAhead()
        guard delayMs > 0 else {
            if plan.threshold > 0 { person.recovery = plan }
            return
        }
        // Where nobody takes the place of nobody, there is nothing to wait for.
        guard before != nil || plan.threshold > 0 else { return }
        if let before { person.recovery = before }
        person.nextRecovery = plan
        person.nextRecoveryMs = try end(of: delayMs, after: intent, by: authority)
        guard isStrict else { return }
        person.nextRecoveryKeys = person.keys.filter { key in
            authority.keys.contains { $0.bytes.field == key }
        }
    }

    /// A key was revoked: what was planned with it alone, and does not count yet, never will. Of
    /// plans from before the stricter rules nobody knows the keys, and they stay.
    static func endPlan(
        by key: [UInt8], _ intent: Intent, _ authority: Authority,
        _ person: inout WirePersonState
    ) {
        guard madeMs(intent, by: authority) < person.nextRecoveryMs,
            person.nextRecoveryKeys.contains(key.field)
        else { return }
        person.nextRecoveryKeys.removeAll { $0 == key.field }
        if person.nextRecoveryKeys.isEmpty { person.clearPlanAhead() }
    }

    private static func check(_ plan: WirePlanRecovery, _ state: StateOverlay) throws {
        let (people, members) = (plan.trustees, plan.members)
        let count = people.count + members.count
        guard count > 0 else {
            guard plan.threshold == 0, plan.delayMs == 0 else { throw Refusal(.malformed) }
            return
        }
        guard count <= SignaturePolicy.Limit.parts, !people.contains(plan.person),
            (1...count).contains(Int(plan.threshold)), plan.delayMs <= delayMaxMs
        else { throw Refusal(.malformed) }
        for id in try sorted(people) where try state.value(.person(id)) == nil {
            throw Refusal(.unknownSubject)
        }
        for id in try sorted(members) where try !state.takesPart(id) {
            throw Refusal(.unknownSubject)
        }
    }

    /// Ids in order, each once.
    private static func sorted(_ fields: [some Sequence<UInt8>]) throws -> [Identifier] {
        let ids = fields.compactMap { Identifier($0) }
        guard ids.count == fields.count, zip(ids, ids.dropFirst()).allSatisfy({ $0 < $1 }) else {
            throw Refusal(.malformed)
        }
        return ids
    }

    /// When a key is good that trustees give: the person's delay after the last stamp.
    static func goodFromMs(
        of intent: Intent, by authority: Authority, _ person: WirePersonState
    ) throws -> UInt64 {
        let delayMs = person.recovery(atMs: intent.notBeforeMs)?.delayMs ?? Recovery.delayMs
        return try end(of: delayMs, after: intent, by: authority)
    }

    /// When a key is good that an administrator adds: at once where the person stamped that as
    /// well, or never had one.
    static func goodFromMs(
        ofAdded intent: Intent, by authority: Authority, to id: Identifier,
        _ person: WirePersonState, _ state: StateOverlay
    ) throws -> UInt64 {
        let isFirst =
            person.keys.isEmpty && !person.hadKeys
            && person.recovery(atMs: intent.notBeforeMs) == nil
        guard !isFirst, !authority.signers.contains(where: { $0.person == id }),
            try isThere(state)
        else { return 0 }
        return try goodFromMs(of: intent, by: authority, person)
    }

    private static func end(
        of delayMs: UInt64, after intent: Intent, by authority: Authority
    ) throws -> UInt64 {
        let (fromMs, overflow) = lastMs(of: intent, by: authority)
            .addingReportingOverflow(delayMs)
        guard !overflow else { throw Refusal(.malformed) }
        return fromMs
    }

    /// Notes when somebody was changed, so that they can be told.
    static func noteChange(
        _ command: WirePeopleCommand, of intent: Intent, by authority: Authority,
        _ state: inout StateOverlay
    ) throws {
        guard let id = command.person, try isThere(state),
            var person = try state.value(.person(id), as: WirePersonState.self)
        else { return }
        person.changedMs = lastMs(of: intent, by: authority)
        state.set(.person(id), person)
    }

    /// No stamp was made later than this.
    private static func lastMs(of intent: Intent, by authority: Authority) -> UInt64 {
        // Stamps that come with the command itself are made in its own window.
        collectedMs(authority) ?? intent.notAfterMs
    }

    /// When a change was made. A proposal's window may have begun before what counts by now.
    private static func madeMs(_ intent: Intent, by authority: Authority) -> UInt64 {
        collectedMs(authority) ?? intent.notBeforeMs
    }

    /// The end of the last stamp's window, where stamps were collected.
    private static func collectedMs(_ authority: Authority) -> UInt64? {
        let lastMs = authority.signers.map(\.untilMs).max() ?? 0
        return lastMs == 0 ? nil : lastMs
    }
}

extension WirePersonState {
    /// Who gives them a new key, by intents whose window begins at `atMs`; `nil`: nobody.
    package func recovery(atMs: UInt64) -> WirePlanRecovery? {
        let plan = hasNextRecovery && nextRecoveryMs <= atMs ? nextRecovery : recovery
        return plan.threshold > 0 ? plan : nil
    }

    /// Forgets the plan that was to count later.
    mutating func clearPlanAhead() {
        clearNextRecovery()
        nextRecoveryMs = 0
        nextRecoveryKeys = []
    }
}

extension WirePeopleCommand {
    /// Who is told of it: whose keys, roles, attributes or trustees it changes.
    package var person: Identifier? {
        switch command {
        case .addKey(let add): Identifier(add.person)
        case .revokeKey(let revoke): Identifier(revoke.person)
        case .grantRole(let grant): Identifier(grant.person)
        case .revokeRole(let revoke): Identifier(revoke.person)
        case .grantAttribute(let grant): Identifier(grant.person)
        case .revokeAttribute(let revoke): Identifier(revoke.person)
        case .leave(let leave): Identifier(leave.person)
        case .plan(let plan): Identifier(plan.person)
        case .recover(let recover): Identifier(recover.person)
        case .enrol, .authorities, nil: nil
        }
    }
}
