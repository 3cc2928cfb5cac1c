package import LedgerCore

/// What is known of transactions' stamps before their turn comes.
package struct CheckedStamps: Sendable {
    /// All stamps of these hold.
    var verified: [VerifiedTransaction] = []
    /// A stamp under a known key does not hold, and never will; by the transaction's digest.
    package var refused: [Digest: StampProblem] = [:]
    /// A stamp is under a key that the ledger did not know yet; it may be enrolled before their
    /// turn.
    var unknown: [UnverifiedTransaction] = []

    init() {}

    /// Checks stamps over all cores, against the keys of the applied state.
    package init(_ transactions: [UnverifiedTransaction], state: LedgerState) async {
        verified.reserveCapacity(transactions.count)
        let results = await StampChecker.check(transactions, state: state)
        for (transaction, result) in zip(transactions, results) {
            switch result {
            case .success(let checked): verified.append(checked)
            case .failure(let problem as StampProblem):
                if case .doesNotHold = problem {
                    refused[transaction.digest] = problem
                } else {
                    unknown.append(transaction)
                }
            case .failure: unknown.append(transaction)
            }
        }
    }

    /// What holds, as `Execution` asks for it.
    package var byDigest: [Digest: VerifiedTransaction] {
        Dictionary(
            verified.map { ($0.transaction.digest, $0) }, uniquingKeysWith: { first, _ in first })
    }

    /// Takes over what was found of other transactions.
    mutating func add(_ other: CheckedStamps) {
        verified += other.verified
        refused.merge(other.refused) { first, _ in first }
        unknown += other.unknown
    }

    /// Checks once more those whose keys were not known: keys may have come meanwhile.
    mutating func askAgain(state: LedgerState) async {
        guard !unknown.isEmpty else { return }
        let asked = unknown
        unknown = []
        add(await CheckedStamps(asked, state: state))
    }
}
