import Contracts
import Crypto
import FoundationEssentials
import Identity
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Ordering
import RecordStore
package import Replication
import Synchronization

/// The parts of a node that depend on whether it orders or follows.
extension CairnNode {
    /// Whether this node joined, and so never orders by itself.
    package var follows: Bool { identity.membership != nil }

    /// What follows the node that orders; `nil` where this one or etcd does.
    package var follower: Follower? {
        leaderFollower.flatMap { consortium.isOrdering ? nil : $0 }
    }

    /// This node's progress in following the ordering node or etcd; `nil` if it orders itself.
    package var followStatus: FollowStatus? {
        consortium.status.map { FollowStatus($0, height: engine.heads.height) } ?? follower?.status
    }

    /// Following the ordering node and cosigning its checkpoints, where there is one to follow.
    func following(_ transport: PeerTransport?) -> (@Sendable () async -> Void)? {
        guard let follower, let transport else { return nil }
        let cosigner = CheckpointCosigner(follower: follower, finality: finality)
        return {
            try? await race({ await follower.run(transport) }, { await cosigner.run(transport) })
        }
    }

    /// Waits until the local ledger has this node's member, since nobody can sign in before that.
    /// Gives up after 30 seconds without a new block.
    package func waitForAdmission() async {
        var height: UInt64
        repeat {
            height = engine.head.tip.height
            let member = FailureLog.attempt("looking up this member") {
                try engine.state.member(identity.member)
            }
            if member != nil { return }
        } while await engine.heads.wait(above: height, atMostMs: 30_000)
    }

    static func ordering(
        _ identity: NodeIdentity, tip: LedgerTip, state: LedgerState, forwarding: Forwarding,
        clock: @escaping @Sendable () -> UInt64, isHeld: Bool = false
    ) throws -> (service: any OrderingService, followed: FollowedOrdering) {
        // A submission cannot be accepted after the longest validity window.
        let followed = FollowedOrdering(
            startHeight: tip.height + 1, keepMs: try state.parameters().windowMaxMs, clock: clock,
            forward: { await forwarding.submit($0) })
        guard identity.membership == nil, try Consensus.etcd(state.overlay) == nil else {
            return (followed, followed)
        }
        // A held ledger must not make even an empty block to publish a state root.
        let local = LocalOrdering(
            startHeight: tip.height + 1, lastSealedMs: tip.isSealed ? tip.timeMs : 0,
            lastBatchSealed: tip.isSealed || isHeld, clock: clock, check: { _ in .accept })
        return (HandoverOrdering(from: local, to: followed), followed)
    }

    /// Blocks may use three quarters of the disk reserve, so they continue after local writes stop.
    static func hasSpaceForBlocks(
        _ configuration: NodeConfiguration, _ clock: @escaping @Sendable () -> UInt64
    ) -> @Sendable () -> Bool {
        let room = SpaceGuard(
            path: configuration.directory.path, reserveBytes: configuration.reserveBytes / 4,
            clock: clock)
        return { (try? room.check()) != nil }
    }

    static func invitations(
        _ identity: NodeIdentity, _ directory: DataDirectory, _ state: LedgerState,
        _ clock: @escaping @Sendable () -> UInt64
    ) throws -> Invitations {
        try Invitations(
            path: directory.invitations, network: identity.genesis.digest,
            transportKey: { try SigningKey.p256(identity.keys.transport).publicKey().id },
            state: state, clock: clock)
    }

    static func follower(
        _ identity: NodeIdentity, _ directory: DataDirectory, ordering: FollowedOrdering,
        engine: LedgerEngine, reader: LedgerReader, clock: @escaping @Sendable () -> UInt64
    ) throws -> Follower? {
        guard identity.membership != nil else { return nil }
        try FileSystem.makeDirectory(directory.peer, mode: 0o700)
        return Follower(
            engine: engine, reader: reader, ordering: ordering,
            signatures: try SignatureLog(path: directory.peer + "/signatures"),
            evidenceFolder: directory.evidence, clock: clock)
    }

