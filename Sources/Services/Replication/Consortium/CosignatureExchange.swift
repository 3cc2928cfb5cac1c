import CivilTime
import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import Synchronization

/// Offers this node's checkpoints to its peers, which cosign them and answer with the signatures
/// that they know. One round trip to enough of them makes a checkpoint final.
final class CosignatureExchange: Sendable {
    private let engine: LedgerEngine
    private let finality: Finality
    private let peers: PeerNetwork
    private let forks: ForkWatch
    /// Peers that cosigned when last asked, the longest responsive first.
    private let responsive = Mutex<[Identifier]>([])

    /// Heartbeat interval, so that peers show they are alive when nothing is written.
    private static let heartbeatMs = 1_000
    /// Between two requests to one peer.
    private static let pause = Duration.milliseconds(10)
    /// Peers that a quorum does not need are asked when a checkpoint is not final after so long.
    private static let reserveMs = 100
    /// How long a request waits here for the blocks that its checkpoint covers.
    private static let behindMs = 1_000
    private static let timeout = Duration.seconds(5)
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
                for node in peers.nodes() where known.insert(node).inserted {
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
            let asked = ContinuousClock.now
            let size = try? await exchange(with: node)
            responsive.withLock { nodes in
                if size == nil { nodes.removeAll { $0 == node } }
                if size != nil, !nodes.contains(node) { nodes.append(node) }
            }
            cosigned = size ?? cosigned
            try await Task.sleep(for: size == nil ? .milliseconds(250) : CosignatureExchange.pause)
            try await waitForTurn(
                of: node, cosigned, until: asked + .milliseconds(CosignatureExchange.heartbeatMs))
        }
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
            let needed = try finality.required() - 1
            if responsive.withLock({ $0.prefix(needed).contains(node) }) { return }
            let final = finality.finals.height
            try await Task.sleep(for: .milliseconds(CosignatureExchange.reserveMs))
            if finality.finals.height == final { return }
        }
    }

    /// - Returns: the size that the peer cosigned; `nil` if it is behind.
    private func exchange(with node: Identifier) async throws -> UInt64? {
        let offered = try finality.offer()
        let bytes: [UInt8]
        do {
            bytes = try await withTimeout(CosignatureExchange.timeout) { [peers] in
                try await peers.post(
                    node, "/peer/v1/cosign", Array(offered.note.utf8),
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
        try take(newest, from: node)
        if !answer.final.isEmpty {
            let final = try Checkpoint(note: String(decoding: answer.final, as: UTF8.self))
            if final.size > finality.finals.height, final.size <= engine.head.tip.log.size {
                try take(final, from: node)
            }
        }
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
        if let final = finality.newestFinal, final.size > newest.size {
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
