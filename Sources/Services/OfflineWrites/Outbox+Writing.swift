import Contracts
package import Identity
package import LedgerCore
package import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore

extension Outbox: WriteQueue {
    /// The decision on one transaction.
    package typealias Answer = Result<CommittedTransaction, any Error>

    /// No version whose window ends from this time on may be collected as an orphan. Held entries
    /// may stay for months, so they are exempted one by one instead.
    package var earliestEndMs: UInt64 {
        state.withLock { state in
            let queue = state.queue
            let ends = queue.entries.values.lazy.filter { !queue.blocked.contains($0.id) }.map {
                $0.transaction.intent.notAfterMs
            }
            return min(ends.min() ?? .max, state.underWay.keys.min() ?? .max)
        }
    }

    /// Submits transactions as usual if that is possible, and otherwise makes them pending.
    package func submit(_ transactions: [UnverifiedTransaction], by caller: Caller) async
        -> [Answer]
    {
        do {
            let entries = try transactions.filter { !$0.attachment.writes.isEmpty }.map {
                try OutboxEntry(
                    $0, claimedMs: 0, credential: $0.attachment.onBehalf == nil ? nil : caller.key,
                    member: member)
            }
            let turn = await keyLocks.take(
                entries.flatMap(\.writtenKeys).map { Hex.encode($0.bytes) })
            defer { turn.end() }
            let status = status
            if let problem = engine.halted ?? engine.held { throw problem }
            // A node that orders needs its outbox only until the writes of its wait are sent.
            let isNeeded =
                engine.ordering.decidesElsewhere || status.offlineSinceMs != nil
                || status.waiting + status.held > 0
            guard transactions.allSatisfy(Deferrals.admits), isNeeded, status.isEnabled,
                status.problem == nil
            else {
                if !entries.isEmpty, status.offlineSinceMs != nil, let problem = status.problem {
                    throw problem
                }
                return try await passOn(transactions, entries)
            }
            // Count the entries before their validity windows are checked, so that the orphan
            // collector cannot remove a valid one's content.
            count(entries, 1)
            defer { count(entries, -1) }
            return try await take(entries)
        } catch {
            return transactions.map { _ in .failure(error) }
        }
    }

    private func count(_ entries: [OutboxEntry], _ step: Int) {
        let endMs = entries.map(\.transaction.intent.notAfterMs).min() ?? .max
        state.withLock {
            let count = $0.underWay[endMs, default: 0] + step
            $0.underWay[endMs] = count == 0 ? nil : count
        }
    }

    private func usesPending(_ entries: [OutboxEntry]) -> Bool {
        entries.contains { $0.keys.contains(where: records.state.pending.contains) }
    }

    /// Submits transactions that cannot wait in the outbox directly to the ledger.
    private func passOn(_ transactions: [UnverifiedTransaction], _ entries: [OutboxEntry])
        async throws -> [Answer]
    {
        try requireOnline()
        guard !usesPending(entries) else {
            throw NodeError(
                .unavailable,
                "an earlier write to this record is not on the ledger yet; nothing was stored",
                hint: "try again once it is; /readyz shows how many writes wait or are held")
        }
        if transactions.contains(where: Self.addsNode) {
            try await requireSent()
            guard status.held == 0 else {
                throw NodeError(
                    .conflict, "a replica would lack the offline writes that are held at this node",
                    hint: "a privacy officer first releases or discards them at /outbox")
            }
        }
        let contracts = [Contracts.Name.erasure, .people, .approvals].map(\.rawValue)
        let commands = transactions.map(\.intent).filter { contracts.contains($0.contract) }
        if let endMs = commands.map(\.notAfterMs).max(), engine.ordering.decidesElsewhere {
            log.noteCommand(endMs: min(endMs, nowMs + 2 * records.committer.windowMaxMs))
            FailureLog.attempt("writing the outbox") { try log.save() }
        }
        return await engine.submit(transactions)
    }

