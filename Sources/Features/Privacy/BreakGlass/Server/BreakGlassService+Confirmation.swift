package import CairnKit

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
        let said: Attachment.OnBehalf?
        do {
            said = try records.reader.accepted(id)?.transaction.attachment.onBehalf
        } catch let error as NodeError where error.code == .gone {
            // It precedes the snapshot from which this node started.
            return nil
        }
        guard let said else { return nil }
        let isByKey = said.tier == UInt32(Tier.ownKey.rawValue)
        let confirmation = isByKey ? Confirmation.ownKey : .account
        confirmations.withLock { $0[id] = confirmation }
        return confirmation
    }
}
