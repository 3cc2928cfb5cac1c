import CivilTime
import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore
import Synchronization

/// Sends an outbox's entries to the ledger, in rounds. Each round chains the oldest ones after the
/// ledger's own counter, so a repeated or overtaken submission is refused, never reordered.
package struct OutboxDrain {
    /// The range of submission sizes: from two seconds of a 64 kbit/s link to well within one
    /// request to etcd.
    private static let submissionBytes = (16 << 10)...(256 << 10)
    /// Sent without waiting for a block, while the node is far behind.
    private static let aheadBytes = 2 << 20
    private static let farBehindBlocks: UInt64 = 32
    private static let pause = Duration.milliseconds(250)
    private static let retryPauseMax = Duration.seconds(30)
    /// After this many pauses online and caught up, a submission counts as lost.
    private static let patiencePauses = 240
    /// An entry dated further ahead of the ledger would hold up all others for too long.
    private static let earlyMsMax = Duration.days(1).ms
    /// Refusals that say nothing about the entry.
    private static let passing: Set<RefusalReason> = [
        .outboxMismatch, .contractPaused, .unknownNode, .stampInvalid,
    ]

    private let outbox: Outbox
    private let blocksBehind: @Sendable () -> UInt64?
    private var bytesMax = OutboxDrain.submissionBytes.lowerBound
    private var engine: LedgerEngine { outbox.engine }

    /// - Parameter blocksBehind: how many blocks the node lacks; `nil` while it may not send.
    package init(_ outbox: Outbox, blocksBehind: @escaping @Sendable () -> UInt64?) {
        self.outbox = outbox
        self.blocksBehind = blocksBehind
    }

    /// Works until it is cancelled.
    package mutating func run() async {
        var retryPause = Self.pause
        while !Task.isCancelled {
            do {
                try await tidy()
                let hasSent = try await round()
                retryPause = Self.pause
                outbox.state.withLock { $0.failure = nil }
                if !hasSent { try await Task.sleep(for: Self.pause) }
            } catch {
                FailureLog.note("sending the outbox", error)
                let failure = "the outbox cannot be sent: \(error.loggedReason)"
                outbox.state.withLock { $0.failure = failure }
                await outbox.state.wait(atMost: retryPause) { _ in true }
                retryPause = min(retryPause * 2, Self.retryPauseMax)
            }
        }
    }

    private func tidy() async throws {
        try noteRollback()
        // Save only outages of over a minute: each start, and each drop of a poor link, is a brief
        // one.
        let lastingMs = outbox.records.clock() - Duration.minutes(1).ms
        try outbox.log.noteOffline(
            sinceMs: outbox.status.offlineSinceMs.flatMap { $0 < lastingMs ? $0 : nil })
        guard outbox.state.withLock({ $0.needsReview || !$0.unindexed.isEmpty }) else { return }
        try await outbox.exclusively {
            try await outbox.destroyDiscarded()
            try await outbox.indexPending()
            try outbox.reviewErasures()
            outbox.state.withLock { $0.needsReview = false }
        }
    }

    /// Reports that the ledger has entries which this outbox never sent.
    private func noteRollback() throws {
        let counter = try Deferrals.head(of: engine.node, engine.state.overlay).counter
        guard counter > outbox.log.newest.counter else { return }
        let text =
            "the outbox is older than the ledger, as after a restore; writes that were made "
            + "after this copy are missing here"
        FailureLog.note("checking the outbox", NodeError(.rolledBack, text))
        outbox.state.withLock { $0.rollback = text }
        try outbox.log.save(counter: counter)
    }

    /// Whether all that this node has submitted is decided and indexed, or given up.
    private var isQuiet: Bool {
        let status = engine.ordering.status
        return status.queuedEntries == 0 && blocksBehind() == 0
            && outbox.state.withLock { $0.publishedHeight } + 1 >= status.nextHeight
    }

    /// - Returns: whether there was something to send.
    private mutating func round() async throws -> Bool {
        let status = outbox.status
        guard status.waiting > 0, status.offlineSinceMs == nil, let behind = blocksBehind() else {
            return false
        }
        if let problem = engine.halted ?? engine.held { throw problem }
        // An erasure or a revocation that was in flight when the link failed comes first.
        guard engine.head.tip.timeMs > outbox.log.newest.commandEndMs || isQuiet else {
            return false
        }
        let limit = behind > Self.farBehindBlocks ? Self.aheadBytes : bytesMax
        defer {
            outbox.state.withLock {
                $0.awaited = []
                $0.refusals = [:]
            }
        }
        let planned = try await outbox.exclusively { try plan(bytes: limit) }
        guard !planned.isEmpty else { return false }
        let start = ContinuousClock.now
        try await send(planned)
        try await awaitBlocks()
        let isFast = ContinuousClock.now - start < .seconds(1)
        let bounds = Self.submissionBytes
        bytesMax = isFast ? min(2 * bytesMax, bounds.upperBound) : bounds.lowerBound
        try await outbox.exclusively { try holdRefused() }
        return true
    }

    /// Chains the oldest waiting entries, and holds those that the ledger would refuse.
    private func plan(bytes limit: Int) throws -> [UnverifiedTransaction] {
        let start = try Deferrals.head(of: engine.node, engine.state.overlay)
        var overlay = try engine.state.localOverlay
        var head = start
        var planned = [UnverifiedTransaction]()
        var bytes = 0
        var held = [OutboxEntry]()
        var heldKeys = Set<StateKey>()
        for var entry in outbox.state.withLock({ $0.queue.waiting }) {
            if !planned.isEmpty, bytes + entry.transaction.bytes.count > limit { break }
            guard heldKeys.isDisjoint(with: entry.keys) else {
                heldKeys.formUnion(entry.writtenKeys)
                continue
            }
            let transaction = try resigned(entry.transaction)
                .deferred(Deferral(after: head, claimedMs: entry.claimedMs))
            entry.hold = try hold(for: entry, as: transaction, &overlay)
            // Its block was applied just now, and is about to be published.
            if try outbox.records.reader.leaf(of: entry.id) != nil { return [] }
            if let hold = entry.hold {
                if Self.passing.contains(hold) { throw LedgerProblem.error(hold.rawValue) }
                held.append(entry)
                heldKeys.formUnion(entry.writtenKeys)
            } else {
                planned.append(transaction)
                head = transaction.outboxHead ?? head
                bytes = bytes + transaction.bytes.count
            }
        }
        try outbox.update(held)
        try noteRollback()
        try outbox.log.save(counter: head.counter)
        outbox.state.withLock {
            $0.awaited = Set(planned.map(\.digest))
            if !held.isEmpty { $0.needsReview = true }
        }
        return planned
    }

    private func hold(
        for entry: OutboxEntry, as transaction: UnverifiedTransaction, _ overlay: inout StateOverlay
    ) throws -> RefusalReason? {
        if let hold = try outbox.erasureHold(of: entry) { return hold }
        // The ledger does not see with which key the author of an on-behalf write signed in.
        if entry.released == nil,
            try entry.credential.flatMap(engine.state.keyState)?.revoked == true
        {
            return .keyRevoked
        }
        return try outbox.refusal(
            of: transaction.verified { try engine.state.key($0) },
            atMs: max(outbox.nowMs, entry.claimedMs), &overlay)
    }

    /// Replaces signatures that this node made with a key that it has rotated since.
    private func resigned(_ transaction: UnverifiedTransaction) throws -> UnverifiedTransaction {
        let key = engine.stampKey
        let current = try key.publicKey().id
        return try transaction.stamped(
            transaction.stamps.map { stamp in
                guard stamp.key != current, let known = try engine.state.keyState(stamp.key),
                    Identifier(known.node) == engine.node
                else { return stamp }
                return try EStamp(intent: transaction.id, purpose: stamp.purpose, signingWith: key)
            })
    }

    private func send(_ transactions: [UnverifiedTransaction]) async throws {
        try await engine.submissionGuard.withLock { $0 }?.willSubmit(transactions)
        var rest = transactions[...]
        while !rest.isEmpty {
            var bytes = 0
            let group = rest.prefix { transaction in
                defer { bytes += transaction.bytes.count }
                return bytes == 0
                    || bytes < bytesMax
                        && transaction.bytes.count <= Self.submissionBytes.upperBound
            }
            let submission = try Submission(
                network: engine.network, node: engine.node, transactions: Array(group),
                signingWith: engine.stampKey)
            do {
                try await engine.ordering.submitEarly(submission.bytes)
                rest = rest.dropFirst(group.count)
            } catch {
                guard error == .unreachable, rest.count < transactions.count else { throw error }
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    /// The ordering service resends what it has taken, also after a cut.
    private func awaitBlocks() async throws {
        var pauses = 0
        while pauses < Self.patiencePauses {
            await outbox.state.wait(atMost: Self.pause) { !$0.awaited.isEmpty }
            try Task.checkCancellation()
            if outbox.state.withLock({ $0.awaited.isEmpty }) || isQuiet { return }
            pauses = outbox.status.offlineSinceMs == nil ? pauses : 0
            if blocksBehind() == 0 { pauses += 1 }
        }
    }

    /// Puts a hold on an entry that a block refused although `plan` had accepted it.
    ///
    /// - Throws: if an entry is to be sent again, so that the next round backs off.
    private func holdRefused() throws {
        let (refusals, queue) = outbox.state.withLock { ($0.refusals, $0.queue) }
        let refused = refusals.keys.compactMap { queue.entries[$0] }
        // Later refusals may follow from the first; the next plan finds out.
        guard var entry = refused.min(by: { $0.number < $1.number }),
            let reason = refusals[entry.id]
        else { return }
        let isSoonDue = entry.claimedMs <= engine.head.tip.timeMs + Self.earlyMsMax
        if Self.passing.contains(reason) || reason == .deferralEarly && isSoonDue {
            throw LedgerProblem.error(reason.rawValue)
        }
        entry.hold = reason
        try outbox.update([entry])
    }
}
