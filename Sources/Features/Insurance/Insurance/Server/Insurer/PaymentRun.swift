import CairnKit
import InsuranceContract

/// One payment as the officer saw it. It is refused once the claim has been paid, or another amount
/// is due.
struct PaymentOrder: Hashable, Sendable {
    let claim: String
    /// In minor units: the sum of earlier payments, and the amount of this one.
    let paid, due: Int64

    init(_ view: ClaimView) {
        claim = view.id
        paid = view.paid
        due = view.due
    }

    /// Reads `text`.
    init(parsing text: String) throws {
        let parts = text.split(separator: ":").map(String.init)
        guard parts.count == 3, let id = Identifier(hex: parts[0]), let paid = Int64(parts[1]),
            let due = Int64(parts[2])
        else { throw FormError(nil, "This form is not valid. Open it again.") }
        claim = "\(id)"
        self.paid = paid
        self.due = due
    }

    /// For a form.
    var text: String { "\(claim):\(paid):\(due)" }
}

/// What became of each order of a payment run.
struct PaymentRun: Sendable {
    struct Result: Sendable {
        let order: PaymentOrder
        /// After the run; `nil` if the claim is unknown or erased.
        let claim: ClaimView?
        /// `nil` if the run paid it.
        let failure: NodeError?

        /// Whether the ledger may have accepted the payment although the attempt failed.
        var isUnconfirmed: Bool {
            failure.map { ![.conflict, .notFound, .forbidden, .gone].contains($0.code) } ?? false
        }
    }

    let results: [Result]

    /// Payments that are under way at once, so that they share blocks.
    static let concurrentMax = 8
}

extension ClaimSettler {
    /// Pays each order on its own, so that one refusal does not stop the others.
    func run(_ orders: [PaymentOrder], reference: String, _ reader: RecordReader) async throws
        -> PaymentRun
    {
        try parties.requireOfficer(reader)
        let officer = reader.request.caller
        var failures = [NodeError?]()
        for start in stride(from: 0, to: orders.count, by: PaymentRun.concurrentMax) {
            failures += await orders[start...].prefix(PaymentRun.concurrentMax).concurrentMap {
                await attempt($0, reference: reference, by: officer)
            }
        }
        let entries = try orders.compactMap { try ledger.find($0.claim, isPolicy: false) }
        do { try await insurance.payments.settle(entries.map(\.1)) } catch let error as NodeError {
            let paid = Set(entries.filter { $0.1.payments > 0 }.map { "\($0.0)" })
            failures = zip(orders, failures).map { paid.contains($0.claim) ? error : $1 }
        }
        let views = try await insurance.viewer.views(of: entries, reader, limit: orders.count)
        return PaymentRun(
            results: zip(orders, failures).map { order, failure in
                .init(order: order, claim: views.first { $0.id == order.claim }, failure: failure)
            })
    }

    private func attempt(_ order: PaymentOrder, reference: String, by officer: Caller) async
        -> NodeError?
    {
        var failure: NodeError? = NodeError(.unavailable, "the payment failed; see the node's log")
        await FailureLog.attempt("paying a claim") { () async throws -> Void in
            do {
                try await recordPayment(
                    on: order.claim, reference: reference, as: order, by: officer)
                failure = nil
            } catch let error as NodeError {
                failure = error
            }
        }
        return failure
    }
}
