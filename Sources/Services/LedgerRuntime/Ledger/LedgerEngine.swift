package import ChainStore
package import Contracts
package import LedgerCore
package import NodeSupport
package import Ordering
package import Synchronization

/// One channel's ledger on this node: submits transactions for ordering, executes ordered batches
/// into blocks, and makes them durable.
///
/// Contract:
/// - `submit` returns once the deciding block is durable in the chain, applied to the state and has
///   been through `publish` (the index). Until then nothing is acknowledged.
/// - Blocks are applied one after the other, by one task; `publish` sees each block once, in order.
/// - A block that cannot be made durable stops the engine: what follows would not be durable
///   either.
/// - If another node orders, each block must match that node's. A mismatch halts the engine:
///   nothing more is applied or accepted, but reads continue. So does a block that needs a contract
///   version missing from this release.
package final class LedgerEngine: Sendable {
    package let network: Digest
    package let channel: String
    package let node: Identifier
    package let state: LedgerState
    let chain: ChainLog
    package let ordering: any OrderingService
    package let keys: OwnKeys
    package let passkeys: PasskeyTable
    let holding = EngineHold()
    private let writer: BlockWriter
    let arrivals = Handoff<VerifiedTransaction>(limit: EngineLimit.waitingSubmissions)
    private let applied = Handoff<ExecutedBlock>(limit: EngineLimit.unpublishedBlocks)
    let gate: SubmissionGate
    private let seals: StateRootWorker
    let ahead = SignaturePreverifier()
    let shared: Mutex<Shared>
    /// Set where the member has several nodes.
    package let submissionGuard = Mutex<(any SubmissionGuard)?>(nil)
    /// Closed once ordering moves to etcd, or the engine ends.
    private let handover = Handoff<Never>(limit: 1)
    private let stopping = Handoff<Never>(limit: 1)
    /// Signals every block that is durable and applied.
    package let heads: HeadSignal
    /// Signs on behalf of authors who do not sign themselves.
    package let onBehalf = StampBatcher()
    /// Counts the events that may change whom this node works with: blocks about members and
    /// people, new addresses, the move to etcd, and a halt.
    package let reconfigurations = HeadSignal(height: 0)
    /// Counts calls of `submit` while ordering happens elsewhere.
    let submitted = HeadSignal(height: 0)
    /// The node that proposed a private channel; `nil` on `main`.
    let creator: Identifier?

    struct Shared {
        var tip: LedgerTip
        var headerBytes: [UInt8]
        var waiters: [Digest: [Waiter]] = [:]
        /// This node's pending submissions, so that each is decoded and verified once.
        var handedIn: [Digest: HandedIn] = [:]
        var stopped: (any Error)?
        var isWaitingForSpace = false
        var isStopping = false
    }

    struct HandedIn {
        let bytes: [UInt8]
        let submission: Submission
        let verified: [VerifiedTransaction]

        /// A submission ends with its signature, which tells it from this node's others.
        static func key(_ bytes: [UInt8]) -> Digest {
            .sha256(Array(bytes[max(bytes.count - 64, 0)...]))
        }
    }

    /// - Parameters:
    ///   - tip: where the applied state stands; chain and state agree there.
    ///   - stateHistoryBlocks: for how many blocks back the state can be proved.
    ///   - passkeys: the history of passkeys used at this node.
    ///   - hasSpace: whether the disk has room for a block of another node and what follows from it
    ///     in state and index.
    package init(
        network: Digest, channel: String, node: Identifier, state: LedgerState, chain: ChainLog,
        ordering: any OrderingService, keys: OwnKeys, tip: LedgerTip,
        headerBytes: [UInt8], creator: Identifier? = nil,
        stateHistoryBlocks: UInt64 = NodeConfiguration.stateHistoryBlocksDefault,
        passkeys: PasskeyTable, hasSpace: @escaping @Sendable () -> Bool
    ) {
        writer = BlockWriter(
            chain: chain, store: state.store, stateHistoryBlocks: stateHistoryBlocks,
            hasSpace: hasSpace)
        self.network = network
        self.channel = channel
        self.node = node
        self.creator = creator
        self.state = state
        self.chain = chain
        self.ordering = ordering
        self.keys = keys
        self.passkeys = passkeys
        shared = Mutex(Shared(tip: tip, headerBytes: headerBytes))
        // Remote ordering has latency, so submissions are pipelined.
        gate = SubmissionGate(limit: ordering.decidesElsewhere ? .max : 1)
        seals = StateRootWorker(store: state.store)
        heads = HeadSignal(height: tip.height)
    }

    /// Where the channel stands: the applied tip and its header.
    package var head: (tip: LedgerTip, headerBytes: [UInt8]) {
        shared.withLock { ($0.tip, $0.headerBytes) }
    }

    // MARK: Submitting

    /// Submits arriving transactions in groups under this node's signature.
    ///
    /// With local ordering it runs between blocks on their thread, so that a block takes all that
    /// arrived during the one before, and a lone write changes threads once less.
    private func handIn(beside applier: SerialThread) async {
        await gate.enter()
        await withTaskExecutorPreference(applier) {
            while !ordering.decidesElsewhere, await handInArrivals() {}
        }
        while await handInArrivals() {}
        ordering.close()
    }

    /// - Returns: `false` once nothing more can arrive.
    private func handInArrivals() async -> Bool {
        guard let arrived = await takeArrivals() else { return false }
        var rest = arrived.map(\.transaction)[...]
        while !rest.isEmpty {
            let group = EngineLimit.group(rest)
            rest = rest.dropFirst(group.count)
            if await !handIn(Array(arrived[group.indices])) { gate.leave() }
            await gate.enter()
        }
        return true
    }

    /// - Returns: whether a submission waits to be ordered now.
    private func handIn(_ verified: [VerifiedTransaction]) async -> Bool {
        do {
            let submission = try Submission(
                network: network, node: node, transactions: verified.map(\.transaction),
                signingWith: stampKey)
            let bytes = submission.bytes
            let digest = HandedIn.key(bytes)
            shared.withLock {
                $0.handedIn[digest] = HandedIn(
                    bytes: bytes, submission: submission, verified: verified)
            }
            do throws(OrderingError) {
                try await ordering.submit(bytes, from: [])
                return true
            } catch {
                shared.withLock { _ = $0.handedIn.removeValue(forKey: digest) }
                for checked in verified {
                    fail(checked.transaction.digest, OrderingProblem.error(error))
                }
            }
        } catch {
            for checked in verified { fail(checked.transaction.digest, error) }
        }
        return false
    }

    // MARK: Applying

    /// Runs until `stop` has been called and everything accepted is published.
    ///
    /// - Parameter publish: indexes blocks, in order; called from one task.
    package func run(
        publish: @escaping @Sendable ([ExecutedBlock]) async throws -> Void
    ) async throws {
        let applier = SerialThread("cairn.apply")
        let publisher = SerialThread("cairn.publish")
        let sealer = SerialThread("cairn.seal")
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { await self.handIn(beside: applier) }
                group.addTask(executorPreference: applier) {
                    try await self.haltingOnFailure { try await self.applyBatches() }
                }
                group.addTask(executorPreference: publisher) {
                    try await self.haltingOnFailure { try await self.publishBlocks(publish) }
                }
                group.addTask(executorPreference: sealer) { await self.seals.run() }
                group.addTask { await self.prepareAhead() }
                for _ in 0..<5 { try await group.next() }
                group.cancelAll()
            }
        } catch is CancellationError {
            // It was stopped while a block waited for space.
        } catch is Divergence {
            // Reported through `halted`.
        }
        // What was applied before stands, and can be read until the node is stopped.
        if let halted, halted.code == .halted {
            halt(halted)
            _ = await stopping.takeAll()
        }
        halt(NodeError(.unavailable, "the node is stopping", hint: "try again in a moment"))
    }

    /// Takes nothing more; `run` returns when all that was accepted is done.
    package func stop() {
        shared.withLock { $0.isStopping = true }
        stopping.close()
        arrivals.close()
    }

    /// Why nothing is applied any more; `nil` while all is well.
    package var halted: NodeError? { shared.withLock { $0.stopped as? NodeError } }

    /// Whether a block that must be kept is waiting for disk space.
    package var isWaitingForSpace: Bool { shared.withLock { $0.isWaitingForSpace } }

    /// Halts for a reason found elsewhere, for example that the ordering node contradicted itself.
    package func halt(because error: NodeError) { halt(error) }

    /// A stage that fails closes the others' queues before the group waits for them.
    private func haltingOnFailure(_ stage: () async throws -> Void) async throws {
        do {
            try await stage()
        } catch let divergence as Divergence {
            halt(divergence.error)
            throw divergence
        } catch {
            halt(error)
            throw error
        }
    }

    private func halt(_ error: any Error) {
        let waiters = shared.withLock { shared in
            if shared.stopped == nil { shared.stopped = error }
            defer { shared.waiters = [:] }
            return shared.waiters.values.flatMap { $0 }
        }
        for waiter in waiters { waiter.resume(with: .failure(error)) }
        arrivals.close()
        gate.close()
        ahead.close()
        applied.close()
        seals.close()
        ordering.close()
        reconfigurations.step()
    }

    private func applyBatches() async throws {
        defer {
            handover.close()
            ahead.close()
            applied.close()
            seals.close()
        }
        if let begun = head.tip.begun { await seals.begin(begun) }
        while try hasVersions(), let prepared = try await nextBatch() {
            CrashPoint.afterOrdering.pass()
            if halted != nil { return }
            do { try await apply(prepared) } catch let failure as ExecutionFailure {
                return takeNoMore(because: failure.halt(before: heads.height + 1))
            }
        }
    }

    /// With local ordering, a batch is cut on demand from everything queued; batches ordered
    /// elsewhere are prepared ahead.
    private func nextBatch() async throws -> PreparedBatch? {
        await ordering.waitWhilePaused()
        let height = heads.height + 1
        if !ordering.decidesElsewhere,
            try replacement != nil || Consensus.etcd(state.overlay, ordering: height) != nil
        {
            ordering.handOver(at: height)
            gate.close()
            handover.close()
            reconfigurations.step()
        }
        // `handIn` may be waiting for this thread.
        await Task.yield()
        if ordering.decidesElsewhere { return await ahead.next() }
        guard let ordered = await ordering.next() else { return nil }
        return await ahead.prepare(ordered, state: state, isOwn: isOwn)
    }

    private func prepareAhead() async {
        if !ordering.decidesElsewhere { _ = await handover.takeAll() }
        guard ordering.decidesElsewhere else { return }
        async let _ = expire()
        await ahead.run(ordering, state: state, isOwn: isOwn)
    }

    private func isOwn(_ bytes: [UInt8]) -> Bool {
        let key = HandedIn.key(bytes)
        return shared.withLock { $0.handedIn[key]?.bytes } == bytes
    }

    private func apply(_ prepared: PreparedBatch) async throws {
        let ordered = prepared.ordered
        let batch = Batch(
            timeMs: ordered.timeMs, seal: Batch.Seal(ordered.seal), submissions: ordered.entries)
        let (submissions, stamps) = await checked(prepared)
        let tip = shared.withLock { $0.tip }
        if let problem = clockProblem(ordered, after: tip) {
            return refuse(submissions, because: problem)
        }
        let execution = state.execution(
            network: network, channel: channel, sealed: { [seals] in try seals.sealed($0) })
        let executed = try execution.apply(
            batch, submissions: submissions, verified: stamps.byDigest, refused: stamps.refused,
            after: tip)
        CrashPoint.afterExecution.pass()
        let isWritten = try await writer.write(
            executed, header: ordered.header, isDecided: ordered.isDecided,
            waitForSpace: waitForSpace, applied: makeKnown)
        guard !isWritten else { return }
        let full = NodeError(
            .storageFull, "no space left for the chain; nothing was stored",
            hint: "free space on the node's disk, then try again")
        refuse(submissions, because: full)
    }

    /// Makes a durable, applied block the head, and queues it for the index and its waiters.
    private func makeKnown(_ executed: ExecutedBlock) async {
        state.people.note(executed.writes)
        shared.withLock {
            $0.tip = executed.tip
            $0.headerBytes = executed.block.headerBytes
            $0.isWaitingForSpace = false
        }
        heads.move(to: executed.tip.height)
        if executed.outcomes.contains(where: { Contracts.isMembership($0.transaction) }) {
            reconfigurations.step()
        }
        if let begun = executed.tip.begun, begun.height == executed.tip.height {
            await seals.begin(begun)
        }
        await applied.give(executed)
    }

    /// Pauses before retrying a block that does not fit on the disk or into the index. Throws if
    /// the node is stopping; the block is then processed again after the next start.
    func waitForSpace() async throws {
        let isStopping = shared.withLock { shared in
            shared.isWaitingForSpace = true
            return shared.isStopping || shared.stopped != nil
        }
        // No later block may be applied in its place.
        if isStopping { throw CancellationError() }
        try await Task.sleep(for: .milliseconds(EngineLimit.fullDiskPauseMs))
    }

    /// The batch's submissions, and their signature checks.
    private func checked(_ prepared: PreparedBatch) async -> ([Submission], CheckedStamps) {
        var submissions = [Submission]()
        var stamps = CheckedStamps()
        for (entry, bytes) in zip(prepared.entries, prepared.ordered.entries) {
            switch entry {
            case .own:
                let digest = HandedIn.key(bytes)
                let known = shared.withLock { $0.handedIn.removeValue(forKey: digest) }
                if let known {
                    gate.leave()
                    submissions.append(known.submission)
                    stamps.verified += known.verified
                } else if let submission = try? Submission(bytes: bytes) {
                    // It was submitted once and ordered twice.
                    submissions.append(submission)
                    stamps.unknown += submission.transactions
                }
            case .decoded(let submission, let found):
                submissions.append(submission)
                stamps.add(found)
            case .malformed: continue
            }
        }
        // Signatures by keys that are still unknown are checked during execution: the same batch
        // may enrol the key first.
        await stamps.askAgain(state: state)
        return (submissions, stamps)
    }

    /// Fails the transactions of a block that was not made.
    private func refuse(_ submissions: [Submission], because problem: NodeError) {
        for submission in submissions {
            for transaction in submission.transactions { fail(transaction.digest, problem) }
        }
    }

    private func publishBlocks(
        _ publish: @Sendable ([ExecutedBlock]) async throws -> Void
    ) async throws {
        while let blocks = await applied.takeAll() {
            try await BlockWriter.publish(
                blocks, index: { try await publishOnceThereIsSpace($0, publish) }, answer: answer)
        }
    }
}
