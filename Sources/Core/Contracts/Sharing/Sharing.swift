package import LedgerCore

/// What a member may do with another's records, by a closed list.
package enum ShareOperation: String, Sendable, CaseIterable { case read }

/// What records are shared for: codes of HL7's PurposeOfUse, in lower case.
package enum SharePurpose: String, Sendable, CaseIterable {
    /// Treatment.
    case treat
    /// Payment for healthcare.
    case hpaymt
    /// Healthcare operations.
    case hoperat
    /// Research.
    case hresch
    /// Public health.
    case pubhlth
    /// At the patient's request.
    case patrqt
}

/// Shares: which member may read another's records, and when (docs/design/access-control.md).
///
/// The ledger holds the custodian, grantee, operations, purpose and period. The records and patient
/// are hidden behind random handles and a commitment to terms that both nodes keep. Keys travel
/// directly between nodes.
package enum Sharing: LedgerContract {
    package static let name = Contracts.Name.sharing
    package static let admitsNodes = true

    /// Handles of one share: a patient has one for each sensitivity class.
    static let handlesMax = 64
    /// Members that one custodian shares with: as many as a network has.
    static let holdersMax = 4_096

    /// Who may open and end a share.
    static let policy = SignaturePolicy.or([.role(.practitioner), .role(.privacyOfficer)])

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireSharingCommand = try Contracts.command(transaction.intent.command)
        if case .purge(let report) = command.command {
            return try purge(report, authority, context, &state)
        }
        // A node may only report purges.
        guard authority.author != authority.node else { throw Refusal(.policyNotMet) }
        switch command.command {
        case .share(let share):
            try open(share, transaction.id, authority, context, &state)
        case .end(let end): try self.end(end, authority, context, &state)
        case .purge, nil: throw Refusal(.malformed)
        }
    }

    private static func open(
        _ share: WireOpenShare, _ id: Digest, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let grantee = Identifier(share.grantee), grantee != authority.member,
            areHandles(share.handles), share.operations == [ShareOperation.read.rawValue],
            SharePurpose(rawValue: share.purpose) != nil,
            share.untilMs == 0 || share.untilMs > context.timeMs, Digest(share.terms) != nil
        else { throw Refusal(.malformed) }
        guard try state.takesPart(grantee) else { throw Refusal(.unknownSubject) }
        try authority.require(policy, at: authority.member)
        var entry = WireShareState()
        entry.custodian = authority.member.bytes.field
        entry.grantee = share.grantee
        entry.handles = share.handles
        entry.operations = share.operations
        entry.purpose = share.purpose
        entry.sinceMs = context.timeMs
        entry.untilMs = share.untilMs
        entry.terms = share.terms
        entry.opener = authority.author.bytes.field
        try add(entry, id, &state)
    }

    /// Whether the handles are non-empty, within the limit, sorted and unique.
    static func areHandles(_ fields: [some Sequence<UInt8>]) -> Bool {
        let handles = fields.compactMap { Identifier($0) }
        return (1...handlesMax).contains(handles.count) && handles.count == fields.count
            && zip(handles, handles.dropFirst()).allSatisfy { $0 < $1 }
    }

    /// Stores a share and lists its grantee as a holder. The caller checks authorisation.
    static func add(
        _ share: WireShareState, _ id: Digest, _ state: inout StateOverlay
    ) throws {
        guard let custodian = Identifier(share.custodian), let grantee = Identifier(share.grantee)
        else { throw Refusal(.malformed) }
        state.set(.share(id), share)
        try ShareHolders.add(grantee, of: custodian, &state)
    }

    /// Either member may end it: the custodian takes it back, the grantee gives it back.
    private static func end(
        _ end: WireEndShare, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let id = Digest(end.share), Name.isValid(end.reason) else {
            throw Refusal(.malformed)
        }
        let share = try found(id, state)
        guard [share.custodian, share.grantee].contains(authority.member.bytes.field) else {
            throw Refusal(.notCustodian)
        }
        guard !share.isOver(atMs: context.timeMs) else { throw Refusal(.shareOver) }
        try authority.require(policy, at: authority.member)
        // The custodian cannot end a share here that a basis or an emergency opened.
        guard
            try Identifier(share.grantee) == authority.member
                || state.value(.basis(id)) == nil && state.value(.emergency(id)) == nil
        else { throw Refusal(.basisHolds) }
        try Basis.close(id, because: end.reason, authority, context, &state)
    }

    /// Records the grantee node's report that no copy is left.
    private static func purge(
        _ report: WireReportPurge, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
        guard let id = Digest(report.share), Digest(report.receipt) != nil else {
            throw Refusal(.malformed)
        }
        var share = try found(id, state)
        guard Identifier(share.grantee) == authority.member else { throw Refusal(.notCustodian) }
        guard share.isOver(atMs: context.timeMs) else { throw Refusal(.shareOpen) }
        guard share.receipt.isEmpty, let custodian = Identifier(share.custodian) else {
            throw Refusal(.shareOver)
        }
        share.node = authority.node.bytes.field
        share.receipt = report.receipt
        share.purgedMs = context.timeMs
        state.set(.share(id), share)
        try ShareHolders.remove(authority.member, of: custodian, &state)
    }

    private static func found(_ id: Digest, _ state: StateOverlay) throws -> WireShareState {
        guard let share = try state.value(.share(id), as: WireShareState.self) else {
            throw Refusal(.unknownShare)
        }
        return share
    }
}

extension WireShareState {
    /// Whether nobody may read under it any more.
    package func isOver(atMs timeMs: UInt64) -> Bool {
        !endedBy.isEmpty || untilMs != 0 && untilMs <= timeMs
    }
}

/// Members that may have copies of a custodian's records. The ledger does not know which records a
/// share covers, so an erasure asks them all, without revealing who had which.
enum ShareHolders {
    /// The holders, sorted by member id.
    static func of(_ custodian: Identifier, _ state: StateOverlay) throws -> [Identifier] {
        try entry(custodian, state).holders.compactMap { Identifier($0.member) }
    }

    static func add(
        _ member: Identifier, of custodian: Identifier, _ state: inout StateOverlay
    ) throws {
        var entry = try entry(custodian, state)
        if let place = entry.holders.firstIndex(where: { Identifier($0.member) == member }) {
            let (shares, overflow) = entry.holders[place].shares.addingReportingOverflow(1)
            guard !overflow else { throw Refusal(.malformed) }
            entry.holders[place].shares = shares
        } else {
            guard entry.holders.count < Sharing.holdersMax else { throw Refusal(.malformed) }
            var holder = WireShareHolder()
            holder.member = member.bytes.field
            holder.shares = 1
            entry.holders.append(holder)
            entry.holders.sort { $0.member.lexicographicallyPrecedes($1.member) }
        }
        state.set(.shareHolders(of: custodian), entry)
    }

    static func remove(
        _ member: Identifier, of custodian: Identifier, _ state: inout StateOverlay
    ) throws {
        var entry = try entry(custodian, state)
        guard let place = entry.holders.firstIndex(where: { Identifier($0.member) == member })
        else { return }
        entry.holders[place].shares -= 1
        if entry.holders[place].shares == 0 { entry.holders.remove(at: place) }
        if entry.holders.isEmpty {
            state.remove(.shareHolders(of: custodian))
        } else {
            state.set(.shareHolders(of: custodian), entry)
        }
    }

    private static func entry(
        _ custodian: Identifier, _ state: StateOverlay
    ) throws -> WireShareHoldersState {
        try state.value(.shareHolders(of: custodian), as: WireShareHoldersState.self)
            ?? WireShareHoldersState()
    }
}
