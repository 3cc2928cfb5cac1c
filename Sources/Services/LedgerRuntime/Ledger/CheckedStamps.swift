package import LedgerCore

/// The results of verifying transactions' signatures ahead of execution.
package struct CheckedStamps: Sendable {
    /// Transactions whose signatures are all valid.
    var verified: [VerifiedTransaction] = []
    /// Transactions with an invalid signature by a known key, by digest.
    package var refused: [Digest: StampProblem] = [:]
    /// Transactions signed by an unknown key, which may be enrolled before they execute.
    var unknown: [UnverifiedTransaction] = []

    init() {}

    /// Verifies signatures on all cores, against the keys in the applied state.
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

    /// The verified transactions by digest, as `Execution` needs them.
    package var byDigest: [Digest: VerifiedTransaction] {
        Dictionary(
            verified.map { ($0.transaction.digest, $0) }, uniquingKeysWith: { first, _ in first })
    }

    /// Merges in the results for other transactions.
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
