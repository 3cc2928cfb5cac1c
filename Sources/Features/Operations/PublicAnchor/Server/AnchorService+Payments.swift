import CivilTime
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

extension AnchorService {
    /// The time allowed for getting a transaction onto the chain.
    static let graceSeconds = Duration.days(1).ms / 1_000

    /// The most urgent first.
    func openPayments() throws -> [(key: Identifier, value: Payment)] {
        let revision = stores.payments.revision
        if let known = open.withLock({ $0 }), known.revision == revision { return known.payments }
        let payments = try stores.payments.all().filter(\.value.state.isOpen)
            .sorted { $0.value.deadlineSeconds < $1.value.deadlineSeconds }
        open.withLock { $0 = (revision, payments) }
        return payments
    }

    /// The contract that an invoice names.
    func contract(of invoice: Invoice, at block: EVMClient.Block, _ round: Round) async throws
        -> AnchorContract
    {
        guard invoice.chain == round.chain else {
            throw NodeError(
                .conflict, "an invoice is for chain \(invoice.chain), not for \(round.chain)")
        }
        guard let contract = try await AnchorContract(invoice.contract, at: block, client) else {
            throw NodeError(.conflict, "\(invoice.contract) is not a final anchor contract")
        }
        return contract
    }

    /// Has the worker lock an invoice's amount, or with a receiver withdraw it. Safe to repeat.
    func pay(_ invoice: Invoice, to receiver: EVMAddress? = nil) async throws -> Payment {
        let round = try await observe()
        let lock = try await contract(of: invoice, at: round.final, round)
            .lock(invoice.hash, wei: invoice.wei)
        guard lock.state != .refunded else {
            throw NodeError(
                .conflict, "this invoice was refunded", hint: "ask for one with another amount")
        }
        var payment = Payment(
            kind: receiver == nil ? .outgoing : .withdrawal, invoice: invoice,
            deadlineSeconds: round.latest.seconds + Self.graceSeconds, receiver: receiver)
        try stores.payments.update(Payment.name(payment.kind, invoice.hash)) { stored in
            if let earlier = try Self.standing(stored, invoice) {
                payment = earlier
            } else if lock.state == .absent, invoice.wei > balanceWei.withLock({ $0 ?? 0 }) {
                throw NodeError(.conflict, "the anchor account \(round.address) needs more funds")
            }
            stored = payment
        }
        return payment
    }

    /// A stored payment, unless it has failed. It must be for this invoice.
    static func standing(_ stored: Payment?, _ invoice: Invoice) throws -> Payment? {
        guard let stored, !stored.state.hasFailed else { return nil }
        guard stored.invoice == invoice else {
            throw NodeError(.conflict, "this already has the invoice \(stored.invoice)")
        }
        return stored
    }

    /// `nil` until the ledger has accepted a transaction that reveals it.
    func preimage(of payment: Payment) throws -> Digest? {
        guard let reveal = payment.reveal,
            let found = try reveal.transactions.compactMap({ try ledger.transaction($0) }).first
        else { return nil }
        return Payment.Reveal.preimage(reveal.salt, nonce: found.transaction.intent.nonce)
    }

    /// Notes a payment's state in the final block, and returns what the latest one still lacks.
    func nextCall(for payment: Payment, _ name: Identifier, _ round: Round) async throws -> EVMCall?
    {
        let (hash, wei) = (payment.invoice.hash, payment.invoice.wei)
        let preimage = try preimage(of: payment)
        let final = try await contract(of: payment.invoice, at: round.final, round)
            .lock(hash, wei: wei)
        let (isIncoming, deadline) = (payment.kind == .incoming, payment.deadlineSeconds)
        let isLate = round.final.seconds > deadline
        let state: Payment.State =
            switch final.state {
            case .absent: isLate ? .expired : .waiting
            case _ where !isIncoming && final.payer != round.address: .superseded
            case .locked: isIncoming && isLate && preimage == nil ? .expired : .locked
            case .paid: .paid
            case .refunded: .refunded
            }
        if state != payment.state {
            try stores.payments.update(name) {
                $0?.state = state
                if !state.isOpen { $0?.reveal = nil }
            }
        }
        guard state.isOpen else { return nil }
        let contract = try await contract(of: payment.invoice, at: round.latest, round)
        let lock = try await contract.lock(hash, wei: wei)
        switch lock.state {
        case .locked where isIncoming:
            return preimage.map {
                contract.call("redeem(bytes32,uint256)", [$0.bytes, wei.scalar])
            }
        case .locked where round.latest.seconds > lock.expirySeconds:
            return contract.call("refund(bytes32,uint256)", [hash.bytes, wei.scalar])
        case .absent where !isIncoming && round.latest.seconds < deadline:
            let terms = [hash.bytes, deadline.scalar]
            return payment.receiver.map {
                contract.call("withdraw(bytes32,uint256,address)", terms + [$0.bytes], wei: wei)
            } ?? contract.call("lock(bytes32,uint256)", terms, wei: wei)
        default: return nil
        }
    }
}
