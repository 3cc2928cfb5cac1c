import BridgesContract
import Channels
import CivilTime
import Contracts
import FeatureKit
import LedgerCore
import NodeSupport
import Synchronization

/// Carries this network's messages and membership to bridged networks, and their receipts back.
/// What is left to do stands on the ledger, so any member's relay can take over at any point.
final class BridgeRelay: PrimaryWorker, BlockObserver, HealthSource {
    private enum Job: Hashable {
        case scan
        case relay(Digest)
    }

    /// The last complete exchange over a bridge.
    private struct Contact {
        let end: [UInt8]?
        let time = ContinuousClock.now
    }

    private let ledger: BridgeLedger
    private let transport: BridgeTransport
    private let queue: RetryQueue<Job>
    private let bridges = Mutex<[WireBridgeState]>([])
    private let contacts = Mutex<[Digest: Contact]>([:])

    /// How often an idle bridge is checked for a fork or a missed change of members.
    private static let heartbeat = Duration.minutes(10)
    /// Lets one scan cover many blocks.
    private static let scanDelay = Duration.milliseconds(100)
    /// The first learns the accepted size; each further one has lost a race with another relay.
    private static let attemptsMax = 6

    init(_ ledger: BridgeLedger, _ transport: BridgeTransport, _ services: FeatureServices) {
        (self.ledger, self.transport) = (ledger, transport)
        queue = RetryQueue("bridges", services)
    }

    var healthWarnings: [String] {
        bridges.withLock { $0.contains { $0.isFrozen && !$0.isRemoved } }
            ? ["a bridge is frozen; see `cairn bridge list`"] : []
    }

    func note(_ blocks: [ExecutedBlock]) {
        let isInUse = bridges.withLock { !$0.isEmpty }
        if isInUse || blocks.contains(where: { $0.accepts(anyOf: [.bridges, .approvals]) }) {
            queue.add(.scan, after: Self.scanDelay)
        }
    }

    func run(_ environment: WorkerEnvironment) async {
        transport.environment.withLock { $0 = environment }
        defer { transport.environment.withLock { $0 = nil } }
        await queue.run(startingWith: [.scan]) { job in
            switch job {
            case .scan:
                let all = try ledger.state.bridges()
                bridges.withLock { $0 = all }
                for bridge in all { queue.add(.relay(bridge.id), after: try ledger.main.turn()) }
            case .relay(let network):
                try await relay(to: network)
                queue.add(job, after: Self.heartbeat)
            }
        }
    }

    private func relay(to network: Digest) async throws {
        try await ledger.submit(.publish(network.bytes.field))
        try await ledger.submit(.abandon(network.bytes.field))
        let bridge = try ledger.bridge(network)
        let contact = Contact(end: try ledger.state.value(.bridgeEnd(for: network)))
        var pending = bridge.pendingIDs[...]
        let isNeeded = !pending.isEmpty || bridge.isActive && !bridge.isConfirmed
        if !isNeeded, let last = contacts.withLock({ $0[network] }), last.end == contact.end,
            contact.time < last.time + Self.heartbeat
        {
            return
        }
        do {
            repeat {
                let batch = Array(pending.prefix(WireBridgeProof.batchMax))
                pending.removeFirst(batch.count)
                try await transport.withURL(of: bridge) { try await exchange(batch, network, $0) }
            } while !pending.isEmpty
        } catch  where !bridge.isActive && !isNeeded {
            // That network may be gone for good, which is no fault of this node.
            FailureLog.note("reaching the other end of a closed bridge", error)
        }
        contacts.withLock { $0[network] = contact }
        guard try Set(ledger.bridge(network).pending).isDisjoint(with: bridge.pending) else {
            throw NodeError(
                .unavailable,
                "bridge \(bridge.name): a receipt is withheld, or its contract is paused")
        }
    }

    private func exchange(_ ids: [Digest], _ network: Digest, _ url: String) async throws {
        var size: UInt64 = 0
        for _ in 0..<Self.attemptsMax {
            let proof = try await ledger.proof(
                of: ids.map(StateKey.bridgeMessage), for: network, since: size)
            let bridge = try ledger.bridge(network)
            let reply = try await transport.post(
                ProofExchange(proof: Base64.encode(proof), acceptedSize: bridge.size), to: url,
                BridgeRoutes.relay)
            size = reply.acceptedSize
            guard let receipts = reply.proof.flatMap(Base64.decode) else { continue }
            if bridge.isFrozen { return }
            if try await ledger.submit(.relay(receipts.field)) { return }
        }
        throw NodeError(.unavailable, "a node's log is behind the checkpoint that was accepted")
    }
}
