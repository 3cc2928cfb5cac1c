import ChainStore
package import Contracts
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Ordering
import RecordStore
package import Replication
import Synchronization

/// One channel on this node, `main` or a private one: its engine, ordering, following and finality.
package final class ChannelLedger: Sendable {
    package let directory: DataDirectory
    package let engine: LedgerEngine
    package let reader: LedgerReader
    package let finality: Finality
    /// Ordering on etcd, once the ledger says so, and the other nodes' addresses.
    package let consortium: Consortium
    let checkpoints: CheckpointSigner
    /// Whether other members may be ahead of it.
    package let restored: RestoredLedger
    /// Replaces an ordering node that has vanished; `nil` on a private channel.
    package let outage: OrdererOutage?
    /// Runs while another node orders.
    let leaderFollower: Follower
    /// Hands the engine the batches that it does not cut itself.
    let queue: FollowedOrdering
    let clock: @Sendable () -> UInt64
    private let forwarding = Forwarding()

    /// Opens a private channel's folder and recovers it; writes block 0 into an empty one.
    package static func open(
        _ name: String, parent: ChannelParent, _ context: NodeContext,
        founding: (Execution) throws -> ExecutedBlock
    ) async throws -> ChannelLedger {
        var configuration = context.configuration
        let directory = configuration.directory.channel(name)
        configuration.directory = directory
        // An exit needs proofs at an anchor, however many blocks have followed it.
        configuration.stateHistoryBlocks = .max
        try FileSystem.makeDirectory(directory.chain, mode: 0o700)
        for folder in [context.configuration.directory.channels, directory.path, directory.chain] {
            try FileSystem.syncParent(of: folder)
        }
        let identity = context.identity
        let contracts = context.ledgers.main.engine.state.registry
        let recovery = try Recovery(configuration, identity, channel: name, contracts: contracts)
        let (tip, headerBytes, _) = try await recovery.applyChain(founding: founding)
        let ledger = try ChannelLedger(
            configuration, identity, LedgerReader(state: recovery.state, chain: recovery.chain),
            head: (tip, headerBytes), name: name, passkeys: context.ledgers.main.engine.passkeys,
            parent: parent, clock: context.clock)
        ledger.engine.guards = context.ledgers.main.engine.guards
        return ledger
    }

    /// - Parameter head: the tip of the recovered chain and state.
    init(
        _ configuration: NodeConfiguration, _ identity: NodeIdentity, _ reader: LedgerReader,
        head: (tip: LedgerTip, headerBytes: [UInt8]), name: String, passkeys: PasskeyTable,
        parent: ChannelParent?, clock: @escaping @Sendable () -> UInt64
    ) throws {
        let state = reader.state
        let creator = parent?.creator
        directory = configuration.directory
        self.reader = reader
        self.clock = clock
        restored = try RestoredLedger(
            directory, identity, reader.directory, creator: creator,
            mayHaveGrown: configuration.listensToPeers,
            mayBeOlder: configuration.mayBeOlder && configuration.listensToPeers)
        let (ordering, queue) = try Self.ordering(
            isLeader: identity.isLeader(creator: creator), tip: head.tip, state: state,
            forwarding: forwarding, clock: clock, isHeld: restored.isHeld)
        engine = LedgerEngine(
            network: identity.genesis.digest, channel: name, node: identity.node, state: state,
            chain: reader.chain, ordering: ordering,
            keys: OwnKeys(identity: identity, ledger: state), tip: head.tip,
            headerBytes: head.headerBytes, creator: creator,
            stateHistoryBlocks: configuration.stateHistoryBlocks,
            passkeys: passkeys, hasSpace: Self.hasSpaceForBlocks(configuration, clock))
        checkpoints = CheckpointSigner(channel: name, keys: engine.keys, clock: clock)
        finality = Finality(
            signer: checkpoints, reader: reader, engine: engine,
            hearing: try QuorumLease(directory, state, clock))
        consortium = Consortium(
            configuration, engine: engine, reader: reader, finality: finality, queue: queue,
            parent: parent, clock: clock)
        self.queue = queue
        leaderFollower = try Self.follower(
            directory, ordering: queue, engine: engine, reader: reader, clock: clock)
        outage =
            parent != nil
            ? nil
            : OrdererOutage(
                consortium, follower: leaderFollower, finality: finality,
                ordersAlone: configuration.ordersAlone, clock: clock)
        if let problem = restored.problem { engine.hold(because: problem) }
        CheckpointFile(directory, finality).load()
    }

    package var name: String { engine.channel }
    /// Whether it is the channel that all members share.
    package var isMain: Bool { name == NodeIdentity.channel }
    /// Members and nodes, as this ledger has them.
    package var peers: PeerDirectory { reader.directory }
    /// Its blocks, for other nodes.
    package var feed: BlockFeed { BlockFeed(reader: reader, engine: engine) }
    /// Whether this node orders it.
    package var isLeader: Bool { engine.isLeader && !consortium.isOrdering }
    /// The follower of the ordering node; `nil` if this node or etcd orders.
    package var follower: Follower? {
        consortium.isOrdering || engine.isLeader ? nil : leaderFollower
    }

    /// This node's progress in following the ordering node or etcd; `nil` if it orders itself.
    package var followStatus: FollowStatus? {
        consortium.status.map { FollowStatus($0, height: engine.heads.height) } ?? follower?.status
    }

    /// The channel's head with its newest checkpoint.
    package func head() throws -> ChannelHead {
        let (tip, headerBytes) = engine.head
        return ChannelHead(
            tip: tip, header: try Header(bytes: headerBytes), checkpoint: try finality.newest())
    }

    /// Works until the engine was stopped, and everything accepted is durable and published.
    ///
    /// - Parameters:
    ///   - transport: how the node that orders is reached, where another one does.
    ///   - workers: run beside it, and are cancelled then.
    package func run(
        _ transport: PeerTransport?, workers: @escaping @Sendable () async -> Void,
        publish: @escaping @Sendable ([ExecutedBlock]) async throws -> Void
    ) async throws {
        forwarding.set { [consortium, engine] bytes in
            if consortium.isOrdering || engine.isLeader { return await consortium.forward(bytes) }
            return await transport?.submit(bytes) ?? .unreachable
        }
        defer { forwarding.set(nil) }
        await outage?.prepare()
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await self.consortium.run { await self.orderOrFollow(transport) } }
            group.addTask(executorPreference: SerialThread("cairn.final")) {
                await CheckpointFile(self.directory, self.finality).run()
            }
            group.addTask { await workers() }
            try await engine.run(publish: publish)
            group.cancelAll()
        }
    }

    /// Closes the state after `run` has ended.
    package func close() throws {
        defer { engine.state.store.close() }
        try engine.state.store.flush()
    }

    private static func ordering(
        isLeader: Bool, tip: LedgerTip, state: LedgerState, forwarding: Forwarding,
        clock: @escaping @Sendable () -> UInt64, isHeld: Bool
    ) throws -> (service: any OrderingService, followed: FollowedOrdering) {
        // A submission cannot be accepted after the longest validity window.
        let followed = FollowedOrdering(
            startHeight: tip.height + 1, keepMs: try state.parameters().windowMaxMs, clock: clock,
            forward: { await forwarding.submit($0) })
        guard isLeader, try Consensus.etcd(state.overlay) == nil,
            try OrdererReplacement.newest(state.overlay) == nil
        else {
            return (followed, followed)
        }
        // A restored ledger that may not order yet must not even make an empty block to publish a
        // state root.
        let local = LocalOrdering(
            startHeight: tip.height + 1, lastSealedMs: tip.isSealed ? tip.timeMs : 0,
            lastBatchSealed: tip.isSealed || isHeld, clock: clock, check: { _ in .accept })
        return (HandoverOrdering(from: local, to: followed), followed)
    }

    /// Blocks may use three quarters of the disk reserve, so they continue after local writes stop.
    private static func hasSpaceForBlocks(
        _ configuration: NodeConfiguration, _ clock: @escaping @Sendable () -> UInt64
    ) -> @Sendable () -> Bool {
        let room = SpaceGuard(
            path: configuration.directory.path, reserveBytes: configuration.reserveBytes / 4,
            clock: clock)
        return { (try? room.check()) != nil }
    }

    private static func follower(
        _ directory: DataDirectory, ordering: FollowedOrdering,
        engine: LedgerEngine, reader: LedgerReader, clock: @escaping @Sendable () -> UInt64
    ) throws -> Follower {
        try FileSystem.makeDirectory(directory.peer, mode: 0o700)
        return Follower(
            engine: engine, reader: reader, ordering: ordering,
            signatures: try SignatureLog(path: directory.peer + "/signatures"),
            evidenceFolder: directory.evidence, clock: clock)
    }
}

/// A channel's tip, newest header and newest checkpoint.
package struct ChannelHead: Sendable {
    package let tip: LedgerTip
    package let header: Header
    package let checkpoint: Checkpoint
}

/// Forwards submissions to the ordering service, once that is known.
private final class Forwarding: Sendable {
    typealias Forward = @Sendable ([UInt8]) async -> FollowedOrdering.Forwarded

    /// In a struct: a closure that is read from a generic box is wrapped again each time.
    private struct Way { let forward: Forward? }

    private let way = Mutex(Way(forward: nil))

    func set(_ forward: Forward?) { way.withLock { $0 = Way(forward: forward) } }

    func submit(_ bytes: [UInt8]) async -> FollowedOrdering.Forwarded {
        await way.withLock { $0 }.forward?(bytes) ?? .unreachable
    }
}
