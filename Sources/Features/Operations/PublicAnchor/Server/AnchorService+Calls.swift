import CairnKit

/// What a payer tells the payee about a lock. The first announcement is sent before the hash is
/// public.
struct Announcement: Codable, Sendable {
    let invoice: Invoice
    /// The chain time, in seconds, by which the lock must be on the chain.
    let deadline: UInt64
    var study: Identifier?
    /// The token and salt of a claim's payment. The salt is sent just before the transaction.
    var token, salt: Digest?
}

extension Announcement {
    init(_ payment: Payment) {
        self.init(
            invoice: payment.invoice, deadline: payment.deadlineSeconds, study: payment.study,
            token: payment.token)
    }
}

/// A member call authenticates the member, so a payer locks money only in a contract that the payee
/// names.
extension AnchorService: MemberCallHandler {
    private static let contractCall = "anchor.contract"
    private static let expectCall = "anchor.expect"

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        switch call.name {
        case Self.contractCall: return try account().finalDeployment()
        case Self.expectCall:
            try expect(call.question(as: Announcement.self))
            return true
        default: return nil
        }
    }

    func deployment(of payee: Identifier) async throws -> AnchorAccount.Deployment {
        payee == member
            ? try account().finalDeployment() : try await ask(payee, Self.contractCall, true)
    }

    func announce(_ lock: Announcement, to payee: Identifier) async throws {
        guard payee != member else { return try expect(lock) }
        let _: Bool = try await ask(payee, Self.expectCall, lock)
    }

    private func ask<Answer: Decodable>(_ payee: Identifier, _ name: String, _ body: some Encodable)
        async throws -> Answer
    {
        do {
            return try await calls.ask(payee, name, body)
        } catch let error as NodeError where error.code == .notFound {
            throw NodeError(
                .conflict, "the payee's node runs without --anchor-rpc", hint: "pay in another way")
        }
    }

    /// Has the worker watch a lock. One lock pays for one thing.
    func expect(_ lock: Announcement) throws {
        let invoice = lock.invoice
        let own = try account().finalDeployment()
        try stores.payments.update(Payment.name(.incoming, invoice.hash)) { stored in
            guard [own.invoice(invoice.hash, wei: invoice.wei), stored?.invoice].contains(invoice)
            else {
                throw NodeError(
                    .conflict, "the invoice does not name the payee's contract",
                    hint: "ask the other party")
            }
            var payment =
                try Self.standing(stored, invoice)
                ?? Payment(
                    kind: .incoming, invoice: invoice, deadlineSeconds: lock.deadline,
                    study: lock.study, token: lock.token)
            guard payment.study == lock.study, lock.study != nil || payment.token == lock.token
            else {
                throw NodeError(
                    .conflict, "the invoice pays for something else", hint: "ask the other party")
            }
            if let salt = lock.salt, lock.study == nil, payment.state.isOpen {
                payment.reveal = payment.reveal ?? .init(salt: salt, height: height())
            }
            stored = payment
        }
    }
}
