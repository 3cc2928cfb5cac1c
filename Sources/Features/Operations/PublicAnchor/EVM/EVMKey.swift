import CEthereum
import CairnKit

/// What a transaction does.
struct EVMCall: Sendable {
    /// `nil` creates a contract.
    var to: EVMAddress?
    var wei: UInt128 = 0
    var data: [UInt8]
}

/// An account's secp256k1 key.
struct EVMKey: Codable, Sendable {
    var secret = randomBytes()

    static func randomBytes() -> [UInt8] { (0..<32).map { _ in .random(in: 0...255) } }

    func address() throws -> EVMAddress {
        var key = secp256k1_pubkey()
        var point = [UInt8](repeating: 0, count: 65)
        var count = 65
        let form = UInt32(SECP256K1_EC_UNCOMPRESSED)
        try withContext {
            secp256k1_ec_pubkey_create($0, &key, secret) == 1
                && secp256k1_ec_pubkey_serialize($0, &point, &count, &key, form) == 1
        }
        return EVMAddress(word: keccak256(point.dropFirst()))
    }

    /// A signed transaction: of EIP-1559 if there is a tip, and else of EIP-155.
    ///
    /// - Parameter price: the most that a unit of gas may cost, with the tip.
    func sign(
        _ call: EVMCall, chain: UInt64, nonce: UInt64, gas: UInt128, price: UInt128,
        tip: UInt128? = nil
    ) throws -> [UInt8] {
        let common = [price.scalar, gas.scalar, call.to?.bytes ?? [], call.wei.scalar, call.data]
        guard let tip else {
            let fields = [nonce.scalar] + common
            return rlp(
                try fields
                    + signature(
                        of: rlp(fields + [chain.scalar, [], []]), base: UInt128(chain) * 2 + 35))
        }
        let fields = [chain.scalar, nonce.scalar, tip.scalar] + common + [[]]
        func typed(_ items: [[UInt8]]) -> [UInt8] { [2] + rlp(items, emptyList: fields.count - 1) }
        return typed(try fields + signature(of: typed(fields), base: 0))
    }

    /// The parity plus `base`, r and s.
    private func signature(of message: [UInt8], base: UInt128) throws -> [[UInt8]] {
        let hash = keccak256(message)
        var signature = secp256k1_ecdsa_recoverable_signature()
        var compact = [UInt8](repeating: 0, count: 64)
        var parity = Int32(0)
        try withContext {
            secp256k1_ecdsa_sign_recoverable($0, &signature, hash, secret, nil, nil) == 1
                && secp256k1_ecdsa_recoverable_signature_serialize_compact(
                    $0, &compact, &parity, &signature) == 1
        }
        let recovery = base + UInt128(parity)
        let halves = [compact[..<32], compact[32...]].map { Array($0.drop { $0 == 0 }) }
        return [recovery.scalar] + halves
    }

    private func withContext(_ succeeds: (OpaquePointer) -> Bool) throws {
        let failure = NodeError(.damaged, "libsecp256k1 refused the anchor account's key")
        guard secret.count == 32,
            let context = secp256k1_context_create(UInt32(SECP256K1_CONTEXT_SIGN))
        else { throw failure }
        defer { secp256k1_context_destroy(context) }
        guard secp256k1_context_randomize(context, Self.randomBytes()) == 1, succeeds(context)
        else { throw failure }
    }
}
