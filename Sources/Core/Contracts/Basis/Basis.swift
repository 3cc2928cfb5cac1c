package import LedgerCore

/// The bases for granting or denying access: consents, objections, relationships, orders and duties
/// (docs/design/access-control.md).
///
/// The ledger holds the member, grantee, kind, purposes, period and signer's capacity. The patient
/// and the exact audience are in terms that both members' nodes keep. A basis towards another
/// member is also a share with the same id, which handles keys, copies and purges. An empty list of
/// purposes or operations means all.
package enum Basis: LedgerContract {
    package static let name = Contracts.Name.basis
    package static let admitsNodes = true

    /// The most statutes with a delay before patients see reads; a country has a handful.
    private static let delaysMax = 64

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireBasisCommand = try Contracts.command(transaction.intent.command)
        switch command.command {
        case .open(let basis): try open(basis, transaction.signedID, authority, context, &state)
        case .end(let end): try self.end(end, authority, context, &state)
        case .policy(let policy): try set(policy, authority, &state)
        case nil: throw Refusal(.malformed)
        }
    }

    private static func open(
        _ basis: WireOpenBasis, _ id: Digest, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        // An objection can arrive after its window, when ids no longer reveal a repeat.
        guard try state.value(.basis(id)) == nil else { throw Refusal(.duplicate) }
        let fromMs = max(basis.fromMs, context.timeMs)
        guard let kind = AccessRule.Kind(rawValue: basis.kind),
            let capacity = Capacity(rawValue: basis.capacity), capacity.kinds.contains(kind),
            let grantee = Identifier(basis.grantee),
            Choice<AccessOperation>(codes: basis.operations) != nil,
            Choice<PurposeOfUse>(codes: basis.purposes) != nil,
            basis.untilMs == 0 || basis.untilMs > fromMs, Digest(basis.terms) != nil,
            kind == .duty ? Name.isValid(basis.statute) : basis.statute.isEmpty
        else { throw Refusal(.malformed) }
        let isShared = grantee != authority.member && kind != .objection
        guard isShared ? Sharing.areHandles(basis.handles) : basis.handles.isEmpty else {
            throw Refusal(.malformed)
        }
        guard try state.takesPart(grantee) else { throw Refusal(.unknownSubject) }
        guard capacity.isHeld(by: authority) else { throw Refusal(.policyNotMet) }
        var entry = WireBasisState()
        entry.custodian = authority.member.bytes.field
        entry.opened = basis
        entry.opener = authority.signerBytes.field
        entry.sinceMs = context.timeMs
        state.set(.basis(id), entry)
        guard isShared else { return }
        var share = WireShareState()
        share.custodian = entry.custodian
        share.grantee = basis.grantee
        share.handles = basis.handles
        share.operations = basis.operations
        // A share has one purpose; several are recorded only in the basis.
        share.purpose = basis.purposes.count == 1 ? basis.purposes[0] : ""
        share.sinceMs = fromMs
        share.untilMs = basis.untilMs
        share.terms = basis.terms
        share.opener = entry.opener
        try Sharing.add(share, id, &state)
    }

    /// Ends a basis, for anyone who may open its kind or for the grantee's staff.
    private static func end(
        _ end: WireEndBasis, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let id = Digest(end.basis), Name.isValid(end.reason) else {
            throw Refusal(.malformed)
        }
        guard let basis = try state.value(.basis(id), as: WireBasisState.self),
            let kind = AccessRule.Kind(rawValue: basis.opened.kind)
        else { throw Refusal(.unknownBasis) }
        let isCustodian = Identifier(basis.custodian) == authority.member
        guard
            isCustodian
                || kind != .objection && Identifier(basis.opened.grantee) == authority.member
        else { throw Refusal(.notCustodian) }
        guard !basis.isOver(atMs: context.timeMs) else { throw Refusal(.basisOver) }
        var capacities =
            isCustodian ? Capacity.allCases.filter { $0.kinds.contains(kind) } : [.staff]
        // The custodian's node ends a guardian's basis when the guardianship ends.
        if isCustodian, basis.opened.capacity == Capacity.guardian.rawValue {
            capacities.append(.node)
        }
        guard capacities.contains(where: { $0.isHeld(by: authority) }) else {
            throw Refusal(.policyNotMet)
        }
        try close(id, because: end.reason, authority, context, &state)
    }

    /// Ends what was opened under an id: the basis, the share, or both.
    static func close(
        _ id: Digest, because reason: String, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        let author = authority.signerBytes.field
        if var basis = try state.value(.basis(id), as: WireBasisState.self) {
            basis.endedBy = author
            basis.endedMs = context.timeMs
            basis.endedBecause = reason
            state.set(.basis(id), basis)
        }
        if var share = try state.value(.share(id), as: WireShareState.self) {
            share.endedBy = author
            share.endedMs = context.timeMs
            share.endedBecause = reason
            state.set(.share(id), share)
        }
    }

    /// Sets a member's access policy for its own staff, which needs its privacy officer.
    private static func set(
        _ policy: WireAccessPolicy, _ authority: Authority, _ state: inout StateOverlay
    ) throws {
        let all = Choice<Sensitivity>.all.bits
        guard policy.restricted & ~all == 0, policy.unknown & ~all == 0,
            ["", "name", "role", "department"].contains(policy.readers), policy.writeTier <= 2,
            areDelays(policy.dutyDelays)
        else { throw Refusal(.malformed) }
        try authority.require(.role(.privacyOfficer), at: authority.member)
        state.set(.accessPolicy(of: authority.member), policy)
    }

    /// Whether the delays are within the limit, with valid, sorted and unique statute names.
    private static func areDelays(_ delays: [WireDutyDelay]) -> Bool {
        delays.count <= delaysMax && delays.allSatisfy { Name.isValid($0.statute) }
            && zip(delays, delays.dropFirst()).allSatisfy { $0.statute < $1.statute }
    }
}

extension WireBasisState {
    /// Whether the basis has been ended or has expired.
    package func isOver(atMs timeMs: UInt64) -> Bool {
        !endedBy.isEmpty || opened.untilMs != 0 && opened.untilMs <= timeMs
    }
}

extension WireDutyDelay {
    /// The delay that hides a read from the patient forever.
    package static let never = UInt32.max
}
