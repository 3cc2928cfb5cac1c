import CEthereum
import CairnKit

/// The Keccak-256 hash that Ethereum uses, which differs from SHA3-256.
func keccak256(_ message: some Collection<UInt8>) -> [UInt8] {
    var hash = [UInt8](repeating: 0, count: 32)
    cairn_keccak256(&hash, Array(message), message.count)
    return hash
}

/// The recursive length prefix encoding of a list of byte strings.
///
/// - Parameter emptyList: the place of an item that stands for an empty list.
func rlp(_ items: [[UInt8]], emptyList: Int? = nil) -> [UInt8] {
    func prefixed(_ bytes: [UInt8], _ base: UInt8) -> [UInt8] {
        guard bytes.count > 55 else { return [base + UInt8(bytes.count)] + bytes }
        let length = bytes.count.scalar
        return [base + 55 + UInt8(length.count)] + length + bytes
    }
    var encoded = items.map { $0.count == 1 && $0[0] < 0x80 ? $0 : prefixed($0, 0x80) }
    if let emptyList { encoded[emptyList] = [0xc0] }
    return prefixed(encoded.flatMap(\.self), 0xc0)
}

extension FixedWidthInteger {
    /// Big-endian, without leading zeros.
    var scalar: [UInt8] { withUnsafeBytes(of: bigEndian) { Array($0.drop { $0 == 0 }) } }
    /// As JSON-RPC writes it.
    var quantity: String { "0x" + String(self, radix: 16) }
}

/// An account or a contract.
struct EVMAddress: Codable, Hashable, Sendable, CustomStringConvertible {
    let bytes: [UInt8]

    /// The last 20 bytes of a hash or an ABI word.
    init(word: [UInt8]) { bytes = word.suffix(20) }

    /// Demands the checksum, since money that is sent to a mistyped address is lost.
    init(_ text: String) throws {
        bytes = Hex.decode(text.dropFirst(2).lowercased()) ?? []
        guard bytes.count == 20, description == text else {
            throw NodeError(
                .badRequest, "the address is not 0x and 40 digits with an EIP-55 checksum",
                hint: "copy it with its upper and lower case")
        }
    }

    var description: String {
        let digits = Hex.encode(bytes)
        let cases = Hex.encode(keccak256(digits.utf8))
        return "0x" + zip(digits, cases).map { $1 >= "8" ? $0.uppercased() : String($0) }.joined()
    }
}

/// Amounts of the chain's currency, which has 10^18 wei.
enum Ether {
    private static let decimals = 18

    /// Reads a positive decimal.
    static func wei(_ text: String) throws -> UInt128 {
        guard let parts = text.wholeMatch(of: /([0-9]{1,12})(?:\.([0-9]{1,18}))?/),
            case let fraction = String(parts.2 ?? "") + String(repeating: "0", count: decimals),
            let wei = UInt128(String(parts.1) + fraction.prefix(decimals)), wei > 0
        else {
            throw NodeError(
                .badRequest, "the amount must be a positive number with at most 18 decimals",
                hint: "give it in the chain's currency, such as 0.25")
        }
        return wei
    }

    static func text(_ wei: UInt128) -> String {
        let unit: UInt128 = 1_000_000_000_000_000_000
        var fraction = String(wei % unit + unit).dropFirst()
        while fraction.last == "0" { fraction.removeLast() }
        return "\(wei / unit)" + (fraction.isEmpty ? "" : ".\(fraction)")
    }
}
