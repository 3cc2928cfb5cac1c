import CairnKit
import InsuranceContract

/// Tells whether a claim's payment is final. Until then nobody may act on it.
struct PaymentFinality: InsurancePart {
    let insurance: InsuranceService

    /// The block of each claim's newest payment.
    struct Heights {
        var known = [Identifier: UInt64]()
        /// No other payment is in a later block; `nil` until somebody asks.
        var others: UInt64?
    }

    /// The most blocks that a start searches. Older payments wait until these begin to be final.
    private static let searchedMax: UInt64 = 10_000

    /// `Heights.others`, after a search for the payments that were not final at the start.
    private func others() throws -> UInt64 {
        if let known = insurance.paymentHeights.withLock({ $0.others }) { return known }
        let reader = insurance.main.reader
        let head = insurance.main.engine.heads.height
        let final = try insurance.main.finality.final().flatMap {
            try reader.height(sealedBySize: $0.size)
        }
        let start = max(final ?? 0, head - min(head, Self.searchedMax))
        for height in stride(from: start + 1, through: head, by: 1) {
            let submissions = try reader.block(height)?.executedSubmissions() ?? []
            for transaction in submissions.flatMap(\.transactions)
            where transaction.intent.contract == Contracts.Name.claims.rawValue {
                guard try state.store.transaction(transaction.id)?.height == height else {
                    continue
                }
                try note(try Contracts.command(transaction.intent.command), at: height)
            }
        }
        insurance.paymentHeights.withLock { $0.others = start }
        return start
    }

    /// Takes note of the block in which a payment was signed.
    func note(_ command: WireInsuranceCommand, at height: UInt64) throws {
        guard case .pay = command.command, let id = Identifier(command.id),
            let entry = try state.overlay.insurance(id),
            ledger.isOwn(entry.member) || ledger.isOwn(entry.insurer)
        else { return }
        insurance.paymentHeights.withLock { $0.known[id] = max(height, $0.known[id] ?? 0) }
    }

    func isUnconfirmed(_ id: Identifier, _ entry: WireInsuranceEntry) throws -> Bool {
        guard entry.payments > 0 else { return false }
        let others = try others()
        let height = insurance.paymentHeights.withLock { $0.known[id] } ?? others
        return try !insurance.main.isSettled(decision(entry, at: .height(height)))
    }

    /// Waits for the payments on claims. The caller must not hold their locks.
    func settle(_ entries: [WireInsuranceEntry]) async throws {
        let paid = entries.filter { $0.payments > 0 }
        guard let entry = paid.first(where: { $0.member != $0.insurer }) ?? paid.first else {
            return
        }
        try await insurance.main.settle(
            decision(entry, at: .applied), "the payment", warning: "do not transfer or book it",
            hint: "it is recorded, and cannot be made twice; the claim shows when it is confirmed")
    }

    private func decision(_ entry: WireInsuranceEntry, at place: Decision.Place) -> Decision {
        Decision(at: place, isOwn: entry.member == entry.insurer)
    }
}
