package import CairnKit
import FoundationEssentials

/// Permission that patients withdrew while the site was offline, by ending a consent or objecting.
///
/// Each takes effect here at once, and stays so whatever the ledger answers. Its signed transaction
/// is kept until the ledger has it, and does not queue behind the outbox.
package final class OfflineWithdrawals: Sendable {
    /// A withdrawal that other members do not know of yet.
    package struct Waiting: Sendable {
        /// The consent that it ends, or the objection itself.
        package let consent: Digest
        package let isObjection: Bool
        /// Who gave the consent, and who withdrew it.
        package let people: [Identifier]
        /// Why the ledger does not take it, so that it must be signed again.
        package fileprivate(set) var refusal: String?
    }

    /// The stored form, which holds nothing that the ledger will not show.
    private struct Stored: Codable, Sendable {
        let transaction: Data
        let atMs: UInt64
    }

    static let declaration = StoreDeclaration("consent-withdrawals", .perNode)
    /// How often it looks whether the link is back.
    private static let pause = Duration.milliseconds(250)

    private let records: Records
    private let consents: Consents
    private let store: FeatureStore<Stored>
    private let jobs: RetryQueue<Digest>
    private let known = Mutex<[Digest: Waiting]>([:])

    init(_ context: NodeContext, _ consents: Consents) throws {
        records = context.records
        self.consents = consents
        store = try FeatureStore(Self.declaration, context)
        jobs = RetryQueue("consent-withdrawals", context.services)
        for stored in try store.all().values {
            try note(UnverifiedTransaction(bytes: [UInt8](stored.transaction)), atMs: stored.atMs)
        }
    }

    /// In the order of their consents' ids.
    package var waiting: [Waiting] {
        known.withLock { $0.values.sorted { $0.consent < $1.consent } }
    }

    private var local: LocalBases { records.state.provisional.bases }
    private var engine: LedgerEngine { records.committer.engine }

    private static func name(_ consent: Digest) throws -> Identifier {
        try Identifier(field: Data(consent.bytes.prefix(Identifier.size)), of: "consent")
    }

    private static func command(_ intent: Intent) -> WireBasisCommand.OneOf_Command? {
        guard intent.contract == Contracts.Name.basis.rawValue else { return nil }
        return WireBasisCommand(command: intent.command)?.command
    }

    /// Applies a command to this node's view of the ledger's state.
    private func note(_ transaction: UnverifiedTransaction, atMs: UInt64) throws {
        let author = transaction.intent.author
        guard let id = try ShareTable.changed(transaction) else { return }
        switch Self.command(transaction.intent) {
        case .end(let end): local[id] = (author, atMs, end.reason)
        case .open(let objection):
            var entry = WireBasisState()
            entry.custodian = records.committer.member.bytes.field
            entry.opened = objection
            entry.opener = author.bytes.field
            entry.sinceMs = atMs
            local.setObjection(entry, id)
        default: return
        }
        let opener = try records.state.basis(id).flatMap { Identifier($0.opener) }
        let one = Waiting(
            consent: id, isObjection: local[id] == nil, people: [opener, author].compactMap(\.self))
        known.withLock { $0[id] = one }
        try consents.shares.reload(id)
    }

    private func onLedger(_ id: Digest) throws -> WireBasisState? {
        try records.state.overlay.value(.basis(id), as: WireBasisState.self)
    }

    private func forget(_ id: Digest) throws {
        if let objection = local.objections[id], try onLedger(id) == nil {
            try consents.end(id, objection)
        }
        try store.remove(Self.name(id))
        local[id] = nil
        local.setObjection(nil, id)
        known.withLock { $0[id] = nil }
    }
}

extension OfflineWithdrawals: IntentValidator, OfflineCommandHandler {
    /// The ledger cannot end an objection that it does not have.
    package func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) throws {
        guard case .end(let end) = Self.command(intent), let id = Digest(end.basis),
            local.objections[id] != nil, try onLedger(id) == nil
        else { return }
        throw NodeError(
            .unavailable, "this objection is not on the ledger yet", hint: "try again in a moment")
    }

    /// Accepts a command that narrows access, or that ends an objection which the ledger has
    /// refused.
    package func carryOut(_ transaction: UnverifiedTransaction) async throws -> Bool {
        guard let command = Self.command(transaction.intent),
            let id = try ShareTable.changed(transaction),
            let outbox = records.outbox, outbox.mayDefer
        else { return false }
        var overlay = try records.state.localOverlay
        let isRefused = id != transaction.id && known.withLock { $0[id]?.refusal != nil }
        let refused = isRefused ? local.objections[id] : nil
        if let refused { overlay.set(.basis(id), refused) }
        guard try refused != nil || narrowsAccess(command, id) else { return false }
        let verified = try await engine.verify([transaction])[0].get()
        try await records.authority.requireSpeaker(
            transaction.intent, transaction.stamps, consents.access)
        let nowMs = try outbox.requireAcceptable(verified, &overlay)
        guard refused == nil else {
            try forget(id)
            return true
        }
        try store.write(
            Stored(transaction: Data(transaction.bytes), atMs: nowMs), as: Self.name(id))
        try note(transaction, atMs: nowMs)
        defer { jobs.add(id) }
        try consents.note(changed: id)
        return true
    }

    private func narrowsAccess(_ command: WireBasisCommand.OneOf_Command, _ id: Digest) throws
        -> Bool
    {
        if case .open(let basis) = command {
            return basis.kind == AccessRule.Kind.objection.rawValue
        }
        guard let basis = try onLedger(id) else { return false }
        return basis.opened.kind == AccessRule.Kind.consent.rawValue
            && Identifier(basis.custodian) == records.committer.member
    }
}

extension OfflineWithdrawals: BackgroundWorker {
    package func run(_ environment: WorkerEnvironment) async {
        await jobs.run(startingWith: waiting.map(\.consent)) { id in
            guard records.outbox?.status.offlineSinceMs == nil else {
                return jobs.add(id, after: Self.pause)
            }
            if try await isSettled(id) ? true : submit(id) { try forget(id) }
        }
    }

    /// Whether the ledger has it, or it has expired.
    private func isSettled(_ id: Digest) throws -> Bool {
        let entry = try onLedger(id)
        let nowMs = engine.head.tip.timeMs
        guard let objection = local.objections[id] else {
            return entry?.isOver(atMs: nowMs) == true
        }
        return entry != nil || objection.isOver(atMs: nowMs)
    }

    /// - Returns: whether it is settled.
    private func submit(_ id: Digest) async throws -> Bool {
        guard let stored = try store.read(Self.name(id)) else { return false }
        let transaction = try UnverifiedTransaction(bytes: [UInt8](stored.transaction))
        let refusal = try await engine.submitLate(transaction)
        if try isSettled(id) { return true }
        known.withLock { $0[id]?.refusal = refusal?.rawValue }
        return false
    }
}

extension OfflineWithdrawals: BlockObserver {
    /// A refused one may have been signed again, or its consent may have expired.
    package func note(_ blocks: [ExecutedBlock]) throws {
        for one in waiting where try isSettled(one.consent) { jobs.add(one.consent) }
    }
}