    private static func addsNode(_ transaction: UnverifiedTransaction) -> Bool {
        guard transaction.intent.contract == Contracts.Name.members.rawValue,
            let command: WireMembersCommand = try? Contracts.command(transaction.intent.command),
            case .addNode = command.command
        else { return false }
        return true
    }

    private func take(_ entries: [OutboxEntry]) async throws -> [Answer] {
        let transactions = entries.map(\.transaction)
        let verified = await engine.verify(transactions)
        var answers = [Answer]()
        var logged = [Int: OutboxEntry]()
        let isDirect = try await exclusively {
            let isDirect =
                try engine.ordering.isConnected && !usesPending(entries)
                && !transactions.contains {
                    try records.state.isRevokedLocally($0.intent.author, $0.stamps)
                }
                && state.withLock { $0.queue.waitingCount == 0 }
            (answers, logged) = try check(entries, verified, withPasskeys: !isDirect)
            guard !isDirect, !logged.isEmpty else { return isDirect }
            try log.save(Array(logged.values))
            try await makePending(logged, &answers)
            return false
        }
        guard isDirect else { return answers }
        // If its answer is lost, later offline writes must build on this one.
        if !logged.isEmpty { try await batcher.save(Array(logged.values)) }
        let decided = await engine.submit(transactions)
        if decided.allSatisfy({ (try? $0.get()).map { $0.refusal == nil } == true }) {
            log.close(Array(logged.values))
            return decided
        }
        return try await exclusively {
            let open = try logged.filter { place, entry in
                guard case .failure(let error) = decided[place] else { return false }
                return try OrderingProblem.isOutage(error)
                    && records.reader.leaf(of: entry.id) == nil
            }
            let closed = logged.filter { open[$0.key] == nil }.map(\.value)
            log.close(closed)
            // The ledger shows after a restart what was accepted, but not what has failed.
            if try closed.contains(where: { try records.reader.leaf(of: $0.id) == nil }) {
                FailureLog.attempt("writing the outbox") { try log.save() }
            }
            for place in answers.indices where open[place] == nil {
                answers[place] = decided[place]
            }
            try await makePending(open, &answers)
            return answers
        }
    }

    /// Decides writes as the ledger would after all pending ones, and numbers those that pass.
    private func check(
        _ entries: [OutboxEntry], _ verified: [Result<VerifiedTransaction, any Error>],
        withPasskeys: Bool
    ) throws -> ([Answer], [Int: OutboxEntry]) {
        var overlay = try records.state.overlay(withPending: entries.flatMap(\.keys))
        var passed = [Int: OutboxEntry]()
        let now = nowMs
        let answers = entries.enumerated().map { place, entry in
            Answer {
                let checked = try verified[place].get()
                var reason: RefusalReason? = .duplicate
                if records.state.pending.transaction(entry.id) == nil {
                    if withPasskeys { try engine.checkPasskeys(of: entry.transaction) }
                    reason = try refusal(of: checked, atMs: now, &overlay)
                }
                if reason == nil {
                    var entry = entry
                    entry.number = log.takeNumber()
                    entry.claimedMs = now
                    passed[place] = entry
                }
                return engine.localAnswer(entry.transaction, refusal: reason, timeMs: now)
            }
        }
        return (answers, passed)
    }

    private func makePending(_ entries: [Int: OutboxEntry], _ answers: inout [Answer]) async throws
    {
        guard !entries.isEmpty else { return }
        try enqueue(entries.values.sorted { $0.number < $1.number })
        for entry in entries.values { records.state.pending.track(entry.id) }
        do { try await indexPending() } catch {
            let problem = NodeError(
                (error as? NodeError)?.code ?? .unavailable,
                "the write is in the outbox, but cannot be read yet: \(error.loggedReason)",
                hint: "retry with the same Idempotency-Key: nothing is stored twice")
            let unindexed = state.withLock { $0.unindexed }
            for (place, entry) in entries where unindexed.contains(entry.id) {
                answers[place] = .failure(problem)
            }
        }
    }
}
