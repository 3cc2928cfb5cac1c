import Contracts
import NodeSupport
import Ordering

extension LedgerEngine {
    /// A week: a ledger rests as long, and hardly a clock is wrong by less than that unseen.
    private static let aheadMs: UInt64 = 7 * 86_400_000

    /// By when something is over for certain, in ms since 1970. A clock that is far ahead of the
    /// newest block may be wrong, and what is destroyed by it does not come back.
    package func certainMs(_ nowMs: UInt64) -> UInt64 {
        min(nowMs, head.tip.timeMs + LedgerEngine.aheadMs)
    }

    /// As long as a member's authority lasts: no ledger rests for longer.
    private static let restMs: UInt64 = 3_652 * 86_400_000

    /// Why this node orders nothing by its clock; `nil` where it does. No block is older than the
    /// one before: after one from the far future every transaction would come too late.
    func clockProblem(_ ordered: OrderedBatch, after tip: LedgerTip) -> NodeError? {
        guard !ordered.isDecided, ordered.timeMs > tip.timeMs + LedgerEngine.restMs else {
            return nil
        }
        return NodeError(
            .unavailable,
            "the ordering node's clock is ten years ahead of the newest block; nothing was stored",
            hint: "correct the ordering node's clock, then try again")
    }
}
