import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import Replication

/// A restored ordering node takes back from its followers what its backup lacked.
extension ChannelLedger {
    /// The longest wait for one returned block to be applied.
    private static let replayMsMax = 30_000

    /// Executes framed blocks that this node signed. One with another result halts the engine.
    package func take(lostBlocks bytes: [UInt8]) async throws {
        var frames = FrameReader(bytesMax: BlockMessage.bytesMax)
        for message in try frames.add(bytes).map({ try BlockMessage(bytes: $0) }) {
            let tip = engine.head.tip
            // Another member may be returning the same blocks.
            if restored.isHeld, message.head.header.height <= tip.height { continue }
            guard isLeader, restored.isHeld, let batch = try ownBatch(in: message, after: tip)
            else {
                throw PeerRefusal(.otherLog, "these are not blocks that this node signed and lost")
            }
            if let halted = engine.halted { throw halted }
            let ordered = OrderedBatch(
                height: tip.height + 1, timeMs: batch.timeMs, seal: SealMark(batch.seal),
                entries: batch.submissions, header: message.head.headerBytes)
            if engine.ordering.decidesElsewhere {
                _ = await queue.deliver(ordered)
            } else {
                engine.ordering.replay(ordered)
            }
            guard await engine.heads.wait(above: tip.height, atMostMs: Self.replayMsMax) else {
                return
            }
        }
    }

    /// A message's batch, if this node signed it as the successor of `tip`.
    private func ownBatch(in message: BlockMessage, after tip: LedgerTip) throws -> Batch? {
        let header = message.head.header
        guard header.previous == tip.hash, let bytes = message.block?.batchBytes,
            Domain.batch.digest(bytes) == header.batch,
            let key = try engine.state.node(engine.node)?.stampKey(ofBlock: tip.height + 1),
            message.head.holds(key: try PublicKey(key))
        else { return nil }
        return try Batch(bytes: bytes)
    }
}
