package import LedgerCore

/// A contract with commands that take the majority of the members, and so can be proposed.
///
/// Offline verifiers replay all proposals without such a contract's state. They count the votes and
/// skip the command, which therefore must not change members, people or keys.
package protocol GovernedContract: LedgerContract {
    /// Whether a command is well formed and takes the majority.
    static func isGoverned(_ command: [UInt8]) -> Bool

    /// Carries out such a command, which the majority has signed.
    static func govern(
        _ intent: Intent, _ authority: Authority, _ context: BlockContext, state: inout StateOverlay
    ) throws
}

extension GovernedContract {
    /// Carries out a command that was not proposed, but has all signatures on its transaction.
    package static func governAtOnce(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        guard try state.value(.proposal(transaction.id)) == nil else { throw Refusal(.duplicate) }
        try authority.require(VoterSet.majority(state), at: authority.member)
        try govern(transaction.intent, authority, context, state: &state)
    }
}

extension StateOverlay {
    /// The intent's contract, if that takes the majority for its command.
    func governed(_ intent: Intent) -> (any GovernedContract.Type)? {
        let contract = contracts[.init(rawValue: intent.contract)] as? any GovernedContract.Type
        return memo.isMembershipOnly || contract?.isGoverned(intent.command) == true
            ? contract : nil
    }

    /// This overlay, for a replay of the membership transactions alone.
    package func replayingMembership() -> StateOverlay {
        memo.isMembershipOnly = true
        return self
    }
}
