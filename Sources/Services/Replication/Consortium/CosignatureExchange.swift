import CivilTime
import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import Synchronization

/// Offers this node's checkpoints to the validators, which cosign them and answer with the
/// signatures that they know. One round trip to enough of them makes a checkpoint final.
final class CosignatureExchange: Sendable {
    private let engine: LedgerEngine
    private let finality: Finality
    private let peers: PeerNetwork
    private let forks: ForkWatch
    /// Peers that cosigned when last asked, the longest responsive first.
    private let responsive = Mutex<[Identifier]>([])
    /// When each peer on a slow link last called.
    private let slowCallers = Mutex<[Identifier: ContinuousClock.Instant]>([:])

    /// Heartbeat interval, so that peers show they are alive when nothing is written.
    private var heartbeat: Duration {
        guard peers.parent == nil else { return .milliseconds(CheckpointCosigner.channelIdleMs) }
        if peers.isLinkSlow { return .seconds(10) }
        let observerMs = finality.hearing.renewalMs(CheckpointCosigner.observerIdleMs)
        return finality.isCosigner ? .seconds(1) : .milliseconds(observerMs)
    }
    /// Between two requests to one peer.
    private static let pause = Duration.milliseconds(10)
    private static let slowPause = Duration.seconds(3)
    /// A peer on a slow link is not called for so long after it has called.
    private static let slowCallerRest = Duration.seconds(60)
    /// Peers that a quorum does not need are asked when a checkpoint is not final after so long.
    private var reserve: Duration { .milliseconds(peers.isLinkSlow ? 3_000 : 100) }
    /// How long a request waits here for the blocks that its checkpoint covers.
    private static let behindMs = 1_000
    private var timeout: Duration { .seconds(peers.isLinkSlow ? 15 : 5) }
    private static let answerBytesMax = 2 * Checkpoint.noteBytesMax + 64

    init(engine: LedgerEngine, finality: Finality, peers: PeerNetwork, forks: ForkWatch) {
        self.engine = engine
        self.finality = finality
        self.peers = peers
        self.forks = forks
    }

