import Crypto
import FeatureKit
import LedgerCore
import NodeSupport

import struct LedgerCore.Digest

/// Something that this member can be paid for. Its secrets are derived, so an invoice stores
/// nothing, and no stored payment names its claim or patient.
struct Receivable: Sendable {
    /// Of the Cairn transaction that earns the payment.
    let nonce: Identifier
    let salt: Digest
    let invoice: Invoice
    private let service: AnchorService

    /// Transactions that were prepared and never signed are forgotten beyond this.
    private static let preparedMax = 16

    /// - Parameter subject: identifies what is paid for.
    init(_ subject: [UInt8], amount: String, _ service: AnchorService) throws {
        let account = try service.account()
        let secrets = HKDF<SHA256>.deriveKey(
            inputKeyMaterial: SymmetricKey(data: account.key.secret),
            info: Array("cairn/v1/hash-lock\0".utf8) + subject,
            outputByteCount: Identifier.size + Digest.size
        ).withUnsafeBytes { [UInt8]($0) }
        nonce = try Identifier(field: secrets.prefix(Identifier.size), of: "nonce")
        salt = try Digest(field: secrets.suffix(Digest.size), of: "salt")
        invoice = try account.invoice(
            .sha256(Payment.Reveal.preimage(salt, nonce: nonce).bytes), amount: amount)
        self.service = service
    }

    /// The payment's state, once a Cairn transaction has earned it.
    func earned() throws -> Payment.State? {
        let stored = try service.stores.payments.read(Payment.name(.incoming, invoice.hash))
        guard let payment = try AnchorService.standing(stored, invoice),
            try payment.state == .paid || service.preimage(of: payment) != nil
        else { return nil }
        return payment.state
    }

    /// Has the worker redeem the lock once the ledger accepts a transaction.
    ///
    /// - Throws: `conflict` unless the lock is final and leaves time for that.
    func expect(_ transaction: Digest) async throws {
        let round = try await service.observe()
        let lock = try await service.contract(of: invoice, at: round.final, round)
            .lock(invoice.hash, wei: invoice.wei)
        guard lock.state == .locked else {
            throw NodeError(
                .conflict, "the lock of this invoice is \(lock.state) in the chain's final block",
                hint: "the payer locks it with `cairn anchor lock`; finality can take minutes")
        }
        guard lock.expirySeconds > round.latest.seconds + AnchorService.graceSeconds else {
            throw NodeError(
                .conflict, "the lock has less than a day left",
                hint: "after its refund, make an invoice with another amount")
        }
        try service.stores.payments.update(Payment.name(.incoming, invoice.hash)) { stored in
            let earlier = try AnchorService.standing(stored, invoice)?.reveal?.transactions ?? []
            stored = Payment(
                kind: .incoming, invoice: invoice, deadlineSeconds: lock.expirySeconds,
                state: .locked,
                reveal: .init(
                    salt: salt, transactions: earlier.suffix(Self.preparedMax) + [transaction]))
        }
    }
}

extension AnchorAccount {
    /// One for this member's own contract.
    func invoice(_ hash: Digest, amount: String) throws -> Invoice {
        let wei = try Ether.wei(amount)
        guard let deployment else {
            throw NodeError(
                .conflict, "this member's anchor contract is not final yet",
                hint: "`cairn anchor status` shows an administrator why")
        }
        return Invoice(chain: deployment.chain, contract: deployment.contract, hash: hash, wei: wei)
    }
}
