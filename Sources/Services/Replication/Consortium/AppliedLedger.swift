import Contracts
import EtcdOrdering
import LedgerCore
import LedgerRuntime
import NodeSupport

/// This node's ledger, as ordering on etcd sees it.
struct AppliedLedger: OrderedLedger {
    let source: PeerCatchUp
    let finality: Finality

    private var engine: LedgerEngine { source.engine }

    var node: Identifier { engine.node }
    var height: UInt64 { engine.heads.height }
    var isSealed: Bool { engine.head.tip.isSealed }

    func header() throws -> Header { try Header(bytes: engine.head.headerBytes) }

    func finalHeight() throws -> UInt64 {
        try finality.final().flatMap { try source.reader.height(sealedBySize: $0.size) } ?? 0
    }

    func nodes() throws -> [Identifier] {
        try PeerDirectory(state: engine.state).nodes().map(\.id).filter(source.peers.isInService)
    }

    func waitUntilApplied(_ height: UInt64) async throws {
        try await source.waitUntilApplied(height)
    }

    func catchUp() async throws -> Bool {
        let heard = try await source.run().union(source.forks.recentlyAgreed)
        let rule = try finality.rule()
        let own = engine.keys.identity.member
        return rule.validators.count { $0 == own || heard.contains($0) } >= rule.blocking
    }

    func isConfirmed(timeMs: UInt64, withinMs: UInt64) -> Bool {
        FailureLog.attempt("listing the validators") {
            let others = try finality.othersLastSigned().map(CosignedTime.milliseconds).count {
                max($0, timeMs) - min($0, timeMs) <= withinMs
            }
            let validators = try finality.rule().validators
            let own = validators.contains(engine.keys.identity.member) ? 1 : 0
            return others > 0 && validators.count < 2 * (others + own)
        } ?? false
    }
}
