import BridgesContract
import CairnKit
import Channels
import ChannelsContract

/// Decides when to exchange proofs with bridged networks, in one task per network. All pending work
/// is recorded on the ledger, so any member's relay can take over at any point.
final class BridgeRelay: PrimaryWorker, BlockObserver, HealthSource {
    private enum Job: Hashable {
        case scan
        case relay(Digest)
    }

    /// The ledger entries of a bridge. A change to them wakes the bridge's task.
    private struct Entries: Equatable {
        let bridge: WireBridgeState
        let end: [UInt8]?
        let hasLeft: Bool
    }

    private struct Lane {
        var entries: Entries?
        /// The last final checkpoint that was shorter than the accepted one.
        var rival: WireFinalHeader?
        var problem: String?
    }

    /// The last complete exchange over a bridge.
    private struct Contact {
        let lane: Lane
        let time = ContinuousClock.now
    }

    let ledger: BridgeLedger
    let transport: BridgeTransport
    private let queue: RetryQueue<Job>
    private let lanes = Watched([Digest: Lane]())

    /// How often an idle bridge is checked for a fork.
    private static let heartbeat = Duration.minutes(10)
    /// Lets one scan cover many blocks.
    private static let scanDelay = Duration.milliseconds(100)

    init(_ ledger: BridgeLedger, _ transport: BridgeTransport, _ services: FeatureServices) {
        self.ledger = ledger
        self.transport = transport
        queue = RetryQueue("bridges", services)
    }

    var healthWarnings: [String] {
        let all = lanes.withLock { $0.values.compactMap(\.entries) }
            .map { BridgeSummary.Status($0.bridge) }
        return [BridgeSummary.Status.frozen, .outdated].filter { all.contains($0) }
            .map { "a bridge is \($0.rawValue); see `cairn bridge list`" }
    }

    /// Why this node's last exchange with a network failed.
    func problem(with network: Digest) -> String? { lanes.withLock { $0[network]?.problem } }

    /// Has the next exchange find out whether a checkpoint is only old, or of a fork.
    func examine(_ rival: WireFinalHeader, of network: Digest) {
        lanes.change { $0[network, default: Lane()].rival = rival }
    }

    func note(_ blocks: [ExecutedBlock]) {
        let isInUse = lanes.withLock { !$0.isEmpty }
        if isInUse || blocks.contains(where: { $0.accepts(anyOf: [.bridges, .approvals]) }) {
            queue.add(.scan, after: Self.scanDelay)
        }
    }

    func run(_ environment: WorkerEnvironment) async {
        transport.environment.withLock { $0 = environment }
        defer { transport.environment.withLock { $0 = nil } }
        await withDiscardingTaskGroup { group in
            group.addTask {
                await self.queue.run(startingWith: [.scan]) { _ in try await self.scan() }
            }
            var started = Set<Digest>()
            while !Task.isCancelled {
                for network in lanes.withLock({ Array($0.keys) })
                where started.insert(network).inserted {
                    group.addTask { await self.keep(network) }
                }
                await lanes.wait { [count = started.count] in $0.count == count }
            }
        }
    }

    /// Does the local work, which no other network can delay.
    private func scan() async throws {
        let bridges = try ledger.state.bridges()
        guard !bridges.isEmpty else { return }
        let hasLeft = try ledger.hasLeft
        for bridge in bridges {
            let end = try ledger.state.value(.bridgeEnd(for: bridge.id))
            let entries = Entries(bridge: bridge, end: end, hasLeft: hasLeft)
            lanes.change { $0[bridge.id, default: Lane()].entries = entries }
        }
        guard !hasLeft else { return }
        try await ledger.announceRotation()
        try await Task.sleep(for: ledger.main.turn())
        for bridge in bridges {
            try await ledger.submit(.publish(bridge.network))
            try await ledger.submit(.abandon(bridge.network))
        }
        queue.add(.scan, after: Self.heartbeat)
    }

    private func keep(_ network: Digest) async {
        var last: Contact?
        while !Task.isCancelled, let lane = lanes.withLock({ $0[network] }) {
            var problem: String?
            let pause = await queue.attempt(.relay(network)) {
                do {
                    if try await relay(lane, since: last) { last = Contact(lane: lane) }
                } catch {
                    problem = (error as? NodeError)?.message ?? error.loggedReason
                    throw error
                }
            }
            lanes.withLock { $0[network]?.problem = problem }
            await lanes.wait(atMost: pause ?? Self.heartbeat) {
                $0[network]?.entries == lane.entries
                    && (pause != nil || $0[network]?.rival == lane.rival)
            }
        }
    }

    /// - Returns: whether the other network was contacted.
    private func relay(_ lane: Lane, since last: Contact?) async throws -> Bool {
        guard let entries = lane.entries else { return false }
        let isDue = last.map { $0.time + Self.heartbeat <= .now } ?? true
        if entries.hasLeft {
            guard isDue || last?.lane.entries?.hasLeft != true else { return false }
            try await resign(from: entries.bridge)
            return true
        }
        try await Task.sleep(for: ledger.main.turn() * 2)
        let bridge = try ledger.bridge(entries.bridge.id)
        // Another relay is at work, and the next scan wakes this one again.
        if let oldest = entries.bridge.pending.first, oldest != bridge.pending.first {
            return false
        }
        let isInStep = try ledger.state.isInStep(bridge)
        let isNeeded = !bridge.pending.isEmpty || bridge.isActive && !isInStep
        let hasNews = !isInStep && last?.lane.entries?.end != entries.end
        let rival = lane.rival == last?.lane.rival ? nil : lane.rival
        guard isNeeded || isDue || hasNews || rival != nil else { return false }
        do {
            try await transport.withURL(of: bridge) { try await exchange(bridge.id, rival, $0) }
        } catch  where !bridge.isActive && !isNeeded {
            // That network may be gone for good, which is no fault of this node.
            FailureLog.note("reaching the other end of a closed bridge", error)
        }
        if isNeeded, try ledger.bridge(bridge.id) == bridge {
            throw NodeError(.unavailable, "bridge \(bridge.name): a message's contract is paused")
        }
        return true
    }
}
