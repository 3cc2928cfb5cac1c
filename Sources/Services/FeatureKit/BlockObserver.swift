package import AccessPolicy
package import Contracts
import LedgerCore
import RecordStore

/// A service that keeps state of its own in step with the ledger.
package protocol BlockObserver: Sendable {
    /// When it is called among the others.
    var stage: BlockStage { get }

    /// Reads what it needs of the ledger's state, once all features are open.
    func restore() throws
    /// Takes note of blocks that are durable, applied and indexed. An error stops the node.
    func note(_ blocks: [ExecutedBlock]) throws
    /// Whether it has carried out all that blocks up to a height demand. A restored node serves no
    /// record before every observer has.
    func isDone(through height: UInt64) -> Bool
}

extension BlockObserver {
    package var stage: BlockStage { .features }
    package func restore() throws {}
    package func isDone(through height: UInt64) -> Bool { true }
}

/// The order in which observers see a block. Each stage may rely on the ones before it; within a
/// stage the order is that of registration.
package enum BlockStage: Sendable, CaseIterable {
    case notices, shares, consents, copies, emergencies
    /// For every observer that nothing else depends on.
    case features
    /// Wakes workers, once everything that they read is up to date.
    case workers
    case orphans
    /// Last, because it may destroy what the others read.
    case erasure
}

extension ShareTable: BlockObserver {
    package var stage: BlockStage { .shares }
}

/// Tells the orphan collector which sealed versions the ledger has accepted or refused.
struct OrphanObserver: BlockObserver {
    let collector: OrphanCollector
    let node: Identifier
    let stage = BlockStage.orphans

    func note(_ blocks: [ExecutedBlock]) { collector.note(blocks, from: node) }
}

extension ExecutedBlock {
    /// Whether it accepted a transaction of one of these contracts.
    package func accepts(anyOf contracts: [Contracts.Name]) -> Bool {
        outcomes.contains {
            $0.refusal == nil
                && contracts.contains(Contracts.Name(rawValue: $0.transaction.intent.contract))
        }
    }
}
