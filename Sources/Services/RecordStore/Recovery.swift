package import ChainStore
package import Contracts
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Replication
import Vault

/// Brings state and index up to the chain at start-up.
package struct Recovery {
    let identity: NodeIdentity
    package let chain: ChainLog
    package let state: LedgerState
    let execution: Execution
    /// Transactions whose signatures are already verified; `nil` at startup, which checks all.
    var verified: [Digest: VerifiedTransaction]?
    /// Reads an entry of a batch; `nil` where it is no submission.
    var submission: ([UInt8]) -> Submission? = { try? Submission(bytes: $0) }
    /// For how many blocks back the state can be proved.
    var stateHistoryBlocks = NodeConfiguration.stateHistoryBlocksDefault
    /// As `NodeConfiguration.startProgress`.
    var progress: @Sendable (_ step: String, _ done: Double) -> Void = { _, _ in }

    /// Applies the blocks that the state lacks; writes block 0 into an empty chain.
    ///
    /// - Returns: the channel's tip, its newest header, and the number of replayed blocks.
    /// - Throws: `NodeError.damaged` if a block does not follow from the one before and the state.
    package func applyChain() async throws -> (tip: LedgerTip, headerBytes: [UInt8], replayed: Int)
    {
        try await applyChain { try $0.genesis(identity.genesis) }
    }

    /// The same for a private channel, whose block 0 does not come from the genesis file.
    package func applyChain(founding: (Execution) throws -> ExecutedBlock) async throws
        -> (tip: LedgerTip, headerBytes: [UInt8], replayed: Int)
    {
        var tip = try LedgerTip(readFrom: state.store)
        if chain.last == nil { return try foundChain(founding) }
        var headerBytes = [UInt8]()
        if let tip {
            guard let place = try state.store.block(tip.height) else {
                throw damaged(tip.height, "the applied state has no entry for its own block")
            }
            let block = try Block(bytes: try chain.read(place.position).payload)
            guard block.hash == tip.hash else {
                throw damaged(tip.height, "the applied state belongs to another chain")
            }
            headerBytes = block.headerBytes
        }
        var replayed = 0
        let next = tip.map { $0.height + 1 } ?? 0
        guard let last = chain.last, next <= last else {
            return (try unwrap(tip), headerBytes, 0)
        }
        var records = try chain.records(from: next)
        while let blocks = try await ReplayBatch(
            &records, state: state, submission: submission, verified: verified)
        {
            for entry in blocks.entries {
                let executed = try apply(entry, of: blocks, after: tip, founding)
                try state.store.commit(executed.commit(at: entry.record.position))
                try BlockWriter.prune(
                    state.store, at: executed.tip.height, keeping: stateHistoryBlocks)
                tip = executed.tip
                headerBytes = executed.block.headerBytes
                replayed += 1
            }
        }
        return (try unwrap(tip), headerBytes, replayed)
    }

    private func unwrap(_ tip: LedgerTip?) throws -> LedgerTip {
        guard let tip else { throw damaged(0, "the chain has no block") }
        return tip
    }

    private func foundChain(_ founding: (Execution) throws -> ExecutedBlock) throws
        -> (tip: LedgerTip, headerBytes: [UInt8], replayed: Int)
    {
        let executed = try halting(before: 0) { try founding(execution) }
        let position = try chain.append(height: 0, payload: executed.block.bytes)
        try chain.sync()
        try state.store.commit(executed.commit(at: position))
        return (executed.tip, executed.block.headerBytes, 0)
    }

    /// Executes a block, or halts before it if it needs a contract version that this build lacks.
    private func halting(before height: UInt64, _ execute: () throws -> ExecutedBlock) throws
        -> ExecutedBlock
    {
        do { return try execute() } catch let lacked as LackedVersion {
            throw lacked.halt(before: height)
        } catch let failure as ExecutionFailure {
            throw failure.halt(before: height)
        }
    }

    private func apply(
        _ entry: ReplayBatch.Entry, of blocks: ReplayBatch, after tip: LedgerTip?,
        _ founding: (Execution) throws -> ExecutedBlock
    ) throws -> ExecutedBlock {
        let height = entry.record.height
        let executed = try halting(before: tip == nil ? 0 : height) {
            guard let tip else { return try founding(execution) }
            return try execution.apply(
                entry.batch, submissions: entry.submissions, verified: blocks.verified,
                refused: blocks.refused, after: tip)
        }
        guard executed.block.headerBytes == entry.block.headerBytes else {
            throw damaged(
                height, "the block in the chain differs from the result of re-executing its batch")
        }
        return executed
    }

    /// Adds to the index what it lacks of the applied blocks.
    package func applyIndex(
        tip: LedgerTip, index: RecordIndex, indexer: Indexer, reader: LedgerReader
    ) async throws {
        let applied = try index.appliedHeight
        // A block is durable before it is indexed. Ordering from an older one would fork the
        // ledger.
        if let applied, applied > tip.height {
            throw NodeError(
                .damaged,
                "chain and state end at block \(tip.height), but the index had block \(applied): "
                    + "they were replaced with older copies",
                hint: "put the newest copies back; if there are none, restore the whole data "
                    + "directory from your backup"
            )
        }
        // Blocks before a snapshot are not stored here, and hold none of this member's records.
        let next = max(applied.map { $0 + 1 } ?? 0, reader.firstBody ?? 0)
        guard next <= tip.height else { return }
        if applied == nil || index.lost.mayGrow, tip.height > 0 {
            // Everything is about to be read, and a restored backup may name packs merged since. A
            // missing pack fails its read, and a later start retries.
            await FailureLog.attempt("reading the vault's catalogue") {
                try await indexer.vault.catchUp()
            }
        }
        var waiting = [PublishedBlock]()
        var waitingVersions = 0
        for height in next...tip.height {
            guard let block = try reader.block(height) else {
                throw damaged(
                    height, "a block that the state has applied is missing from the chain")
            }
            var versions = [PublishedVersion]()
            for transaction in try reader.acceptedTransactions(of: block) {
                versions += try await indexer.versions(of: transaction)
            }
            waiting.append(PublishedBlock(height: height, versions: versions))
            waitingVersions += versions.count
            if waiting.count == Recovery.indexBatch || waitingVersions >= Recovery.versionsMax {
                try index.apply(waiting)
                waiting.removeAll()
                waitingVersions = 0
                progress(Recovery.step, Double(height - next) / Double(tip.height + 1 - next))
            }
        }
        try index.apply(waiting)
        index.flush()
        progress(Recovery.step, 1)
    }

    /// Blocks in one index transaction while catching up.
    private static let indexBatch = 64
    /// Versions after which it ends earlier, to bound memory.
    private static let versionsMax = 10_000
    private static let step = "adding records to the search index"

    private func damaged(_ height: UInt64, _ what: String) -> NodeError {
        NodeError(
            .damaged, "height \(height): \(what)",
            hint: "run cairn verify on the data directory; it reports what is damaged")
    }
}

extension Recovery {
    /// Opens chain and state; an empty state of a node that began with a snapshot is built from it.
    package init(
        _ configuration: NodeConfiguration, _ identity: NodeIdentity, channel: String,
        contracts: ContractRegistry
    ) throws {
        let directory = configuration.directory
        let network = identity.genesis.digest
        stateHistoryBlocks = configuration.stateHistoryBlocks
        progress = configuration.startProgress
        let store = try RocksLedgerStore(directory: directory.state)
        self.identity = identity
        state = LedgerState(store: store, contracts: contracts, signerSeal: SignerSeal(identity))
        chain = try ChainLog.open(
            directory: directory.chain, network: network, channel: channel,
            knownDurable: try store.head()?.height)
        try directory.loadSnapshot(
            into: store, chain: chain, genesis: identity.genesis, channel: channel)
        execution = state.execution(network: network, channel: channel)
    }
}
