import SwiftProtobuf
package import LedgerCore

/// The rules for writes that a node accepted while offline (docs/design/ledger.md).
///
/// A deferral changes only the time against which the intent's window is judged. Keys, roles and
/// records are judged as of the block, so a false claimed time gains no authority.
package enum Deferrals {
    /// Whether the ledger takes deferred writes, as it does from version 4 of `records`.
    package static func areActive(_ state: StateOverlay) throws -> Bool {
        try NodeRecords.areActive(state)
    }

    /// The last entry of a node's outbox that the ledger has accepted or refused.
    package static func head(of node: Identifier, _ state: StateOverlay) throws -> OutboxHead {
        guard let entry = try state.value(key(node), as: WireOutboxState.self) else {
            return .empty
        }
        return OutboxHead(counter: entry.counter, link: try Digest(field: entry.link, of: "outbox"))
    }

    /// Whether a transaction can be deferred. It must write a version, by which a repeat is
    /// detected, and hand nothing over, since that binds people of other members.
    package static func admits(_ transaction: UnverifiedTransaction) -> Bool {
        transaction.intent.contract == Contracts.Name.records.rawValue
            && transaction.attachment.writes.contains { $0.satisfiedBy == nil }
            && !transaction.stamps.contains { $0.purpose == .handOver || $0.purpose == .accept }
    }

    /// Who released a deferred write: the first approver who is a privacy officer of the author's
    /// member, and not the author. Does not verify the signature.
    package static func releaser(
        of transaction: UnverifiedTransaction, _ state: StateOverlay
    ) throws -> Identifier? {
        guard transaction.deferral != nil else { return nil }
        for stamp in transaction.stamps where stamp.purpose == .approve {
            guard let key = try state.value(.key(stamp.key), as: WireKeyState.self), !key.revoked,
                let person = Identifier(key.person), person != transaction.intent.author,
                let approver = try Authority.signer(person, state),
                let author = try Authority.signer(transaction.intent.author, state),
                SignaturePolicy.role(.privacyOfficer).isMet(by: [approver], at: author.member)
            else { continue }
            return person
        }
        return nil
    }

    /// Moves the node's head past a deferred write before the contract judges it, so that a refused
    /// entry does not block those after it.
    ///
    /// - Throws: `Refusal`, leaving the head, if the entry is not the next or must wait.
    static func advance(
        past transaction: UnverifiedTransaction, of node: Identifier, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        guard let deferral = transaction.deferral, let next = transaction.outboxHead else { return }
        guard let submitter = try state.value(.node(node), as: WireNodeState.self),
            let member = Identifier(submitter.description_p.member), try state.takesPart(member)
        else { throw Refusal(.unknownNode) }
        guard try !ContractVersions.isPaused(Contracts.Name.records.rawValue, state) else {
            throw Refusal(.contractPaused)
        }
        guard deferral.follows(try head(of: node, state)) else { throw Refusal(.outboxMismatch) }
        guard deferral.claimedMs <= context.timeMs else { throw Refusal(.deferralEarly) }
        var entry = WireOutboxState()
        entry.counter = next.counter
        entry.link = next.link.bytes.field
        state.set(key(node), entry)
    }

    /// Checks a deferred write apart from its place in the chain, which a proof does not show.
    static func check(
        _ transaction: UnverifiedTransaction, _ deferral: Deferral, _ context: BlockContext,
        _ state: StateOverlay
    ) throws {
        guard try areActive(state) else { throw Refusal(.versionNotActive) }
        guard admits(transaction) else { throw Refusal(.malformed) }
        guard deferral.claimedMs <= context.timeMs else { throw Refusal(.deferralEarly) }
        // A release is signed after the window, perhaps with a newer key.
        for stamp in transaction.stamps where stamp.purpose == .approve {
            let key = try state.value(.key(stamp.key), as: WireKeyState.self)
            guard key?.fromMs ?? 0 <= context.timeMs else { throw Refusal(.keyNotYet) }
        }
        try requireNew(transaction, state)
        // A repeat whose records have newer versions fails on those instead. Marking its writes as
        // satisfied must not hide it.
        let command: WireRecordsCommand = try Contracts.command(transaction.intent.command)
        for (write, attached) in zip(command.writes, transaction.attachment.writes) {
            guard let record = Identifier(write.record),
                let entry = try state.value(.record(record), as: WireRecordState.self)
            else { continue }
            guard attached.satisfiedBy == nil, Digest(entry.transaction) != transaction.id else {
                throw Refusal(.duplicate)
            }
        }
    }

    /// Whether an intent ends a basis or opens an objection, and so may arrive after its window:
    /// what a patient has forbidden offline must not stay allowed.
    static func isWithdrawal(_ intent: Intent, _ state: StateOverlay) throws -> Bool {
        guard intent.contract == Contracts.Name.basis.rawValue, try areActive(state) else {
            return false
        }
        switch WireBasisCommand(command: intent.command)?.command {
        case .end: return true
        case .open(let basis): return basis.kind == AccessRule.Kind.objection.rawValue
        case .policy, nil: return false
        }
    }

    /// Keeps the id of a transaction whose late repeat no other entry would reveal.
    static func remember(_ transaction: UnverifiedTransaction, _ state: inout StateOverlay) {
        state.set(key(transaction), Google_Protobuf_BoolValue(true))
    }

    /// Refuses a transaction whose id is remembered.
    static func requireNew(_ transaction: UnverifiedTransaction, _ state: StateOverlay) throws {
        guard try state.value(key(transaction)) == nil else { throw Refusal(.duplicate) }
    }

    private static func key(_ transaction: UnverifiedTransaction) -> StateKey {
        let contract = Contracts.Name(rawValue: transaction.intent.contract)
        return StateKey(contract: contract, Array("id".utf8) + transaction.id.bytes)
    }

    private static func key(_ node: Identifier) -> StateKey {
        StateKey(contract: .records, Array("outbox".utf8) + node.bytes)
    }
}
