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

/// Which of a node's parts depend on whether it orders or follows.
extension CairnNode {
    /// Whether this node joined, and so never orders by itself.
    package var follows: Bool { identity.membership != nil }

    /// What follows the node that orders; `nil` where this one or etcd does.
    package var follower: Follower? {
        leaderFollower.flatMap { consortium.isOrdering ? nil : $0 }
    }

    /// Where this node stands against whoever orders, another node or etcd; `nil` where it orders
    /// itself.
    package var followStatus: FollowStatus? {
        consortium.status.map { FollowStatus($0, height: engine.heads.height) } ?? follower?.status
    }

    /// Following the ordering node and cosigning its checkpoints, where there is one to follow.
    func following(_ transport: PeerTransport?) -> (@Sendable () async -> Void)? {
        guard let follower, let transport else { return nil }
        let cosigner = CheckpointCosigner(
            follower: follower, engine: engine, reader: reader, finality: finality,
            signer: checkpoints)
        return {
            try? await race({ await follower.run(transport) }, { await cosigner.run(transport) })
        }
    }

    /// Waits until the ledger, as it is here, knows this node's member: before that, nobody can
    /// sign in. Gives up once nothing more comes.
    package func waitForAdmission() async {
        var height: UInt64
        repeat {
            height = engine.head.tip.height
            if (try? engine.state.member(identity.member)) != nil { return }
        } while await engine.heads.wait(above: height, atMostMs: 30_000)
    }

    static func ordering(
        _ identity: NodeIdentity, tip: LedgerTip, state: LedgerState, forwarding: Forwarding,
        clock: @escaping @Sendable () -> UInt64, isHeld: Bool = false
    ) throws -> (service: any OrderingService, followed: FollowedOrdering) {
        // After its longest window, nothing that was handed in can be accepted any more.
        let followed = FollowedOrdering(
            startHeight: tip.height + 1, keepMs: try state.parameters().windowMaxMs, clock: clock,
            forward: { await forwarding.submit($0) })
        guard identity.membership == nil, try Consensus.etcd(state.overlay) == nil else {
            return (followed, followed)
        }
        // While it is held, not even an empty block is made, to seal.
        let local = LocalOrdering(
            startHeight: tip.height + 1, lastSealedMs: tip.isSealed ? tip.timeMs : 0,
            lastBatchSealed: tip.isSealed || isHeld, clock: clock, check: { _ in .accept })
        return (HandoverOrdering(from: local, to: followed), followed)
    }

    /// Blocks may use part of what own writes keep back: they go on after those have ended.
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
            evidence: EvidenceFolder(path: directory.evidence), clock: clock)
    }

    /// Takes a submission of another member's node in for ordering.
    ///
    /// - Throws: ``PeerRefusal`` where this node does not order, or the submission is not that
    ///   node's; `NodeError` where it cannot be taken at the moment.
    package func take(submission bytes: [UInt8], from peer: PeerDirectory.Node) async throws {
        guard !follows else {
            throw PeerRefusal(.notOrdering, "this node is a follower, not the ordering node")
        }
        if let held = engine.held { throw held }
        // As with own writes: where others' took the last space, the state could not be written,
        // and this node would stop.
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

    /// Takes note that another member's node follows from a height on. That it is ahead of this one
    /// it has to show: `take(lost:from:)`.
    package func noteFollower(_ peer: PeerDirectory.Node, from height: UInt64) {
        guard !follows, height <= engine.head.tip.height + 1 else { return }
        guard restored.heard(peer.member) else { return }
        if let lacked = secrets.lacked { engine.hold(because: lacked) } else { engine.letGo() }
    }

    /// Stops where another member's node shows a block that this one signed and has lost: nothing
    /// may be ordered in its place. Nobody's mere word stops the ledger.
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

    /// A header, with who signed it.
    package static let signedHeaderBytesMax = 2 * WireLimit.headerBytes

    /// Takes a cosigned note of another member's node.
    package func take(note text: String) throws { try finality.add(try Checkpoint(note: text)) }
}

/// The way to whoever orders, once it is known.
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
    /// Why others do not know this node by the keys that it has; `nil` where they do, and while it
    /// has yet to catch up: an older ledger names older keys.
    package var unknownKeys: NodeError? {
        if let status = followStatus {
            guard status.isConnected, status.height >= status.leaderHeight else { return nil }
        }
        return secrets.lacked ?? secrets.unnamed
    }
}

extension CairnNode {
    /// Why records are neither read nor written here yet; `nil` where they are.
    package var sealedRecords: NodeError? {
        let sealed = restored.sealed {
            guard let status = followStatus else { return nil }
            return status.isConnected && status.height >= status.leaderHeight
                && observers.allSatisfy { $0.isDone(through: status.leaderHeight) }
        }
        // Where it is known by now that blocks are lost, that says more.
        return sealed.map { engine.halted ?? $0 } ?? role?.unavailable
    }
}
