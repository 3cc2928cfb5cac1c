import Contracts
import Identity
import LedgerCore
import NodeSupport
import Synchronization

extension AccessControl {
    /// Of receipts, as which an act about keys or members counts: 64 at once, then one in four
    /// minutes. One that is larger than 1 KiB counts as more.
    private static let actReceipts = 256

    /// Refuses whoever says more of keys and members than people do by hand: every proof that is
    /// made in the network from then on carries it. Administrators enrol many at once.
    ///
    /// - Parameter stamps: what the intent comes with; proofs carry them, too.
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
