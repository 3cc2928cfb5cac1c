import Contracts
import Crypto
import FoundationEssentials
import Identity
import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Ordering
import RecordStore
import Replication
import Synchronization

/// Which of a node's parts depend on whether it orders or follows.
extension CairnNode {
    /// Whether another node orders, and this one follows it.
    package var follows: Bool { identity.membership != nil }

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
    ) throws -> any OrderingService {
        guard identity.membership != nil else {
            // While it is held, not even an empty block is made, to seal.
            return LocalOrdering(
                startHeight: tip.height + 1, lastSealedMs: tip.isSealed ? tip.timeMs : 0,
                lastBatchSealed: tip.isSealed || isHeld, clock: clock, check: { _ in .accept })
        }
        // After its longest window, nothing that was handed in can be accepted any more.
        let keepMs = try state.parameters().windowMaxMs
        return FollowedOrdering(
            startHeight: tip.height + 1, keepMs: keepMs, clock: clock,
            forward: { await forwarding.submit($0) })
    }

    static func invitations(
        _ identity: NodeIdentity, _ directory: DataDirectory, _ state: LedgerState,
        _ clock: @escaping @Sendable () -> UInt64
    ) throws -> Invitations? {
        guard identity.membership == nil else { return nil }
        return try Invitations(
            path: directory.invitations, network: identity.genesis.digest,
            transportKey: { try SigningKey.p256(identity.keys.transport).publicKey().id },
            state: state, clock: clock)
    }

    static func follower(
        _ identity: NodeIdentity, _ directory: DataDirectory, ordering: any OrderingService,
        engine: LedgerEngine, reader: LedgerReader, clock: @escaping @Sendable () -> UInt64
    ) throws -> Follower? {
        guard identity.membership != nil, let ordering = ordering as? FollowedOrdering else {
            return nil
        }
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
        guard !follows, height > head, block.node == identity.node,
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

/// The way to the node that orders, once it is known.
final class Forwarding: Sendable {
    private let transport = Mutex<PeerTransport?>(nil)

    func set(_ transport: PeerTransport?) { self.transport.withLock { $0 = transport } }

    func submit(_ bytes: [UInt8]) async -> FollowedOrdering.Forwarded {
        guard let transport = transport.withLock({ $0 }) else { return .unreachable }
        return await transport.submit(bytes)
    }
}

extension CairnNode {
    /// Why others do not know this node by the keys that it has; `nil` where they do, and while it
    /// has yet to catch up: an older ledger names older keys.
    package var unknownKeys: NodeError? {
        if let status = follower?.status {
            guard status.isConnected, status.height >= status.leaderHeight else { return nil }
        }
        return secrets.lacked ?? secrets.unnamed
    }
}

extension CairnNode {
    /// Why records are neither read nor written here yet; `nil` where they are.
    package var sealedRecords: NodeError? {
        let sealed = restored.sealed {
            guard let status = follower?.status else { return nil }
            return status.isConnected && status.height >= status.leaderHeight
                && observers.allSatisfy { $0.isDone(through: status.leaderHeight) }
        }
        // Where it is known by now that blocks are lost, that says more.
        return sealed.map { engine.halted ?? $0 }
    }
}
