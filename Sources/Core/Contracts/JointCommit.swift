package import LedgerCore

/// A records transaction and a node's own command that are accepted together or not at all.
///
/// The command directly follows the records in one submission, and its nonce is the start of their
/// transaction id. Both are ordinary transactions otherwise, so proofs do not change.
package enum JointCommit {
    /// Whether the ledger applies this rule. It came with the version that lets nodes write.
    package static func isActive(_ state: StateOverlay) throws -> Bool {
        try NodeRecords.areActive(state)
    }

    /// The nonce of a command that is joined to a records transaction.
    package static func nonce(joining records: Digest) -> Identifier? {
        Identifier(records.bytes.prefix(Identifier.size))
    }

    /// Whether two neighbouring transactions are marked as a pair.
    package static func isPair(_ records: UnverifiedTransaction, _ command: UnverifiedTransaction)
        -> Bool
    {
        command.attachment.writes.isEmpty
            && records.intent.contract == Contracts.Name.records.rawValue
            && command.intent.nonce == nonce(joining: records.id)
    }

    /// The command that is decided with a submission's transaction. It must be the submitting
    /// node's own, so that nobody can have another's write refused.
    static func command(after place: Int, in submission: Submission, _ state: StateOverlay) throws
        -> UnverifiedTransaction?
    {
        let all = submission.transactions
        guard place + 1 < all.count, isPair(all[place], all[place + 1]),
            all[place + 1].intent.author == submission.node, all[place + 1].deferral == nil,
            try isActive(state)
        else { return nil }
        return all[place + 1]
    }
}
