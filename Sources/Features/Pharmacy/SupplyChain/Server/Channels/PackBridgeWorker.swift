import CairnKit
import SupplyChainContract

/// Finishes moves and exits, passes recalls on, and challenges an exit from a channel that runs.
struct PackBridgeWorker: ChannelWorker {
    private let service: SupplyChain
    private let retries: RetryQueue<String>

    /// Time for the request that made a transfer to deliver it itself.
    private static let headStart = Duration.seconds(2)
    /// How often a pending exit is compared with the clock.
    private static let tick = Duration.milliseconds(500)

    init(_ service: SupplyChain) {
        self.service = service
        retries = RetryQueue("pack-channels", service.services)
    }

    /// The jobs run side by side, so that an exit never waits for the channel that has stopped.
    func run(on channel: ChannelLedger) async {
        let bridge = service.bridge(to: channel)
        async let inbound: Void = deliver(bridge, from: bridge.main, to: channel)
        async let outbound: Void = deliver(bridge, from: channel, to: bridge.main)
        async let challenges: Void = challenge(bridge)
        await leave(bridge)
        _ = await (inbound, outbound, challenges)
    }

    private func deliver(_ bridge: PackBridge, from source: ChannelLedger, to target: ChannelLedger)
        async
    {
        func isDue() throws -> Bool {
            try bridge.link(on: source).sent > bridge.link(on: target).received
                && !bridge.isFrozen && (target.isMain || !bridge.isClosed)
        }
        await repeating("\(source.name) to \(target.name)", bridge, on: source, when: isDue) {
            try await Task.sleep(for: Self.headStart)
            if try isDue() { try await bridge.deliver(to: target) }
        }
    }

    private func challenge(_ bridge: PackBridge) async {
        func isDue() throws -> Bool {
            guard let exit = try bridge.main.overlay.pendingExit(from: bridge.name) else {
                return false
            }
            return try Identifier(exit.claimant) != bridge.member && !bridge.isClosed
        }
        await repeating("challenge", bridge, on: bridge.main, when: isDue, bridge.showLiveness)
    }

    /// Completes a pending exit claim, and makes one for a closed channel.
    private func leave(_ bridge: PackBridge) async {
        let main = bridge.main
        func isDue() throws -> Bool {
            try bridge.link(on: main).received > 0
                && (bridge.isClosed || main.overlay.pendingExit(from: bridge.name) != nil)
        }
        await repeating("exit", bridge, on: main, when: isDue) {
            guard let exit = try main.overlay.pendingExit(from: bridge.name) else {
                if try bridge.isClosed { try await bridge.claimExit() }
                return
            }
            guard bridge.clock() >= exit.deadlineMs else {
                return try await Task.sleep(for: Self.tick)
            }
            try await bridge.submit(.freeze(true), to: main)
        }
        if !Task.isCancelled { await retries.retry(bridge.name, bridge.finishExit) }
    }

    /// Does a job whenever a block of `ledger` makes it due, until the channel is frozen.
    private func repeating(
        _ name: String, _ bridge: PackBridge, on ledger: ChannelLedger,
        when isDue: () throws -> Bool, _ work: () async throws -> Void
    ) async {
        let job = "\(bridge.name) \(name)"
        var isOver = false
        while !isOver, !Task.isCancelled {
            await retries.retry(job) {
                if try !isDue() { retries.clear(job) }
                try await ledger.engine.heads.until { try bridge.isFrozen || isDue() }
                isOver = try bridge.isFrozen
                if !isOver { try await work() }
            }
        }
    }
}
