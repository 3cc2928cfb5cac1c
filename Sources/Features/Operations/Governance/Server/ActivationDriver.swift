import CairnKit

/// Adds blocks to an idle ledger while an activation is pending. Blocks are made only for
/// transactions, so its height would otherwise never come.
struct ActivationDriver: BackgroundWorker, BlockObserver {
    let engine: LedgerEngine
    /// Milliseconds since 1970.
    let clock: @Sendable () -> UInt64
    let retries: RetryQueue<String>
    private let isPending = Watched(false)

    /// So `--after N` leaves about N seconds to cancel on an idle ledger.
    private static let interval = Duration.seconds(1)
    /// Members who chose a more distant height wanted time, perhaps to upgrade their nodes.
    private static let blocksAheadMax: UInt64 = 1_000

    func restore() throws {
        let hasPending = try engine.state.contracts().hasPending
        isPending.change { $0 = hasPending }
    }

    func note(_ blocks: [ExecutedBlock]) throws {
        let key = StateKey.contracts.bytes
        if blocks.contains(where: { $0.writes.contains { $0.key == key } }) { try restore() }
    }

    func run(_ environment: WorkerEnvironment) async {
        while !Task.isCancelled {
            await isPending.wait { $0 == false }
            let height = engine.head.tip.height
            try? await Task.sleep(for: ActivationDriver.interval)
            guard !Task.isCancelled, engine.head.tip.height == height else { continue }
            await retries.attempt("state") {
                guard try awaitsActivation() else { return }
                // Every release refuses the empty command, in a block that changes nothing else.
                _ = try? await engine.act(.members, [], nowMs: clock())
            }
        }
    }

    /// A node does not hasten an activation at which it would halt.
    private func awaitsActivation() throws -> Bool {
        let table = try engine.state.contracts()
        guard table.hasPending,
            table.pending.height <= engine.head.tip.height + ActivationDriver.blocksAheadMax
        else { return false }
        return try ContractVersions.lacked(at: table.pending.height, engine.state.overlay) == nil
    }
}
