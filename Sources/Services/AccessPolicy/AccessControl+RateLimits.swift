import Contracts
import Identity
import LedgerCore
import NodeSupport
import Synchronization

extension AccessControl {
    /// Rate limit cost of a key or membership change, in audit events: a burst of 64, then one in
    /// four minutes. Changes over 1 KiB cost more.
    private static let actReceipts = 256

    /// Rate-limits key and membership changes, since every later proof in the network carries them.
    /// Administrators are exempt, as they enrol many people at once.
    ///
    /// - Parameter stamps: the intent's signatures, which proofs also carry.
    /// - Throws: `NodeError.busy`.
    func requireRoom(for intent: Intent, _ stamps: [EStamp], by caller: Caller) throws {
        guard Contracts.Name(rawValue: intent.contract).isMembership,
            !caller.holds(.administrator)
        else { return }
        let bytes = stamps.reduce(intent.command.count) { $0 + Wire.encode($1.wire).count }
        let count = max(AccessControl.actReceipts, bytes / 4)
        guard !governing.withLock({ $0.takes(count, of: caller.person) }) else { return }
        throw NodeError(
            .busy, "you have exceeded this node's rate limit for key and membership changes",
            hint: "try again in a few minutes; administrators are exempt from this limit")
    }
}
