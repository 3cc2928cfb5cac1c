import CBlinding
import CairnKit

/// The client's half of ``BlindRSA``, with values in hexadecimal. swift-crypto cannot export its
/// blinding inverse, which must outlive the process: otherwise a lost response loses the token.
struct Blinding {
    /// Of 2,048 to 4,096 bits.
    private static let sizes = 256...512
    private static let invalid = CryptoKitError.invalidParameter

    private let modulus: [UInt8]

    init(modulus: String) throws {
        guard let bytes = Hex.decode(modulus), Self.sizes.contains(bytes.count), bytes[0] >= 0x80,
            bytes[bytes.count - 1] & 1 == 1
        else { throw Self.invalid }
        self.modulus = bytes
    }

    static func random(_ count: Int) -> [UInt8] { (0..<count).map { _ in .random(in: 0...255) } }

    /// A secret that is uniform below the modulus.
    func newInverse() -> String {
        while true {
            let value = Self.random(modulus.count)
            if value.lexicographicallyPrecedes(modulus) { return Hex.encode(value) }
        }
    }

    /// What to send to the issuer.
    func blind(_ message: String, inverse: String, salt: [UInt8] = random(SHA384.byteCount)) throws
        -> String
    {
        var blinded = modulus
        guard let message = Hex.decode(message), salt.count == SHA384.byteCount,
            cairn_blind(
                &blinded, Array(SHA384.hash(data: message)), salt, try number(inverse), modulus,
                modulus.count)
        else { throw Self.invalid }
        return Hex.encode(blinded)
    }

    /// Unblinds a signature, and throws unless it is valid.
    func finalize(_ blindSignature: String, of message: String, inverse: String) throws -> String {
        var bytes = try number(blindSignature)
        cairn_unblind(&bytes, try number(inverse), modulus, modulus.count)
        let signature = Hex.encode(bytes)
        guard try BlindRSA.isValid(signature, of: message, modulus: Hex.encode(modulus)) else {
            throw Self.invalid
        }
        return signature
    }

    private func number(_ hex: String) throws -> [UInt8] {
        guard let bytes = Hex.decode(hex), bytes.count == modulus.count else { throw Self.invalid }
        return bytes
    }
}
