import CivilTime
package import LedgerCore

/// Key recovery through trustees or an administrator.
///
/// A recovered key is valid only after a delay, during which the person or an administrator can
/// revoke it. Otherwise whoever adds a key could sign in the person's name at once. The exception
/// is a restoration by two members of staff (`StaffSignatures`).
///
/// Proofs replay this without block times, so a signature counts as made at the end of its window.
enum Recovery {
    /// Longest delay in ms: a year.
    static let delayMaxMs = UInt64(SignaturePolicy.Limit.seconds) * 1000
    /// The delay without a plan, and before a first plan takes effect, in ms: three days.
    static let delayMs = Duration.days(3).ms
    /// The `people` version that adds recovery.
    private static let version: UInt32 = 3

    /// Whether that version is active. From then on its rules apply to commands of every version.
    static func isThere(_ state: StateOverlay) throws -> Bool {
        try ContractVersions.table(state).contracts.contains {
            $0.name == Contracts.Name.people.rawValue && $0.newest >= version
        }
    }

    /// The signatures needed to recover a key, for an intent whose window starts at `atMs`.
    static func policy(of person: WirePersonState, atMs: UInt64) throws -> SignaturePolicy {
        guard let plan = person.recovery(atMs: atMs) else { throw Refusal(.noRecovery) }
        let people = plan.trustees.compactMap { Identifier($0) }.map { SignaturePolicy.person($0) }
        let members = plan.members.compactMap { Identifier($0) }.map {
            SignaturePolicy.role(.administrator, at: $0)
        }
        return .outOf(Int(plan.threshold), people + members)
    }

    /// Whether a proposal relies on a recovery plan that has been replaced by `atMs`.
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

    /// Sets a person's recovery plan; an empty plan removes it.
    ///
    /// The previous plan stays in force for its delay, so that a key thief can neither remove
    /// trustees nor add accomplices at once. A new plan replaces a pending one. Without the
    /// stricter rules, a first plan takes effect at once.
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
        // Replacing no plan with no plan needs no delay.
        guard before != nil || plan.threshold > 0 else { return }
        if let before { person.recovery = before }
        person.nextRecovery = plan
        person.nextRecoveryMs = try end(of: delayMs, after: intent, by: authority)
        guard isStrict else { return }
        person.nextRecoveryKeys = person.keys.filter { key in
            authority.keys.contains { $0.bytes.field == key }
        }
    }

    /// Cancels a pending plan once all keys that signed it are revoked. Plans from before the
    /// stricter rules do not record their keys, and remain.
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
        let people = plan.trustees
        let members = plan.members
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

    /// Prepares a person for a `recover` command, and returns when its key becomes valid.
    static func recover(
        _ id: Identifier, _ person: inout WirePersonState, by intent: Intent,
        _ authority: Authority, _ state: inout StateOverlay
    ) throws -> UInt64 {
        let atMs = intent.notBeforeMs
        guard StaffSignatures.restores(person, version: intent.contractVersion, atMs: atMs) else {
            return try goodFromMs(of: intent, by: authority, person)
        }
        guard intent.notAfterMs - atMs <= StaffSignatures.windowMaxMs else {
            throw Refusal(.windowTooLong)
        }
        let senior = try authority.signers.filter {
            try Seniority.countsFromMs($0.person, for: id, state) <= atMs
        }
        guard let member = Identifier(person.member),
            StaffSignatures.restoration(of: person).isMet(by: senior, at: member)
        else { throw Refusal(.policyNotMet) }
        // Whoever has the lost device could otherwise revoke the new key, or name trustees.
        for key in person.keys { try People.revokeKey([UInt8](key), &person, &state) }
        person.clearRecovery()
        person.clearPlanAhead()
        // The signers could not grant what other members vouched for, so they must not gain it.
        person.vouched.removeAll { vouched in
            !authority.signers.contains { $0.attributes.contains(vouched.attribute) }
        }
        // The key is valid at once. Returning the time instead of 0 shows the person that others
        // added the key.
        return atMs
    }

    /// When a recovered key becomes valid: the person's delay after the last signature.
    static func goodFromMs(
        of intent: Intent, by authority: Authority, _ person: WirePersonState
    ) throws -> UInt64 {
        let delayMs = person.recovery(atMs: intent.notBeforeMs)?.delayMs ?? Recovery.delayMs
        return try end(of: delayMs, after: intent, by: authority)
    }

    /// When a key added by an administrator becomes valid: at once if the person also signed or
    /// never had a key.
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

    /// Records when a person was last changed, so that they can be notified.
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

    /// The latest time at which any of the signatures can have been made.
    static func lastMs(of intent: Intent, by authority: Authority) -> UInt64 {
        // Signatures that come with the command itself are made within its own window.
        collectedMs(authority) ?? intent.notAfterMs
    }

    /// When a change counts as made. A proposal's window may predate the current plan.
    private static func madeMs(_ intent: Intent, by authority: Authority) -> UInt64 {
        collectedMs(authority) ?? intent.notBeforeMs
    }

    /// The end of the last signature's window, if signatures were collected for a proposal.
    private static func collectedMs(_ authority: Authority) -> UInt64? {
        let lastMs = authority.signers.map(\.untilMs).max() ?? 0
        return lastMs == 0 ? nil : lastMs
    }
}

extension WirePersonState {
    /// The recovery plan in force for intents whose window starts at `atMs`, if any.
    package func recovery(atMs: UInt64) -> WirePlanRecovery? {
        let plan = hasNextRecovery && nextRecoveryMs <= atMs ? nextRecovery : recovery
        return plan.threshold > 0 ? plan : nil
    }

    /// Clears the pending plan.
    mutating func clearPlanAhead() {
        clearNextRecovery()
        nextRecoveryMs = 0
        nextRecoveryKeys = []
    }
}

extension WirePeopleCommand {
    /// The person to notify: the one whose keys, roles, attributes or trustees change.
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
