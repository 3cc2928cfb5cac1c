import FeatureKit
import HTTPKit
import LedgerCore
import NodeSupport

struct AnchorStores: Sendable {
    /// One value, named by the member's id.
    let account: FeatureStore<AnchorAccount>
    let payments: FeatureStore<Payment>
}

/// A member's key, and what it last saw of its contract in a final block.
struct AnchorAccount: Codable, Sendable {
    struct Deployment: Codable, Equatable, Sendable {
        let chain: UInt64
        let contract: EVMAddress
        /// Of the newest anchor.
        let size: UInt64
        let root: Digest?
    }

    static let declaration = StoreDeclaration("anchor-account")

    var key = EVMKey()
    var deployment: Deployment?
}

/// What a payer needs for a lock. It names no claim, study or patient.
struct Invoice: Codable, Equatable, Sendable, CustomStringConvertible {
    let chain: UInt64
    /// The payee's.
    let contract: EVMAddress
    let hash: Digest
    let wei: UInt128

    var description: String { "\(chain):\(contract):\(hash):\(Ether.text(wei))" }
}

extension Invoice {
    init(_ text: String) throws {
        let parts = text.split(separator: ":").map(String.init)
        guard parts.count == 4, let chain = UInt64(parts[0]), let hash = Digest(hex: parts[2])
        else {
            throw NodeError(
                .badRequest, "an invoice must be CHAIN:CONTRACT:HASH:AMOUNT",
                hint: "copy what `cairn anchor invoice` printed")
        }
        self.init(
            chain: chain, contract: try EVMAddress(parts[1]), hash: hash,
            wei: try Ether.wei(parts[3]))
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

    /// How the ledger gives the preimage.
    struct Reveal: Codable, Sendable {
        let salt: Digest
        /// Those that were prepared with the secret as their nonce.
        let transactions: [Digest]

        /// The salt keeps readers of both chains from matching a payment to its transaction.
        static func preimage(_ salt: Digest, nonce: Identifier) -> Digest {
            .sha256(salt.bytes + nonce.bytes)
        }
    }

    static let declaration = StoreDeclaration("anchor-payments")

    let kind: Kind
    let invoice: Invoice
    /// The chain's time at which it expires, unless it was sent or revealed.
    let deadlineSeconds: UInt64
    var state = State.waiting
    /// Of a withdrawal.
    var receiver: EVMAddress?
    /// Of an incoming payment, until it ends.
    var reveal: Reveal?

    /// Without the amount, so that nothing is paid for twice.
    static func name(_ kind: Kind, _ hash: Digest) throws -> Identifier {
        let digest = Digest.sha256(hash.bytes + kind.rawValue.utf8)
        return try Identifier(field: digest.bytes.prefix(Identifier.size), of: "payment")
    }
}