    /// Works with all peers, also those that come later, until it is cancelled.
    func run() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            var known = Set<Identifier>()
            while true {
                let seen = engine.reconfigurations.height
                for node in peers.nodesToAsk() where known.insert(node).inserted {
                    group.addTask { try await self.run(with: node) }
                }
                try await engine.reconfigurations.wait(above: seen)
            }
        }
    }

    private func run(with node: Identifier) async throws {
        defer { responsive.withLock { $0.removeAll { $0 == node } } }
        var cosigned: UInt64 = 0
        while peers.isInService(node) {
            let seen = engine.reconfigurations.height
            guard try cosigns(node) else {
                responsive.withLock { $0.removeAll { $0 == node } }
                try await engine.reconfigurations.wait(above: seen)
                continue
            }
            let asked = ContinuousClock.now
            let size = callsItself(node) ? nil : try? await exchange(with: node)
            responsive.withLock { nodes in
                if size == nil { nodes.removeAll { $0 == node } }
                if size != nil, !nodes.contains(node) { nodes.append(node) }
            }
            cosigned = size ?? cosigned
            try await Task.sleep(for: size == nil ? .milliseconds(250) : CosignatureExchange.pause)
            if peers.isLinkSlow { try await Task.sleep(for: Self.slowPause) }
            try await waitForTurn(
                of: node, cosigned, until: asked + heartbeat)
        }
    }

    private func cosigns(_ node: Identifier) throws -> Bool {
        // A channel may not know one of its members' nodes yet.
        guard let member = try finality.reader.directory.node(node)?.member else { return true }
        return try finality.cosigners().contains(member)
    }

    func noteCall(of node: Identifier, isSlow: Bool) {
        slowCallers.withLock { $0[node] = isSlow ? .now : nil }
    }

    private func callsItself(_ node: Identifier) -> Bool {
        guard !peers.isLinkSlow, let called = slowCallers.withLock({ $0[node] }) else {
            return false
        }
        return called + Self.slowCallerRest > .now
    }

    /// Waits for the blocks that a peer knows to be final, and says whether this node has caught
    /// up. Cosignatures renew the lease on shared copies, and a slow link may take long to bring
    /// the block that ends a share.
    private func catchesUp(with final: Checkpoint?) async throws -> Bool {
        let end = ContinuousClock.now + Self.slowCallerRest / 2
        while engine.ordering.isConnected, ContinuousClock.now < end {
            if engine.head.tip.log.size >= final?.size ?? 0 { return true }
            try await Task.sleep(for: .milliseconds(100))
        }
        return false
    }

    /// Returns when the peer is needed to cosign a size above `cosigned`, or at `end`.
    private func waitForTurn(
        of node: Identifier, _ cosigned: UInt64, until end: ContinuousClock.Instant
    ) async throws {
        while ContinuousClock.now < end {
            let tip = engine.head.tip
            guard tip.log.size > max(cosigned, finality.finals.height) else {
                let leftMs = (end - .now).wholeMilliseconds
                if await !engine.heads.wait(above: tip.height, atMostMs: leftMs) {
                    try await Task.sleep(for: CosignatureExchange.pause)
                }
                continue
            }
            let demand = finality.demand.height
            let isCosigner = finality.isCosigner
            if !isCosigner, !finality.isAwaited {
                let pauseMs = CheckpointCosigner.observerPause.wholeMilliseconds
                _ = await finality.demand.wait(above: demand, atMostMs: pauseMs)
            }
            let needed = try finality.rule().required - (isCosigner ? 1 : 0)
            if responsive.withLock({ $0.prefix(needed).contains(node) }) { return }
            let final = finality.finals.height
            try await Task.sleep(for: reserve)
            if finality.finals.height == final { return }
        }
    }

    /// - Returns: the size that the peer cosigned; `nil` if it is behind.
    private func exchange(with node: Identifier) async throws -> UInt64? {
        let offered = try finality.offer()
        let path = "/peer/v1/cosign" + (peers.isLinkSlow ? "?link=slow" : "")
        let bytes: [UInt8]
        do {
            bytes = try await withTimeout(timeout) { [peers] in
                try await peers.post(
                    node, path, Array(offered.note.utf8),
                    answerBytesMax: CosignatureExchange.answerBytesMax)
            }
        } catch let refusal as PeerRefusal where refusal.code == .otherLog {
            try forks.note(node, agrees: false)
            return nil
        }
        let answer = try Wire.decode(
            WireCheckpointAnswer.self, from: bytes, what: "checkpoints",
            limitBytes: CosignatureExchange.answerBytesMax)
        let newest = try Checkpoint(note: String(decoding: answer.newest, as: UTF8.self))
        let final =
            answer.final.isEmpty
            ? nil : try Checkpoint(note: String(decoding: answer.final, as: UTF8.self))
        if peers.isLinkSlow, try await !catchesUp(with: final) { return nil }
        if let final, final.size > finality.finals.height, final.size <= engine.head.tip.log.size {
            try take(final, from: node)
        }
        try take(newest, from: node)
        guard newest.size == offered.size else { return nil }
        try forks.note(node, agrees: true)
        return newest.size
    }

    /// Answers a peer's offer: with that checkpoint cosigned, or with this node's own if it stays
    /// behind; and with a newer final one.
    func answer(_ offered: Checkpoint, from node: Identifier) async throws -> WireCheckpointAnswer {
        let end = ContinuousClock.now + .milliseconds(CosignatureExchange.behindMs)
        var tip = engine.head.tip
        while tip.log.size < offered.size, ContinuousClock.now < end,
            await engine.heads.wait(above: tip.height, atMostMs: CosignatureExchange.behindMs)
        {
            tip = engine.head.tip
        }
        let newest =
            tip.log.size < offered.size ? try finality.offer() : try take(offered, from: node)
        forks.noteOffer(of: node, isKnown: newest.size == offered.size)
        var answer = WireCheckpointAnswer()
        answer.newest = Array(newest.note.utf8).field
        if let final = finality.confirmed(), final.size > newest.size {
            answer.final = Array(final.note.utf8).field
        }
        return answer
    }

    @discardableResult
    private func take(_ checkpoint: Checkpoint, from node: Identifier) throws -> Checkpoint {
        do {
            return try finality.cosign(checkpoint)
        } catch let refusal as PeerRefusal {
            try forks.note(node, agrees: false)
            throw refusal
        }
    }
}

extension PeerNetwork {
    /// The nodes to ask for heads and cosignatures. A validator without an address calls the other
    /// validators by itself, but nobody else, so other members reach it through a relay.
    func nodesToAsk() -> [Identifier] {
        let validators = FailureLog.attempt("reading the validators") {
            try Validators.rule(engine.state.overlay).validators
        }
        return validators?.contains(engine.keys.identity.member) == false
            ? reachableNodes() : nodes()
    }
}
