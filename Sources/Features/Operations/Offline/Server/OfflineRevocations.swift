import CairnKit
import Consent
import FoundationEssentials

/// Keys, roles and attributes that were revoked while the site was offline.
///
/// Each takes effect here at once. Its signed transaction is kept until the ledger shows the same.
final class OfflineRevocations: Sendable {
    /// The stored form, which contains only what the ledger will show.
    private struct Stored: Codable, Sendable {
        let number: Int
        let transaction: Data
    }

    private struct Entry {
        let number: Int
        let transaction: UnverifiedTransaction
        let revocation: Revocation
        var refusal: RefusalReason?
    }

    static let declaration = StoreDeclaration("revocations", .perNode)
    /// The interval between checks whether the link is back.
    private static let pause = Duration.milliseconds(250)
    /// How long patients' withdrawals go first, since a revoked person may have signed some.
    private static let withdrawalsMax = Duration.minutes(1)

    private let records: Records
    private let withdrawals: OfflineWithdrawals
    private let store: FeatureStore<Stored>
    /// One job sends all, in the order of signing: a later one may revoke an earlier one's signer.
    private let jobs: RetryQueue<Int>
    private let entries = Mutex<[Entry]>([])
    private let lock = KeyedMutex()

    private var state: LedgerState { records.state }
    private var engine: LedgerEngine { records.committer.engine }

    init(_ context: NodeContext) throws {
        records = context.records
        withdrawals = context.services[OfflineWithdrawals.self]
        store = try FeatureStore(Self.declaration, context)
        jobs = RetryQueue("revocations", context.services)
        for stored in try store.all().values.sorted(by: { $0.number < $1.number }) {
            try enforce(stored)
        }
    }

    /// The revocations that the ledger does not have yet, oldest first.
    var waiting: [ListedRevocation] {
        entries.withLock { $0 }.map { ListedRevocation($0.revocation, refusal: $0.refusal) }
    }

    private static func name(_ transaction: UnverifiedTransaction) throws -> Identifier {
        try Identifier(field: Data(transaction.id.bytes.prefix(Identifier.size)), of: "revocation")
    }

    private func enforce(_ stored: Stored) throws {
        let transaction = try UnverifiedTransaction(bytes: [UInt8](stored.transaction))
        guard let revocation = Revocation(transaction.intent) else { return }
        state.setLocalRevocation(revocation, transaction.id)
        let entry = Entry(number: stored.number, transaction: transaction, revocation: revocation)
        entries.withLock { $0.append(entry) }
    }

    private func forget(_ entry: Entry) throws {
        try store.remove(Self.name(entry.transaction))
        state.setLocalRevocation(nil, entry.transaction.id)
        entries.withLock { $0.removeAll { $0.number == entry.number } }
    }

    /// The ledger's count of administrators includes those who are revoked only here.
    private func leavesAdministrator(_ revocation: Revocation) throws -> Bool {
        try PeopleDirectory(state: state).staff(and: []).contains {
            let entry = $0.id == revocation.person ? revocation.applied(to: $0.entry) : $0.entry
            return $0.member == records.committer.member && Directory.canAdminister(entry)
        }
    }
}

extension OfflineRevocations: IntentValidator, ChannelValidator, OfflineCommandHandler {
    /// The ledger lets a node delay a revocation. A client may not backdate or replay one.
    private func requireTimely(_ intent: Intent) throws {
        let earliestMs = records.clock() - records.committer.windowMaxMs
        guard intent.notAfterMs < max(earliestMs, engine.head.tip.timeMs) else { return }
        throw LedgerProblem.error(RefusalReason.outsideWindow.rawValue)
    }

    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) throws {
        let revocation = Revocation(intent)
        let local = state.localRevocations.values
        if let revocation {
            try requireTimely(intent)
            if local.contains(revocation) { return }
        }
        let grants = revocation == nil && intent.contract == Contracts.Name.people.rawValue
        let grantee = grants ? WirePeopleCommand(command: intent.command)?.person : nil
        guard
            try state.isRevokedLocally(intent.author, stamps)
                || local.contains(where: { $0.person == grantee })
        else { return }
        throw NodeError(
            .unavailable, "a revocation of this person's access is not on the ledger yet",
            hint: "try again once it is; `cairn outbox list` shows if it must be signed again")
    }

    func validate(_ intent: Intent, _ stamps: [EStamp], on channel: ChannelLedger) throws {
        try validate(intent, stamps, nil)
    }

    func carryOut(_ transaction: UnverifiedTransaction) async throws -> Bool {
        guard let revocation = Revocation(transaction.intent), let outbox = records.outbox,
            try outbox.mayDefer(revocation)
        else { return false }
        let verified = try await engine.verify([transaction])[0].get()
        let turn = await lock.take([""])
        defer { turn.end() }
        if state.localRevocations[transaction.id] != nil { return true }
        try requireTimely(transaction.intent)
        var overlay = try state.localOverlay
        try outbox.requireAcceptable(verified, &overlay)
        guard try leavesAdministrator(revocation) else {
            throw LedgerProblem.error(RefusalReason.lastAdministrator.rawValue)
        }
        let number = entries.withLock { $0.last?.number ?? 0 } + 1
        let stored = Stored(number: number, transaction: Data(transaction.bytes))
        try store.write(stored, as: Self.name(transaction))
        try enforce(stored)
        jobs.add(0)
        return true
    }
}

extension OfflineRevocations: BackgroundWorker, BlockObserver {
    func run(_ environment: WorkerEnvironment) async {
        var onlineSince = ContinuousClock.now
        await jobs.run(startingWith: waiting.isEmpty ? [] : [0]) { job in
            let isOffline = records.outbox?.status.offlineSinceMs != nil
            if isOffline { onlineSince = .now }
            let yields = withdrawals.waiting.contains { $0.refusal == nil }
            if isOffline || yields && .now < onlineSince + Self.withdrawalsMax {
                return jobs.add(job, after: Self.pause)
            }
            for entry in entries.withLock({ $0 }) { try await send(entry) }
        }
    }

    /// Rechecks after new blocks, since a refused revocation may have been signed again.
    func note(_ blocks: [ExecutedBlock]) {
        if entries.withLock({ !$0.isEmpty }) { jobs.add(0) }
    }

    private func isSettled(_ entry: Entry) throws -> Bool {
        let key = StateKey.person(entry.revocation.person)
        let person = try state.overlay.value(key, as: WirePersonState.self)
        return try person.map(entry.revocation.applied) == person
            || records.reader.leaf(of: entry.transaction.id) != nil
    }

    private func send(_ entry: Entry) async throws {
        if try entry.refusal == nil && !isSettled(entry) {
            let refusal = try await engine.submitLate(entry.transaction)
            entries.withLock { all in
                for place in all.indices where all[place].number == entry.number {
                    all[place].refusal = refusal
                }
            }
        }
        // A refused revocation stays in effect, unless nobody would be left to sign it again.
        if try isSettled(entry) || locksOut(entry.revocation) { try forget(entry) }
    }

    private func locksOut(_ revocation: Revocation) throws -> Bool {
        let person = try state.overlay.value(.person(revocation.person), as: WirePersonState.self)
        return try person.map(Directory.canAdminister) == true && !leavesAdministrator(revocation)
    }
}
