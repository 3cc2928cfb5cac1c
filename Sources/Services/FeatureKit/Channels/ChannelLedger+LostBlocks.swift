import ChainStore
import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication
import Synchronization

/// A private channel's ordering node takes back from a follower what its backup lacked. `main`
/// cannot, because the records of those blocks would still be missing.
extension ChannelLedger {
    /// Stops the engine if the framed messages begin with this node's own next block.
    package func take(lostBlocks bytes: [UInt8]) throws {
        var frames = FrameReader(bytesMax: BlockMessage.bytesMax)
        let messages = try frames.add(bytes).map { try BlockMessage(bytes: $0) }
        guard !isMain, isLeader, let first = messages.first,
            try ownBatch(in: first, after: engine.head.tip) != nil
        else { throw PeerRefusal(.otherLog, "these are not blocks that this node signed and lost") }
        // Another member may have more.
        try FileSystem.writePrivate([], to: directory.restored)
        returned.withLock { $0 = messages }
        engine.stop()
    }

    /// Executes and stores those blocks, after `run` has ended.
    ///
    /// - Returns: whether there were any, so that the channel must be opened again.
    package func appendLostBlocks() async throws -> Bool {
        let (messages, state) = (returned.withLock { $0 }, engine.state)
        guard !messages.isEmpty, var tip = try LedgerTip(readFrom: state.store) else {
            return false
        }
        for message in messages where !Task.isCancelled {
            guard let batch = try ownBatch(in: message, after: tip) else { break }
            let submissions = Array(batch.decodedSubmissions)
            let stamps = await CheckedStamps(submissions.flatMap(\.transactions), state: state)
            let executed = try state.execution(network: engine.network, channel: name).apply(
                batch, submissions: submissions, verified: stamps.byDigest, refused: stamps.refused,
                after: tip)
            guard executed.block.headerBytes == message.head.headerBytes else {
                throw NodeError(.damaged, "a returned block of \(name) executes to another result")
            }
            tip = executed.tip
            let position = try reader.chain.append(
                height: tip.height, payload: executed.block.bytes)
            try reader.chain.sync()
            try state.store.commit(executed.commit(at: position))
        }
        return true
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
