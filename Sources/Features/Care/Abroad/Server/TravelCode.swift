import CairnKit

/// The code that a patient shows abroad, in Crockford's base 32. One group says whom to ask, and
/// four groups hold 100 random bits.
enum TravelCode {
    private static let alphabet = Array("0123456789ABCDEFGHJKMNPQRSTVWXYZ")
    private static let lookalikes: [Character: Character] = ["O": "0", "I": "1", "L": "1"]
    private static let groupLength = 5
    private static let length = 25

    static func prefix(_ network: Digest, _ member: Identifier) -> String {
        let digest = Digest.sha256(network.bytes + member.bytes)
        return String(digest.bytes.prefix(groupLength).map { alphabet[Int($0) % alphabet.count] })
    }

    static func random(_ network: Digest, _ member: Identifier) -> String {
        let secret = (groupLength..<length).compactMap { _ in alphabet.randomElement() }
        return grouped(Array(prefix(network, member)) + secret)
    }

    /// Ignores case, spaces and hyphens; `nil` if it cannot be a code.
    static func normalized(_ typed: String) -> String? {
        let signs = typed.uppercased().filter { $0.isLetter || $0.isNumber }
            .map { lookalikes[$0] ?? $0 }
        return signs.count == length && signs.allSatisfy(alphabet.contains) ? grouped(signs) : nil
    }

    private static func grouped(_ signs: [Character]) -> String {
        stride(from: 0, to: length, by: groupLength)
            .map { String(signs[$0..<$0 + groupLength]) }.joined(separator: "-")
    }
}
