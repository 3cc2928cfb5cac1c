import CairnKit
import InsuranceContract

/// Tells whether a claim's payment is final. Until then nobody may act on it.
struct PaymentFinality: InsurancePart {
    let insurance: InsuranceService

    /// Takes note of the block in which a payment was signed.
    func note(_ id: Identifier?, at height: UInt64) throws {
        guard let id, let entry = try state.overlay.insurance(id),
            ledger.isOwn(entry.member) || ledger.isOwn(entry.insurer)
        else { return }
        insurance.paymentHeights.withLock { $0[id] = height }
    }

    func isUnconfirmed(_ id: Identifier, _ entry: WireInsuranceEntry) throws -> Bool {
        guard entry.payments > 0 else { return false }
        let height = insurance.paymentHeights.withLock { $0[id] } ?? insurance.startHeight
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
