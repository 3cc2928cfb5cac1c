import AccessPolicy
import FeatureKit
import LedgerCore
import LedgerRuntime

/// Acts that wait on the ledger for somebody's stamp: a member's vote, a new key for a friend.
extension AccessControl {
    /// A proposal that still takes this person's approval.
    func notice(proposal id: Digest, to person: Identifier) throws -> Notice? {
        guard let proposal = try state.proposal(id),
            try state.awaits(person, proposal, atMs: clock())
        else { return nil }
        return Notice(kind: .proposalAwaits, atMs: proposal.sinceMs, about: "\(id)")
    }

    func proposalNotices(to person: Identifier) throws -> [Notice] {
        try state.proposals().compactMap { try notice(proposal: $0.0, to: person) }
    }
}
