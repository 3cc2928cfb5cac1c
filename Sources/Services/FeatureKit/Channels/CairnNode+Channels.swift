import AccessPolicy
import Contracts
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
package import RecordStore
import Replication

extension CairnNode {
    /// Orders signed commands on a private channel; each succeeds or fails independently.
    func submit(
        _ items: [SubmittedItem], to name: String, _ caller: Caller, _ reader: RecordReader?
    ) async -> [Result<SubmittedOutcome, NodeError>] {
        do {
            let channel = try ledgers.require(name, for: caller)
            try records.committer.space.check()
            try timestamps.requireInTime()
            let contracts = try channel.engine.state.contracts().contracts.map(\.name)
                .filter { $0 != Contracts.Name.members.rawValue }
            let validators = services.all((any ChannelValidator).self)
            var transactions = [UnverifiedTransaction]()
            var failures = [Int: Result<SubmittedOutcome, NodeError>]()
            for (place, item) in items.enumerated() {
                do {
                    let transaction = try Self.transaction(item, among: contracts)
                    guard item.channel == name else { throw LedgerProblem.error("wrong-channel") }
                    for reason in engine.state.registry.reasons(in: transaction.intent) {
                        try reason.requireListed()
                    }
                    try reader?.requireRoom(forQuestionOf: caller)
                    try reader?.requireRoom(for: transaction.intent, item.stamps, by: caller)
                    for validator in validators {
                        try await validator.validate(transaction.intent, item.stamps, on: channel)
                    }
                    transactions.append(transaction)
                } catch let refusal as EarlyRefusal {
                    failures[place] = .success(refusal.outcome)
                } catch {
                    failures[place] = .failure(IntentSubmitter.problem(error))
                }
            }
            var decided = await channel.engine.submit(transactions)[...]
            return items.indices.map { place in
                if let failure = failures[place] { return failure }
                return decided.removeFirst().map { SubmittedOutcome(receipt: $0.receipt) }
                    .mapError(IntentSubmitter.problem)
            }
        } catch { return items.map { _ in .failure(IntentSubmitter.problem(error)) } }
    }

    /// The ledger would refuse other contracts too, but keep their commands in its chain.
    private static func transaction(_ item: SubmittedItem, among contracts: [String]) throws
        -> UnverifiedTransaction
    {
        let received = try item.intent.get()
        guard contracts.contains(received.intent.contract), item.contents.isEmpty else {
            throw NodeError(
                .unprocessable,
                "a private channel takes no records and no commands of the contract "
                    + received.intent.contract,
                hint: "patients, records and people belong on main: omit --channel")
        }
        return try UnverifiedTransaction(received, stamps: item.stamps, attachment: Attachment())
    }
}

extension SubmittedItem {
    /// The channel that its intent names; `nil` if that is malformed.
    package var channel: String? {
        guard case .success(let received) = intent else { return nil }
        return received.intent.channel
    }
}
