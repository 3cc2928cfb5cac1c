package import AccessPolicy
package import FeatureKit
package import LedgerCore
import LedgerRuntime

/// Acts that wait on the ledger for somebody's stamp: a member's vote, a new key for a friend.
extension AccessControl {
    /// A proposal that still takes this person's approval.
    package func notice(proposal id: Digest, to person: Identifier) throws -> Notice? {
        guard let proposal = try state.proposal(id),
            try state.awaits(person, proposal, atMs: clock())
        else { return nil }
        return Notice(kind: .proposalAwaits, atMs: proposal.sinceMs, about: "\(id)")
    }

    /// All proposals that do.
    package func proposalNotices(to person: Identifier) throws -> [Notice] {
        try state.proposals().compactMap { try notice(proposal: $0.0, to: person) }
    }
}
