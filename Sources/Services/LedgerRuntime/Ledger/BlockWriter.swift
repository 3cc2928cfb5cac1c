package import ChainStore
package import Contracts
import LedgerCore
import NodeSupport

/// Writes a block to the chain, applies it to the state and answers its waiters, in the one order
/// in which no crash can undo an acknowledged write.
///
/// `LedgerEngine` runs these steps on its threads and queues; the simulator runs them on a
/// simulated disk, crashing between any two.
package struct BlockWriter: Sendable {
    private let chain: ChainLog
    private let store: any LedgerStore
    private let stateHistoryBlocks: UInt64
    private let hasSpace: @Sendable () -> Bool

    /// - Parameters:
    ///   - stateHistoryBlocks: for how many blocks back the state can be proved.
    ///   - hasSpace: whether the disk has room for a block of another node and what follows from it
    ///     in state and index.
    package init(
        chain: ChainLog, store: any LedgerStore,
        stateHistoryBlocks: UInt64 = NodeConfiguration.stateHistoryBlocksDefault,
        hasSpace: @escaping @Sendable () -> Bool
    ) {
        self.chain = chain
        self.store = store
        self.stateHistoryBlocks = stateHistoryBlocks
        self.hasSpace = hasSpace
    }

    /// Makes a block durable in the chain, applies it, then calls `applied`.
    ///
    /// - Parameters:
    ///   - header: another node's header for the same batch, if known.
    ///   - isDecided: whether the batch was decided elsewhere, as one with a header always was. The
    ///     block must then be kept, so a full disk is waited out.
    ///   - waitForSpace: returns when a retry is worthwhile; throwing abandons the block.
    ///   - applied: called once the block is durable and applied.
    /// - Returns: `false` if the block did not fit on the disk and was not made.
    /// - Throws: `Divergence` if the other node's block differs, or a chain or store error. Nothing
    ///   may be written afterwards.
    package func write(
        _ executed: ExecutedBlock, header: [UInt8]?, isDecided: Bool = false,
        waitForSpace: () async throws -> Void,
        applied: (ExecutedBlock) async throws -> Void
    ) async throws -> Bool {
        if let header, header != executed.block.headerBytes {
            throw Divergence(executed.header, other: header)
        }
        let mustFit = isDecided || header != nil
        var position = try append(executed, mustFit: mustFit)
        while position == nil, mustFit {
            try await waitForSpace()
            position = try append(executed, mustFit: mustFit)
        }
        guard let position else { return false }
        CrashPoint.afterChainAppend.pass()
        try chain.sync()
        CrashPoint.afterChainSync.pass()
        try store.commit(executed.commit(at: position))
        CrashPoint.afterState.pass()
        let height = executed.tip.height
        try BlockWriter.prune(store, at: height, keeping: stateHistoryBlocks)
        if height % EngineLimit.flushingBlocks == 0 { try store.beginFlush() }
        try await applied(executed)
        return true
    }

    /// Prunes old states periodically, also during replay at startup: the pages of all states take
    /// many times the space of those retained.
    package static func prune(
        _ store: any LedgerStore, at height: UInt64, keeping stateHistoryBlocks: UInt64
    ) throws {
        guard height % EngineLimit.pruningBlocks == 0 else { return }
        try store.prune(below: height - min(height, stateHistoryBlocks))
    }

    /// Appends a block to the chain; `nil` where it does not fit on the disk.
    private func append(_ executed: ExecutedBlock, mustFit: Bool) throws -> ChainPosition? {
        guard !mustFit || hasSpace() else { return nil }
        do {
            return try chain.append(height: executed.tip.height, payload: executed.block.bytes)
        } catch ChainLogError.full {
            return nil
        }
    }

    /// Indexes applied blocks, then answers their waiters.
    package static func publish(
        _ blocks: [ExecutedBlock], index: ([ExecutedBlock]) async throws -> Void,
        answer: (ExecutedBlock) throws -> Void
    ) async throws {
        try await index(blocks)
        CrashPoint.afterIndex.pass()
        for block in blocks { try answer(block) }
        CrashPoint.afterAnswer.pass()
    }
}
