package import Contracts
package import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Ordering

/// For commands of other contracts, which cannot wait in the outbox.
extension Outbox {
    /// Long enough for the few writes of a short outage.
    private static let sendingMax = Duration.seconds(2)

    /// Whether the node may take anything while offline, for however long that lasts.
    package var mayDefer: Bool {
        state.withLock { $0.isEnabled && !$0.hasReplicas && $0.obstacle == nil }
    }

    /// Whether a revocation can take effect here without the ledger. Other members' people sign in
    /// elsewhere, and an escrow release is between members.
    package func mayDefer(_ revocation: Revocation) throws -> Bool {
        if case .attribute(let text) = revocation.target, text.hasPrefix(EscrowRelease.prefix) {
            return false
        }
        let person = try records.state.person(revocation.person)
        return mayDefer && person.flatMap { Identifier($0.member) } == member
    }

    /// Throws unless a block would accept a command now.
    ///
    /// - Returns: that block's time.
    @discardableResult
    package func requireAcceptable(_ verified: VerifiedTransaction, _ overlay: inout StateOverlay)
        throws -> UInt64
    {
        try engine.checkPasskeys(of: verified.transaction)
        let nowMs = nowMs
        if let reason = try refusal(of: verified, atMs: nowMs, &overlay) {
            throw LedgerProblem.error(reason.rawValue)
        }
        return nowMs
    }

    /// For a command that names records: throws `NodeError.unavailable` while the node is offline
    /// or writes still wait.
    package func requireSent() async throws {
        try requireOnline()
        guard status.waiting > 0 else { return }
        await state.wait(atMost: Self.sendingMax) { $0.queue.waitingCount > 0 }
        guard status.waiting > 0 else { return }
        throw NodeError(
            .unavailable, "this needs the network: the site is still sending its offline writes",
            hint: "nothing was stored; try again once no writes wait")
    }
}
