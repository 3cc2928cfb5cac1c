import CivilTime
import Contracts
import NodeSupport
import Ordering

extension LedgerEngine {
    /// A week: a ledger may be idle that long, and a larger gap suggests a wrong clock.
    private static let aheadMs = Duration.days(7).ms

    /// A time that has certainly passed, in ms since 1970. A clock far ahead of the newest block
    /// may be wrong, and deletions based on it cannot be undone.
    package func certainMs(_ nowMs: UInt64) -> UInt64 {
        min(nowMs, head.tip.timeMs + LedgerEngine.aheadMs)
    }

    /// The newest block's time as a cosigner judges it: 0 if the operator has accepted it.
    package var unconfirmedTimeMs: UInt64 {
        let timeMs = head.tip.timeMs
        return timeMs <= guards.clock?.ledgerUntilMs ?? 0 ? 0 : timeMs
    }

    /// Ten years, the lifetime of a member's certificate authority; no ledger idles longer.
    private static let restMs = Duration.days(3_652).ms

    /// Why this node's clock is unfit for ordering; `nil` if it is fit. Block times never decrease,
    /// so one far in the future would expire every later transaction.
    func clockProblem(_ ordered: OrderedBatch, after tip: LedgerTip) -> NodeError? {
        if !ordered.isDecided, let jump = guards.clock?.problem { return jump }
        guard !ordered.isDecided, ordered.timeMs > tip.timeMs + LedgerEngine.restMs else {
            return nil
        }
        return NodeError(
            .unavailable,
            "the ordering node's clock is ten years ahead of the newest block; nothing was stored",
            hint: "correct the ordering node's clock, then try again")
    }
}
