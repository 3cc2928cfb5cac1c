import LedgerCore

/// Versions of records: who wrote which, in which order. Content and subject stay off the ledger.
enum Records {
    /// Whoever writes holds an authoring role at the custodian.
    static let policy = SignaturePolicy.or(Role.recordAuthors.map { .role($0) })

    /// All writes of a command, or none.
    static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        reads: RecordReads?, state: inout StateOverlay
    ) throws {
        let command = try reads?.command ?? Contracts.command(transaction.intent.command)
        let attachment = transaction.attachment
        guard (1...WireLimit.writesPerIntent).contains(command.writes.count),
            attachment.writes.count == command.writes.count
        else { throw Refusal(.malformed) }
        let isNode = authority.author == authority.node
        guard try isNode || state.memo.mayWriteRecords(authority) || isOfficer(authority, state)
        else { throw Refusal(.policyNotMet) }
        var written = Set<Identifier>()
        // Fields shared by all entries.
        var entry = WireRecordState()
        entry.custodian = authority.member.bytes.field
        entry.transaction = transaction.id.bytes.field
        if let holder = authority.holder { entry.holder = holder.bytes.field }
        for (index, write) in command.writes.enumerated() {
            guard let record = Identifier(write.record), written.insert(record).inserted,
                takes(write.commitment.scheme, transaction),
                write.commitment.value.count == Digest.size
            else { throw Refusal(.malformed) }
            // Nodes write their own records, and nobody else does.
            if isNode != NodeRecords.contains(record), try NodeRecords.areActive(state) {
                throw Refusal(.policyNotMet)
            }
            if let existing = attachment.writes[index].satisfiedBy {
                try checkSatisfied(write, by: existing, authority, state)
                continue
            }
            var next = entry
            let current =
                if let reads {
                    try state.value(
                        .record(record), as: WireRecordState.self, applied: reads.records[index])
                } else {
                    try state.value(.record(record), as: WireRecordState.self)
                }
            next.version = try nextVersion(of: current, after: write.previous, authority)
            next.write = UInt32(index)
            if let reads {
                state.set(.record(record), next, applied: reads.records[index])
            } else {
                state.set(.record(record), next)
            }
        }
        if attachment.writes.allSatisfy({ $0.satisfiedBy != nil }), try Deferrals.areActive(state) {
            Deferrals.remember(transaction, &state)
        }
        try release(attachment.released, authority, context, &state)
        try claim(transaction, command, authority, context, &state)
    }

    /// Whether an officer or administrator signed and `records` 3 is active, whatever the command's
    /// version. Their node limits what they may write. Privacy officers, whose labels are new
    /// versions, count from `records` 4.
    private static func isOfficer(_ authority: Authority, _ state: StateOverlay) throws -> Bool {
        if SignaturePolicy.role(.privacyOfficer).isMet(by: authority.signers, at: authority.member),
            try NodeRecords.areActive(state)
        {
            return true
        }
        let officers = SignaturePolicy.or([
            .role(.insurerOfficer), .role(.supplyChainOfficer), .role(.administrator),
        ])
        return try officers.isMet(by: authority.signers, at: authority.member)
            && ContractVersions.table(state).contracts.contains {
                $0.name == Contracts.Name.records.rawValue
                    && $0.newest >= ContractVersions.officersVersion
            }
    }

    /// Whether the transaction's contract version supports a commitment's scheme.
    private static func takes(
        _ scheme: WireCommitmentScheme, _ transaction: UnverifiedTransaction
    ) -> Bool {
        scheme == .bytes
            || scheme == .elements
                && transaction.intent.contractVersion >= RecordsCommand.elementsVersion
    }

    private static func checkSatisfied(
        _ write: WireWrite, by existing: Identifier, _ authority: Authority, _ state: StateOverlay
    ) throws {
        guard write.conditional, write.previous == 0 else { throw Refusal(.malformed) }
        guard let found = try state.value(.record(existing), as: WireRecordState.self) else {
            throw Refusal(.unknownRecord)
        }
        guard Identifier(found.custodian) == authority.member else { throw Refusal(.notCustodian) }
        guard found.erasure.isEmpty else { throw Refusal(.recordErased) }
    }

    private static func nextVersion(
        of current: WireRecordState?, after previous: UInt32, _ authority: Authority
    ) throws -> UInt32 {
        guard let current else {
            guard previous == 0 else { throw Refusal(.unknownRecord) }
            return 1
        }
        guard previous > 0 else { throw Refusal(.recordExists) }
        guard Identifier(current.custodian) == authority.member else {
            throw Refusal(.notCustodian)
        }
        guard current.erasure.isEmpty else { throw Refusal(.recordErased) }
        guard current.version == previous else { throw Refusal(.versionConflict) }
        let (next, overflow) = previous.addingReportingOverflow(1)
        guard !overflow else { throw Refusal(.versionConflict) }
        return next
    }

    private static func release(
        _ claims: [Digest], _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        // Reservations are stored per member, so this cannot release another member's.
        for id in claims where try state.value(.claim(id, of: authority.member)) != nil {
            state.remove(.claim(id, of: authority.member))
        }
    }

    private static func claim(
        _ transaction: UnverifiedTransaction, _ command: WireRecordsCommand,
        _ authority: Authority, _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        for claim in transaction.attachment.claims {
            guard claim.write < command.writes.count else { throw Refusal(.malformed) }
            if let held = try state.value(
                .claim(claim.id, of: authority.member), as: WireClaimState.self),
                held.expiresMs == 0 || held.expiresMs > context.timeMs
            {
                throw Refusal(.claimHeld)
            }
            var next = WireClaimState()
            next.kind = WireClaimKind(rawValue: claim.kind.rawValue) ?? .unspecified
            next.custodian = authority.member.bytes.field
            // If an existing record satisfied the write, the reservation points to that record.
            next.record =
                transaction.attachment.writes[claim.write].satisfiedBy?.bytes.field
                ?? command.writes[claim.write].record
            next.transaction = transaction.id.bytes.field
            next.expiresMs = claim.expiresMs ?? 0
            state.set(.claim(claim.id, of: authority.member), next)
        }
    }
}
