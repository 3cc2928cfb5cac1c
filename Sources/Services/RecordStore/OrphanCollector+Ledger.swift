import ChainStore
package import Contracts
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Vault

/// The collector's ledger lookups.
extension OrphanCollector {
    /// Creates a collector that follows the engine's applied blocks. A halted node collects
    /// nothing, since its state may be wrong.
    package convenience init(
        indexer: Indexer, engine: LedgerEngine, ledger: LedgerReader, directory: DataDirectory,
        isRestored: Bool
    ) {
        self.init(
            vault: indexer.vault, isRestored: isRestored,
            appliedMs: {
                guard engine.halted == nil else { return nil }
                // The ledger accepts a write from the outbox after its window has ended.
                return min(engine.head.tip.timeMs, indexer.queue?.earliestEndMs ?? .max)
            },
            accepted: { transaction in
                // A held write is kept as if accepted; discarding it destroys its keys.
                if let held = ledger.state.pending.transaction(transaction) {
                    return Set(Self.versions(of: held).map(\.locator))
                }
                guard try ledger.state.store.transaction(transaction) != nil else { return [] }
                guard let found = try ledger.transaction(transaction) else {
                    throw NodeError(.damaged, "an accepted transaction is missing from the chain")
                }
                return Set(Self.versions(of: found.transaction).map(\.locator))
            }, hold: { CollectionHold.forRound(directory) })
    }

    /// Records the versions that these blocks accepted from a node.
    package func note(_ blocks: [ExecutedBlock], from node: Identifier) {
        note(
            blocks.flatMap(\.outcomes).filter { $0.refusal == nil && $0.node == node }
                .flatMap { Self.versions(of: $0.transaction) })
    }

    /// The versions that a transaction writes.
    private static func versions(of transaction: UnverifiedTransaction) -> [NamedVersion] {
        guard transaction.intent.contract == Contracts.Name.records.rawValue else { return [] }
        let naming = PendingCommit(
            transaction: transaction.id, endMs: transaction.intent.notAfterMs)
        return transaction.attachment.writes.filter { $0.satisfiedBy == nil }
            .map { NamedVersion(locator: $0.locator, naming: naming) }
    }
}
