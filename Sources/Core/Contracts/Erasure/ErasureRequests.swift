import LedgerCore

/// Erasure requests, decisions and appeals.
enum ErasureRequests {
    /// Opens a request, which anyone at the member may do. With a reason it is approved at once,
    /// which needs a privacy officer, or a node for its own records.
    static func ask(
        _ request: WireRequestErasure, _ id: Digest, _ authority: Authority,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        let records = try Erasure.records(request.records)
        guard ErasureGround(rawValue: request.ground) != nil,
            request.reason.isEmpty || Name.isValid(request.reason)
        else { throw Refusal(.malformed) }
        let isNode = authority.author == authority.node
        guard !isNode || !request.reason.isEmpty && records.allSatisfy(NodeRecords.contains) else {
            throw Refusal(.policyNotMet)
        }
        var erasure = WireErasureState()
        erasure.member = authority.member.bytes.field
        erasure.records = request.records
        erasure.ground = request.ground
        erasure.standing = .asked
        erasure.asker = authority.signerBytes.field
        erasure.askedMs = context.timeMs
        try open(records, id, of: authority.member, &state)
        if !request.reason.isEmpty {
            if !isNode { try authority.require(Erasure.officer, at: authority.member) }
            try approve(&erasure, &state)
            note(&erasure, request.reason, authority, context)
        }
        state.set(.erasure(id), erasure)
    }

    /// Marks records as waiting for a decision, so that each waits for one at a time.
    private static func open(
        _ records: [Identifier], _ id: Digest, of member: Identifier, _ state: inout StateOverlay
    ) throws {
        for record in records {
            _ = try Erasure.own(record, of: member, state)
            var entry = try RecordGuard.of(record, state)
            guard entry.asked.isEmpty else { throw Refusal(.erasureWaits) }
            entry.asked = id.bytes.field
            state.set(.recordGuard(record), entry)
        }
    }

    static func decide(
        _ decide: WireDecideErasure, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let id = Digest(decide.erasure), Name.isValid(decide.reason) else {
            throw Refusal(.malformed)
        }
        var erasure = try found(id, authority, state)
        switch erasure.standing {
        case .asked: try authority.require(Erasure.officer, at: authority.member)
        case .appealed:
            try authority.require(Erasure.appealed, at: authority.member)
            // Nobody decides about an appeal against themselves.
            guard Identifier(erasure.officer) != authority.author else {
                throw Refusal(.sameOfficer)
            }
        default: throw Refusal(.erasureClosed)
        }
        if decide.approved {
            try approve(&erasure, &state)
        } else {
            try close(erasure, &state)
            erasure.standing = .refused
        }
        note(&erasure, decide.reason, authority, context)
        state.set(.erasure(id), erasure)
    }

    /// Whoever asked may have a refusal looked at once more, by somebody else.
    static func appeal(
        _ appeal: WireAppealErasure, _ authority: Authority, _ state: inout StateOverlay
    ) throws {
        guard let id = Digest(appeal.erasure), Name.isValid(appeal.reason) else {
            throw Refusal(.malformed)
        }
        var erasure = try found(id, authority, state)
        guard erasure.standing == .refused, erasure.appeal.isEmpty else {
            throw Refusal(.erasureClosed)
        }
        // Only the member's node can tell whether two sealed signers are the same.
        guard authority.isSealed || Identifier(erasure.asker) == authority.author else {
            throw Refusal(.policyNotMet)
        }
        try open(Erasure.records(erasure.records), id, of: authority.member, &state)
        erasure.standing = .appealed
        erasure.appeal = appeal.reason
        state.set(.erasure(id), erasure)
    }

    private static func found(
        _ id: Digest, _ authority: Authority, _ state: StateOverlay
    ) throws -> WireErasureState {
        guard let erasure = try state.value(.erasure(id), as: WireErasureState.self) else {
            throw Refusal(.unknownErasure)
        }
        guard Identifier(erasure.member) == authority.member else { throw Refusal(.notCustodian) }
        return erasure
    }

    /// Marks the records as erased, which blocks new versions, and lists the holders that must
    /// destroy their copies.
    private static func approve(
        _ erasure: inout WireErasureState, _ state: inout StateOverlay
    ) throws {
        guard let member = Identifier(erasure.member) else { throw Refusal(.malformed) }
        for record in try Erasure.records(erasure.records) {
            let entry = try RecordGuard.of(record, state)
            guard entry.holds.isEmpty else { throw Refusal(.legalHold) }
            var next = try Erasure.own(record, of: member, state)
            next.erasure = entry.asked
            state.set(.record(record), next)
            state.remove(.recordGuard(record))
        }
        erasure.standing = .approved
        // The ledger does not know which grantees have these records, so all must report.
        let others = try ShareHolders.of(member, state)
        erasure.holders = ([member] + others).sorted().map {
            var holder = WireErasureHolder()
            holder.member = $0.bytes.field
            return holder
        }
    }

    /// Clears the pending request from each record.
    private static func close(_ erasure: WireErasureState, _ state: inout StateOverlay) throws {
        for record in try Erasure.records(erasure.records) {
            var entry = try RecordGuard.of(record, state)
            entry.asked = [UInt8]().field
            RecordGuard.keep(entry, of: record, &state)
        }
    }

    private static func note(
        _ erasure: inout WireErasureState, _ reason: String, _ authority: Authority,
        _ context: BlockContext
    ) {
        erasure.officer = authority.author.bytes.field
        erasure.reason = reason
        erasure.decidedMs = context.timeMs
    }
}
