import CairnKit
import Insurance

/// Ties `cairn claim pay` and `confirm` to the locks, also on a node that now has no endpoint.
struct ClaimLocks: ClaimEscrow {
    let stores: AnchorStores
    /// Unowned, because the node owns the services.
    unowned let services: FeatureServices

    var isInUse: Bool { get throws { try !stores.account.names().isEmpty } }

    func nonce(releasing due: ClaimPayment, reference: String) async throws -> Identifier? {
        let locks = try stores.standing(.outgoing, for: due.token)
        let named = try Invoice(in: reference)
        guard let payment = locks.first(where: { $0.invoice == named }) else {
            if locks.isEmpty, named == nil { return nil }
            let invoices = locks.map { "\($0.invoice)" }.joined(separator: " or ")
            throw locks.isEmpty
                ? NodeError(
                    .conflict, "the reference names no open lock for this payment",
                    hint: "an administrator makes one with `cairn anchor lock AMOUNT --claim ID`")
                : NodeError(
                    .conflict, "money for this claim is locked on the public chain",
                    hint: "wait for its refund, or release it with the reference \(invoices)")
        }
        // Reuse the nonce if an earlier attempt has already revealed it.
        guard let reveal = payment.reveal else { return nil }
        let service = try AnchorService.of(services)
        let deadline = try await service.requireLocked(payment.invoice)
        try await service.announce(
            .init(
                invoice: payment.invoice, deadline: deadline, token: due.token, salt: reveal.salt),
            to: due.provider)
        return reveal.nonce
    }

    func requireReceived(_ due: ClaimPayment, reference: String) async throws {
        guard let invoice = try Invoice(in: reference) else { return }
        let service = try AnchorService.of(services)
        let round = try await service.observe()
        let lock = try await service.finalLock(invoice, round)
        guard lock.state == .paid, lock.expirySeconds > 0 else {
            throw NodeError(
                .conflict, "the money has not arrived: its lock is \(lock.state)",
                hint: "this node redeems it in minutes; `cairn anchor status` shows any problem")
        }
        // The money must be this member's, and no other claim's.
        try service.expect(.init(invoice: invoice, deadline: lock.expirySeconds, token: due.token))
    }
}

extension AnchorService {
    /// Locks an amount for a claim's provider, under a secret that only this member knows. Safe to
    /// repeat. A lock of another amount stays until its refund, since only one is released.
    func lock(_ amount: String, for due: ClaimPayment) async throws -> Payment {
        let wei = try Ether.wei(amount)
        let earlier = try stores.standing(.outgoing, for: due.token)
        if let same = earlier.first(where: { $0.invoice.wei == wei || $0.state == .paid }) {
            return same
        }
        let salt = Fresh.digest()
        let nonce = Fresh.identifier()
        let invoice = try await deployment(of: due.provider)
            .invoice(Payment.hash(salt, nonce: nonce), wei: wei)
        return try await pay(invoice) { payment in
            payment.token = due.token
            payment.reveal = .init(salt: salt, nonce: nonce, height: height())
            try await announce(.init(payment), to: due.provider)
        }
    }
}
