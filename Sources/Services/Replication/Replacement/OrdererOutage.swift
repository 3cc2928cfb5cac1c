import Contracts
package import LedgerCore
import LedgerRuntime
package import NodeSupport
import Ordering
import Synchronization

/// What nodes do while the ordering node is unreachable (docs/design/ordering.md).
///
/// They pass on the blocks that it signed, so that all reach the same height, and the signatures on
/// proposals to replace it. Only administrators propose and approve; no node decides by itself.
package final class OrdererOutage: Sendable {
    private let source: PeerCatchUp
    private let follower: Follower
    private let finality: Finality
    private let clock: @Sendable () -> UInt64
    /// The newest proposal for each successor.
    private let known = Mutex<[Identifier: ReplacementProposal]>([:])
    /// The members that have answered since the start; `nil` once this node may order.
    private let heard = Watched<Set<Identifier>?>(nil)
    private let ordersAlone: Bool

    /// The name of the peer route.
    package static let route = "outage"
    /// The largest block, with room for proposals.
    package static let reportBytesMax = BlockMessage.bytesMax + (1 << 20)
    private static let pause = Duration.seconds(3)
    /// A node that has heard no majority for so long may be left with a replaced orderer.
    private static let lonelyMs: UInt64 = 20_000
    /// The longest that silent peers delay the orderer's start; it then starts offline. Nodes
    /// without an address can be asked only once they have connected, which they try every three
    /// seconds.
    private static let startTimeout = Duration.seconds(5)
    private static let startPause = Duration.milliseconds(200)
    private static let waitPause = Duration.milliseconds(500)
    private static let timeout = Duration.seconds(10)
    /// Of two members, neither can replace the other's node.
    private static let membersMin = 3

    private var engine: LedgerEngine { source.engine }

    /// - Parameter ordersAlone: whether this node orders without having heard from the others.
    package init(
        _ consortium: Consortium, follower: Follower, finality: Finality, ordersAlone: Bool,
        clock: @escaping @Sendable () -> UInt64
    ) {
        source = consortium.catchUp
        self.follower = follower
        self.finality = finality
        self.ordersAlone = ordersAlone
        self.clock = clock
    }

    /// Whether another node orders, and this one does not reach it.
    package var isOngoing: Bool {
        !engine.isLeader && engine.ordering.decidesElsewhere && !finality.isSignedByAll
            && !source.queue.isReachable
    }

    /// The proposals that continue from this node's newest block.
    package var proposals: [ReplacementProposal] {
        guard isOngoing else { return [] }
        let decided = engine.replacement?.since ?? 0
        return known.withLock { Array($0.values) }
            .filter { $0.continues(engine) && $0.command.height >= decided }
            .sorted { $0.node < $1.node }
    }

    /// Why this node does not order yet; `nil` if it does, or another one.
    package var wait: NodeError? {
        guard heard.withLock({ $0 != nil }) else { return nil }
        return NodeError(
            .unavailable,
            "this node orders once enough members have confirmed that they have not replaced it",
            hint: "start their nodes; if they are gone for good, restart with --order-alone")
    }

    /// Before an ordering node makes its first block, it asks whether it has been replaced. Until
    /// it knows, it is offline: blocks that it made could never become final.
    package func prepare() async {
        guard engine.isLeader, !finality.isSignedByAll, source.peers.dialer != nil else { return }
        heard.change { $0 = [engine.keys.identity.member] }
        (engine.ordering as? HandoverOrdering)?.isPaused = true
        let end = ContinuousClock.now + Self.startTimeout
        note([])
        while wait != nil, .now < end, !Task.isCancelled {
            note(await exchange(within: end - .now))
            await heard.wait(atMost: Self.startPause) { $0 != nil }
        }
        // A restored node takes back its lost blocks, and waits for every member in any case.
        if ordersAlone || engine.held != nil { endWait() }
    }

    /// Returns once `wait` is `nil`.
    package func endOfWait() async throws { try await heard.until { $0 == nil } }

    /// Counts nodes that answered or follow this one, and ends the wait once one of them would know
    /// of any decision. Its signers are a majority, and include a validator of every quorum.
    package func note(_ answered: Set<Identifier>) {
        guard wait != nil else { return }
        let nodes = electorate()
        let members = heard.change { heard in
            heard?.formUnion(nodes.filter { answered.contains($0.id) }.map(\.member))
            return heard ?? []
        }
        let rule = FailureLog.attempt("listing validators") { try finality.rule() }
        if 2 * members.count >= Set(nodes.map(\.member)).count || engine.departure != nil
            || rule.map({ $0.validators.count(where: members.contains) >= $0.required }) == true
        {
            endWait()
        }
    }

    private func endWait() {
        // A halted engine must not seal its last block either.
        if engine.halted == nil { (engine.ordering as? HandoverOrdering)?.isPaused = false }
        heard.change { $0 = nil }
    }

    /// Works until it is cancelled.
    package func run() async throws {
        while wait != nil {
            note(await exchange(within: Self.startTimeout))
            try await Task.sleep(for: Self.waitPause)
        }
        var asked = ContinuousClock.now
        while true {
            try await Task.sleep(for: Self.pause)
            if !isOngoing {
                known.withLock { $0 = [:] }
                guard asked + .milliseconds(Self.lonelyMs) < .now,
                    !finality.hearing.isValid(atMostMs: Self.lonelyMs)
                else { continue }
            }
            asked = .now
            await exchange()
        }
    }

    /// Takes an administrator's proposal or approval, and passes it on.
    package func approve(_ transaction: UnverifiedTransaction) async throws {
        let proposal = try ReplacementProposal(transaction, engine, nowMs: clock())
        guard isOngoing else {
            throw NodeError(
                .conflict, "this node reaches the orderer, so it cannot be replaced",
                hint: "to hand over from a running node, stop it first")
        }
        guard proposal.continues(engine) else {
            throw NodeError(
                .conflict,
                "the proposal continues from block \(proposal.command.height), which is not this "
                    + "node's newest (\(engine.heads.height))",
                hint: "propose it again with `cairn network ordering replace`")
        }
        try await take(proposal)
        await exchange()
    }

    /// Exchanges reports with all other nodes.
    package func exchange() async { _ = await exchange(within: Self.timeout) }

    /// Exchanges reports with a member's node at an address that an administrator names. Where
    /// only the vanished node listened, nobody knows the successor's.
    package func exchange(at url: String) async throws {
        guard AddressBook.accepts(url), let dialer = source.peers.dialer else {
            throw NodeError(.badRequest, "the peer's address must be an https URL")
        }
        do {
            try await exchange(with: PeerAddress(url: url), dialer, within: Self.timeout)
        } catch {
            throw NodeError(
                .unavailable, "no member's node answers at \(url)",
                hint: "check the address, and that this node can reach that port")
        }
    }

    /// The nodes in service; none if the network cannot replace its orderer.
    private func electorate() -> [PeerDirectory.Node] {
        FailureLog.attempt("listing nodes") { () -> [PeerDirectory.Node] in
            let directory = source.reader.directory
            guard try Validators.areActive(engine.state.overlay),
                try directory.members().count >= Self.membersMin
            else { return [] }
            return try directory.nodes().filter { source.peers.isInService($0.id) }
        } ?? []
    }

    /// - Returns: the nodes that answered.
    private func exchange(within limit: Duration) async -> Set<Identifier> {
        guard let dialer = source.peers.dialer else { return [] }
        let others = electorate().map(\.id).filter { $0 != engine.node }
            .compactMap(source.peers.address)
        let contact = isOngoing ? source.peers.contact : nil
        return await withTaskGroup(of: Identifier?.self) { group in
            for address in others + [contact].compactMap({ $0 }) {
                // A node that does not answer is asked again in the next round.
                group.addTask {
                    let done: Void? = try? await self.exchange(with: address, dialer, within: limit)
                    return done.flatMap { address.node }
                }
            }
            return await Set(group.reduce(into: []) { $0.append($1) }.compactMap(\.self))
        }
    }

    private func exchange(
        with address: PeerAddress, _ dialer: PeerDialer, within limit: Duration
    ) async throws {
        @Sendable func post(to height: UInt64?) async throws -> WireOutageReport {
            let body = Wire.encode(try report(to: nil, at: height))
            return try await withTimeout(limit) {
                try Self.report(
                    await dialer.post(address, "/peer/v1/" + Self.route, body, Self.reportBytesMax))
            }
        }
        let answer = try await post(to: nil)
        if answer.height < engine.heads.height, isOngoing { _ = try await post(to: answer.height) }
        do { try await take(answer) } catch is NodeError where address.node == nil {
            // A new or restored node cannot check the decision with the members that it knows. It
            // takes the blocks up to there from the node that its operator named.
            let intent = try UnverifiedTransaction(bytes: [UInt8](answer.decision)).intent
            guard let height = OrdererReplacement.command(intent)?.height, height < answer.height
            else { return }
            try await source.take(through: height + 1, from: address, dialer)
        }
    }

    /// Answers another node's report.
    package func answer(_ bytes: [UInt8], from node: Identifier) async throws -> [UInt8] {
        let theirs = try Self.report(bytes)
        // This node may lack blocks with the keys that signed it.
        try? await take(theirs)
        return Wire.encode(try report(to: node, at: theirs.height))
    }

    /// All that a removed member is told. If its node ordered, it would otherwise go on with that.
    package func answerFormerMember() throws -> [UInt8] {
        var told = WireOutageReport()
        told.decision = try report(to: nil, at: nil).decision
        return Wire.encode(told)
    }

    private static func report(_ bytes: [UInt8]) throws -> WireOutageReport {
        try Wire.decode(
            WireOutageReport.self, from: bytes, what: "outage report", limitBytes: reportBytesMax)
    }

    /// - Parameter height: of the receiver's newest block, if known.
    private func report(to node: Identifier?, at height: UInt64?) throws -> WireOutageReport {
        var report = WireOutageReport()
        report.height = engine.heads.height
        report.proposals = proposals.map(\.transaction.bytes.field)
        let replacement = try OrdererReplacement.newest(engine.state.overlay)
        // A successor that was restored from an older backup has nobody else to follow.
        if let height,
            isOngoing || node != nil && replacement.flatMap({ Identifier($0.node) }) == node
        {
            report.blocks = try follower.blocks(after: height, isSlow: source.peers.isLinkSlow)
                .field
        }
        if let replacement, let block = try source.reader.block(replacement.since) {
            let all = try Batch(bytes: block.batchBytes).submissions
                .compactMap { try? Submission(bytes: $0) }.flatMap(\.transactions)
            let decision = all.first { OrdererReplacement.command($0.intent) != nil }
            report.decision = (decision?.bytes ?? []).field
        }
        return report
    }

    private func take(_ report: WireOutageReport) async throws {
        if isOngoing { try await take(blocks: [UInt8](report.blocks)) }
        if !report.decision.isEmpty, !finality.isSignedByAll,
            try follow(UnverifiedTransaction(bytes: [UInt8](report.decision)))
        {
            return
        }
        for bytes in report.proposals where isOngoing {
            guard let transaction = try? UnverifiedTransaction(bytes: [UInt8](bytes)),
                let proposal = try? ReplacementProposal(transaction, engine, nowMs: clock()),
                proposal.continues(engine)
            else { continue }
            try await take(proposal)
        }
    }

    /// Applies the next blocks, if the ordering node or this one signed them.
    private func take(blocks bytes: [UInt8]) async throws {
        var frames = FrameReader(bytesMax: BlockMessage.bytesMax)
        for message in try frames.add(bytes).map({ try BlockMessage(bytes: $0) }) {
            let head = message.head
            let tip = engine.head.tip
            guard head.header.height > tip.height else { continue }
            guard isOngoing, head.node == engine.leader || head.node == engine.node,
                let signer = try Leader.find(
                    head.node, in: engine.state, network: engine.network, channel: engine.channel),
                try signer.signed(head), head.header.previous == tip.hash,
                let bytes = message.block?.batchBytes,
                Domain.batch.digest(bytes) == head.header.batch
            else { return }
            let batch = try Batch(bytes: bytes)
            follower.signatures.keep(head)
            // Another peer may have brought the same block.
            _ = await source.queue.deliver(
                OrderedBatch(
                    height: tip.height + 1, timeMs: batch.timeMs, seal: SealMark(batch.seal),
                    entries: batch.submissions, header: head.headerBytes))
            try await source.waitUntilApplied(source.queue.status.nextHeight - 1)
        }
    }

    /// Merges a proposal's signatures. The successor orders it once they suffice.
    private func take(_ proposal: ReplacementProposal) async throws {
        let merged = try known.withLock { known in
            var merged = proposal
            if let old = known[proposal.node], old.continues(engine) {
                if old.transaction.id == proposal.transaction.id {
                    merged = try ReplacementProposal(old.adding(proposal), engine, nowMs: clock())
                } else if old.transaction.intent.notBeforeMs
                    > proposal.transaction.intent.notBeforeMs
                {
                    merged = old
                }
            }
            known[proposal.node] = merged
            return merged
        }
        guard merged.node == engine.node else { return learnAddress(of: merged) }
        guard merged.isComplete else { return }
        let submission = try Submission(
            network: engine.network, node: engine.node, transactions: [merged.transaction],
            signingWith: engine.stampKey)
        // The queue refuses it if another block has taken that height.
        _ = await source.queue.deliver(
            OrderedBatch(
                height: merged.command.height + 1, timeMs: clock(), seal: .now,
                entries: [submission.bytes], isDecided: true))
        try await source.waitUntilApplied(source.queue.status.nextHeight - 1)
    }

    /// Turns to the successor that another node's ledger names, or halts if this node has blocks
    /// that the successor lacks.
    ///
    /// - Returns: whether the decision was news.
    /// - Throws: `NodeError` if this node cannot verify it.
    private func follow(_ transaction: UnverifiedTransaction) throws -> Bool {
        guard let command = OrdererReplacement.command(transaction.intent),
            command.height >= engine.replacement?.since ?? 0
        else { return false }
        let decision = try ReplacementProposal(transaction, engine, nowMs: clock())
        guard decision.isComplete else {
            throw NodeError(.unprocessable, "too few of the known members signed the decision")
        }
        guard decision.node != engine.node else { return true }
        let height = engine.heads.height
        let words =
            "halted at height \(height): the members have replaced the ordering node after block "
            + "\(command.height)"
        if height >= command.height, !decision.continues(engine) {
            // A history that has become final stands, and the successor's never will.
            let final = try finality.newestFinal.flatMap {
                try source.reader.height(sealedBySize: $0.size)
            }
            guard final ?? 0 <= command.height else { return false }
            engine.halt(
                because: NodeError(
                    .halted, words + ", and this node's later blocks never became final",
                    hint:
                        "restore it from an earlier backup; see Forks in docs/operations/backup.md"
                ))
        } else if !engine.ordering.decidesElsewhere, wait == nil {
            engine.halt(
                because: NodeError(
                    .halted, words, hint: "restart this node, and it follows the new one"))
        } else {
            var replacement = WireOrdererState()
            replacement.node = command.node
            replacement.since = command.height + 1
            replacement.url = command.url
            learnAddress(of: decision)
            engine.expect(replacement)
            endWait()
        }
        return true
    }

    /// The successor's own administrator has signed its address.
    private func learnAddress(of proposal: ReplacementProposal) {
        let timeMs = proposal.transaction.intent.notBeforeMs
        guard timeMs > source.peers.addresses.entry(of: proposal.node)?.timeMs ?? 0 else { return }
        source.peers.learn([(proposal.node, proposal.command.url)], atMs: timeMs)
    }
}