    /// Accepts a submission from another member's node for ordering.
    ///
    /// - Throws: ``PeerRefusal`` where this node does not order, or the submission is not that
    ///   node's; `NodeError` where it cannot be taken at the moment.
    package func take(submission bytes: [UInt8], from peer: PeerDirectory.Node) async throws {
        guard !follows || consortium.isOrdering else {
            throw PeerRefusal(.notOrdering, "this node is a follower, not the ordering node")
        }
        if let held = engine.held { throw held }
        // As for local writes: if submissions used the last disk space, the state could not be
        // written and this node would stop.
        do { try records.committer.space.check() } catch {
            throw OrderingProblem.error(.full(retryAfterMs: 0))
        }
        try timestamps.requireInTime()
        let decoded = try Submission(bytes: bytes)
        let checked = try peer.stampKeys.lazy.compactMap {
            try decoded.checked(network: engine.network, under: $0)
        }.first
        guard decoded.node == peer.id, let submission = checked else {
            throw PeerRefusal(.unknownKey, "the submission is not signed by the peer's node")
        }
        do throws(OrderingError) {
            try await engine.take(submission, bytes, from: peer.member)
        } catch {
            throw OrderingProblem.error(error)
        }
    }

    /// Notes that another member's node follows from a height. A peer that claims to be ahead must
    /// prove it with `take(lost:from:)`.
    package func noteFollower(_ peer: PeerDirectory.Node, from height: UInt64) {
        guard !follows, height <= engine.head.tip.height + 1 else { return }
        guard restored.heard(peer.member) else { return }
        if let lacked = secrets.lacked { engine.hold(because: lacked) } else { engine.letGo() }
    }

    /// Halts if a peer presents a block that this node signed but has lost, because nothing may be
    /// ordered in its place. A claim without the signed header never halts the ledger.
    package func take(lost bytes: [UInt8], from peer: PeerDirectory.Node) throws {
        let wire = try Wire.decode(
            WireSignedHeader.self, from: bytes, what: "signed header",
            limitBytes: CairnNode.signedHeaderBytesMax)
        let (block, head) = (try SignedHeader(wire), engine.head.tip.height)
        let height = block.header.height
        let key = try engine.keys.stamp(ofBlock: height).publicKey()
        guard !follows, !consortium.isOrdering, height > head, block.node == identity.node,
            block.header.network == engine.network, block.header.channel == engine.channel,
            block.holds(key: key)
        else {
            throw PeerRefusal(
                .otherLog, "the header is not that of a block that this node ordered and lost")
        }
        engine.halt(because: RestoredLedger.lost(peer.id, from: height + 1, head: head))
    }

    /// Largest encoded header with its signature.
    package static let signedHeaderBytesMax = 2 * WireLimit.headerBytes

    /// Takes a cosigned note of another member's node.
    package func take(note text: String) throws { try finality.add(try Checkpoint(note: text)) }
}

/// Forwards submissions to the ordering service, once that is known.
final class Forwarding: Sendable {
    typealias Forward = @Sendable ([UInt8]) async -> FollowedOrdering.Forwarded

    /// In a struct: a closure that is read from a generic box is wrapped again each time.
    private struct Way { let forward: Forward? }

    private let way = Mutex(Way(forward: nil))

    func set(_ forward: Forward?) { way.withLock { $0 = Way(forward: forward) } }

    func submit(_ bytes: [UInt8]) async -> FollowedOrdering.Forwarded {
        await way.withLock { $0 }.forward?(bytes) ?? .unreachable
    }
}

extension CairnNode {
    /// The error if this node's keys differ from those on the ledger; `nil` if they match, or while
    /// it is catching up, since an older ledger has older keys.
    package var unknownKeys: NodeError? {
        if let status = followStatus {
            guard status.isConnected, status.height >= status.leaderHeight else { return nil }
        }
        return secrets.lacked ?? secrets.unnamed
    }
}

extension CairnNode {
    /// Why this node does not serve or write records yet; `nil` if it does.
    package var sealedRecords: NodeError? {
        let sealed = restored.sealed {
            guard let status = followStatus else { return nil }
            return status.isConnected && status.height >= status.leaderHeight
                && observers.allSatisfy { $0.isDone(through: status.leaderHeight) }
        }
        // Prefer the more specific error if the ledger has halted over lost blocks.
        return sealed.map { engine.halted ?? $0 } ?? role?.unavailable
    }
}
