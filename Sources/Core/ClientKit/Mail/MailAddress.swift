/// An email address in unquoted ASCII, safe to insert into an SMTP command.
package struct MailAddress: Hashable, Sendable, CustomStringConvertible {
    package let name: String
    package let domain: String

    /// Bounds of RFC 5321 section 4.5.3.1.
    private static let nameBytesMax = 64
    private static let domainBytesMax = 255

    /// Parses an address; `nil` if it is invalid.
    package init?(_ text: String) {
        let parts = text.split(separator: "@", omittingEmptySubsequences: false)
        guard parts.count == 2, (1...MailAddress.nameBytesMax).contains(parts[0].utf8.count),
            (1...MailAddress.domainBytesMax).contains(parts[1].utf8.count),
            parts[0].utf8.allSatisfy({
                MailAddress.isPlain($0) || "!#$%&'*+/=?^_`{|}~".utf8.contains($0)
            }), parts[1].utf8.allSatisfy(MailAddress.isPlain)
        else { return nil }
        name = String(parts[0])
        domain = String(parts[1])
    }

    package var description: String { "\(name)@\(domain)" }

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e: true
        default: false
        }
    }
}
