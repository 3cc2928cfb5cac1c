import CairnKit

final class AnchorStores: Sendable {
    /// One value, named by the member's id.
    let account: FeatureStore<AnchorAccount>
    let payments: FeatureStore<Payment>
    private let cache = Mutex<(revision: UInt64, payments: [Identifier: Payment])?>(nil)

    init(_ context: NodeContext) throws {
        account = try FeatureStore(AnchorAccount.declaration, context)
        payments = try FeatureStore(Payment.declaration, context)
    }

    func allPayments() throws -> [Identifier: Payment] {
        let revision = payments.revision
        if let known = cache.withLock({ $0 }), known.revision == revision { return known.payments }
        let all = try payments.all()
        cache.withLock { $0 = (revision, all) }
        return all
    }

    /// The open and the paid ones.
    func standing(_ kind: Payment.Kind, for token: Digest) throws -> [Payment] {
        try allPayments().values.filter {
            $0.kind == kind && $0.token == token && ($0.state.isOpen || $0.state == .paid)
        }
    }
}

/// A member's key, and what it last saw of its contract in a final block.
struct AnchorAccount: Codable, Sendable {
    struct Deployment: Codable, Equatable, Sendable {
        let chain: UInt64
        let contract: EVMAddress
        /// Of the newest anchor.
        let size: UInt64
        let root: Digest?

        func invoice(_ hash: Digest, wei: UInt128) -> Invoice {
            Invoice(chain: chain, contract: contract, hash: hash, wei: wei)
        }
    }

    static let declaration = StoreDeclaration("anchor-account")

    var key = EVMKey()
    var deployment: Deployment?
    /// By chain: the account's nonce when an administrator gave up its earlier contract.
    var firstNonces: [UInt64: UInt64] = [:]

    func finalDeployment() throws -> Deployment {
        if let deployment { return deployment }
        throw NodeError(
            .conflict, "the receiving member's anchor contract is not final yet",
            hint: "`cairn anchor status` shows its administrator why")
    }
}

/// What a payer needs for a lock. It names no claim, study or patient.
struct Invoice: Codable, Equatable, Sendable, CustomStringConvertible {
    let chain: UInt64
    /// The payee's.
    let contract: EVMAddress
    let hash: Digest
    let wei: UInt128

    /// It ends with a checksum, since a mistyped amount could be redeemed.
    var description: String {
        let terms = "\(chain):\(contract):\(hash):\(Ether.text(wei))"
        return terms + ":" + Hex.encode(Digest.sha256(Array(terms.utf8)).bytes.prefix(4))
    }
}

extension Invoice {
    init(_ text: String) throws {
        let mistyped = NodeError(
            .badRequest, "the invoice is mistyped or incomplete",
            hint: "copy all of CHAIN:CONTRACT:HASH:AMOUNT:CHECKSUM")
        let parts = text.split(separator: ":").map(String.init)
        guard parts.count == 5, let chain = UInt64(parts[0]), let hash = Digest(hex: parts[2]),
            let contract = try? EVMAddress(parts[1]), let wei = try? Ether.wei(parts[3])
        else { throw mistyped }
        self.init(chain: chain, contract: contract, hash: hash, wei: wei)
        guard description == text else { throw mistyped }
    }

    /// The one that a payment's reference contains.
    init?(in reference: String) throws {
        guard let found = reference.firstMatch(of: /[0-9]{1,20}:0x\w{40}:\S*/) else { return nil }
        try self.init(String(found.output))
    }
}

/// Money that this member has decided to send or to collect.
struct Payment: Codable, Sendable {
    enum Kind: String, Codable, CaseIterable, Sendable { case incoming, outgoing, withdrawal }

    enum State: String, Codable, CaseIterable, Sendable {
        case waiting, locked, paid, refunded, expired
        /// Another account has locked the invoice.
        case superseded

        var isOpen: Bool { self == .waiting || self == .locked }
        var hasFailed: Bool { self == .refunded || self == .expired }
    }

    /// How the ledger gives the preimage of a claim's lock.
    struct Reveal: Codable, Sendable {
        let salt: Digest
        /// Only the insurer has it.
        var nonce: Identifier?
        /// No block up to this one has the transaction.
        var height: UInt64
    }

    static let declaration = StoreDeclaration("anchor-payments")

    let kind: Kind
    let invoice: Invoice
    /// The chain's time at which it expires, unless it was sent.
    let deadlineSeconds: UInt64
    var state = State.waiting
    /// Of a withdrawal.
    var receiver: EVMAddress?
    /// The one for which a genome is paid.
    var study: Identifier?
    /// Stands for the claim or the patient. It is made from a secret that their erasure destroys.
    var token: Digest?
    /// Until the preimage is found or the payment ends.
    var reveal: Reveal?
    var preimage: Digest?

    /// The salt keeps readers of both chains from matching a payment to its transaction.
    static func preimage(_ salt: Digest, nonce: Identifier) -> Digest {
        .sha256(salt.bytes + nonce.bytes)
    }

    static func hash(_ salt: Digest, nonce: Identifier) -> Digest {
        .sha256(preimage(salt, nonce: nonce).bytes)
    }

    /// Without the amount, so that nothing is paid for twice.
    static func name(_ kind: Kind, _ hash: Digest) throws -> Identifier {
        let digest = Digest.sha256(hash.bytes + kind.rawValue.utf8)
        return try Identifier(field: digest.bytes.prefix(Identifier.size), of: "payment")
    }
}
