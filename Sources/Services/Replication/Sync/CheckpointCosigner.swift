import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering

/// Compares the checkpoints of the node that orders with this node's own log, and cosigns those
/// that agree. A member that is no validator only fetches the final ones, and seldom unless
/// somebody waits.
package struct CheckpointCosigner: Sendable {
    private let follower: Follower
    private let finality: Finality
    private var engine: LedgerEngine { finality.engine }
    private var reader: LedgerReader { finality.reader }
    private var signer: CheckpointSigner { finality.signer }

    package init(follower: Follower, finality: Finality) {
        self.follower = follower
        self.finality = finality
    }

    /// Polling interval without new blocks, to fetch other members' cosignatures.
    private static let idleMs = 1_000
    /// The same on a private channel whose head is final: no lease depends on its cosignatures.
    static let channelIdleMs = 15_000
    /// Minimum time between polls; the ordering node signs no more often.
    private static let pauseMs = 100
    /// Added to it on a slow link: a poll takes about 3 kB.
    private static let slowPauseMs = 3_000
    /// The same as `idleMs` for a member that is no validator, once the head is final.
    static let observerIdleMs = 10_000
    /// How long such a member lets new blocks gather, unless somebody waits for them.
    static let observerPause = Duration.milliseconds(500)

    /// Works until it is cancelled, or the engine is halted.
    package func run(_ transport: PeerTransport) async {
        var height: UInt64 = 0
        let pauseMs = Self.pauseMs + (transport.isSlow ? Self.slowPauseMs : 0)
        while !Task.isCancelled, engine.halted == nil {
            var idleMs = Self.idleMs
            let demand = finality.demand.height
            if follower.status.isConnected {
                let tip = engine.head.tip
                height = tip.height
                // A failure is the connection's, and shows in the follower's status.
                let offered = try? await once(transport)
                if let offered, offered < tip.log.size, finality.isCosigner {
                    idleMs = Self.pauseMs
                } else if offered != nil, finality.finals.height == engine.head.tip.log.size {
                    if !finality.isCosigner {
                        idleMs = finality.hearing.renewalMs(Self.observerIdleMs)
                    }
                    if engine.channel != NodeIdentity.channel { idleMs = Self.channelIdleMs }
                }
            }
            try? await Task.sleep(for: .milliseconds(pauseMs))
            guard !finality.isAwaited else { continue }
            try? await race(
                { try await finality.demand.wait(above: demand) },
                { [height, idleMs] in
                    let isNews = await engine.heads.wait(above: height, atMostMs: idleMs)
                    if isNews, !finality.isCosigner {
                        try await Task.sleep(for: Self.observerPause)
                    }
                })
        }
    }

    /// - Returns: the size of the checkpoint that the ordering node offered.
    private func once(_ transport: PeerTransport) async throws -> UInt64 {
        let asked = ContinuousClock.now
        let notes = try await transport.checkpoints()
        let checkpoint = try Checkpoint(note: notes.newest)
        let leader = try follower.leader()
        guard checkpoint.origin == signer.origin, leader.signedLog(checkpoint) else {
            throw PeerRefusal(.otherLog, "a checkpoint is not signed by the ordering node")
        }
        guard try await agrees(checkpoint, leader),
            let height = try reader.height(sealedBySize: checkpoint.size)
        else { return checkpoint.size }
        let waitedMs = (ContinuousClock.now - asked) / .milliseconds(1)
        // It may end a handover, which comes before cosigning anything later.
        let final = try notes.final.map { try Checkpoint(note: $0) }
        if let final, try await agrees(final, leader) { try finality.add(final) }
        var cosigned = checkpoint
        // A time outside the network's bound is applied, but not cosigned.
        let drift = try engine.state.parameters().driftMaxMs
        if try finality.mayCosign(size: checkpoint.size),
            !isNewestMisdated(byMs: drift + UInt64(waitedMs))
        {
            cosigned.signatures.append(try signer.cosign(checkpoint, height: height))
            try finality.add(cosigned)
            try await transport.cosign(cosigned.note)
        } else {
            try finality.add(checkpoint)
        }
        // An ordering node that has lost its final checkpoint would repeat every handover.
        if let own = finality.newestFinal, own.size > checkpoint.size {
            try await transport.cosign(own.note)
        }
        return checkpoint.size
    }

    /// Whether the newest block arrived older than `boundMs`, which includes the time that its
    /// checkpoint waited for it.
    private func isNewestMisdated(byMs boundMs: UInt64) -> Bool {
        let status = follower.status
        guard status.isNewestMisdated, let newest = status.misdated.newest else { return false }
        return newest.ageMs > boundMs
    }

    /// Whether a checkpoint is of this node's log, once this node has as many leaves. Another root
    /// convicts the node that signed it.
    private func agrees(_ checkpoint: Checkpoint, _ leader: Leader) async throws -> Bool {
        var root = try finality.root(size: checkpoint.size)
        // No timeout while blocks arrive: a node that is hours behind would otherwise cosign
        // nothing in that time.
        while root == nil, follower.status.isConnected, engine.halted == nil {
            try await Task.sleep(for: .milliseconds(5))
            root = try finality.root(size: checkpoint.size)
        }
        guard let root else { return false }
        if root == checkpoint.root { return true }
        guard let signed = leader.signed(checkpoint) else { return false }
        let (height, evidence) = try evidence(against: signed)
        follower.convict(evidence, height: height)
        return false
    }

    /// Evidence from the other node's signed header for the checkpoint's last block.
    private func evidence(against checkpoint: Checkpoint) throws -> (UInt64, Evidence?) {
        var low: UInt64 = 0
        var high = engine.head.tip.height
        while low < high {
            let middle = (low + high) / 2
            guard let header = try reader.header(middle) else { return (middle, nil) }
            if header.logSize + 1 < checkpoint.size {
                low = middle + 1
            } else {
                high = middle
            }
        }
        guard let headerBytes = try reader.headerBytes(low) else { return (low, nil) }
        let header = try Header(bytes: headerBytes)
        guard header.logSize + 1 == checkpoint.size,
            let first = follower.signed(low, headerBytes: headerBytes),
            let log = try engine.state.log(size: header.logSize)
        else { return (low, nil) }
        return (
            low,
            Evidence(
                network: engine.network, first: first,
                contradiction: .checkpoint(checkpoint, edge: log.edge))
        )
    }
}
