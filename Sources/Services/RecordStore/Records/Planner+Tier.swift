import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

extension Planner {
    /// Refuses a write authenticated more weakly than the member's policy requires. The caller's
    /// own key always suffices.
    ///
    /// - Throws: `NodeError`: `forbidden`.
    func requireTier() throws {
        guard request.caller.tier.rawValue < leastTier else { return }
        guard leastTier == Tier.bound.rawValue else {
            throw NodeError(
                .forbidden, "this member requires writes to be signed with the author's own key",
                hint: "sign the request with a wallet key (RFC 9421), or send a Cairn-Stamp for "
                    + "the write"
            )
        }
        throw NodeError(
            .forbidden, "this member accepts writes with a token only if it is bound to a key",
            hint: "bind it with DPoP (RFC 9449), or sign the request with a wallet key (RFC 9421)")
    }
}
