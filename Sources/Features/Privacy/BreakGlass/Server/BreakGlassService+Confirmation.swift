import Identity
package import LedgerCore
import LedgerRuntime
import RecordStore
import Synchronization

extension BreakGlassService {
    /// By what whoever broke the glass showed that it was them.
    package enum Confirmation: String, Sendable {
        /// A stamp, or a signed request.
        case ownKey = "own-key"
        /// They signed in anew where they have their account.
        case account
    }

    /// The same of an event on the ledger, as its node said it there; `nil` where this node does
    /// not hold that block.
    package func confirmation(of id: Digest) throws -> Confirmation? {
        if let known = confirmations.withLock({ $0[id] }) { return known }
        guard let found = try records.reader.accepted(id),
            let said = found.transaction.attachment.onBehalf
        else { return nil }
        let isByKey = said.tier == UInt32(Tier.ownKey.rawValue)
        let confirmation = isByKey ? Confirmation.ownKey : .account
        confirmations.withLock { $0[id] = confirmation }
        return confirmation
    }
}
