import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

extension Planner {
    /// Refuses to write by a weaker proof of who asks than their member wants for it. By their own
    /// key everybody may.
    ///
    /// - Throws: `NodeError`: `forbidden`.
    func requireTier() throws {
        guard !isStamped else { return }
        let least = try state.accessPolicy(of: request.caller.member).writeTier
        guard request.caller.tier.rawValue < least else { return }
        guard least == Tier.bound.rawValue else {
            throw NodeError(
                .forbidden, "at this member records are written by the author's own key alone",
                hint: "sign the request with a wallet key (RFC 9421), or stamp what it writes")
        }
        throw NodeError(
            .forbidden, "at this member a token writes records only where it is bound to a key",
            hint: "bind it by DPoP (RFC 9449), or sign the request with a wallet key (RFC 9421)")
    }
}
