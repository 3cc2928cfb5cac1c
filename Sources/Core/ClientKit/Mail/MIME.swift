import LedgerCore

/// Unicode text in a mail, which SMTP carries as short ASCII lines.
enum MIME {
    /// This many bytes make a base64 line of 76 characters (RFC 2045 section 6.8).
    private static let lineBytes = 57
    /// Unicode scalars in an encoded word. At four bytes each, they keep a header line within 76
    /// characters (RFC 2047 section 2).
    private static let wordScalars = 9

    /// A header's value, folded.
    static func encodedWords(_ text: String) -> String {
        parts(Array(text.unicodeScalars), of: wordScalars)
            .map { "=?utf-8?B?\(Base64.encode($0.flatMap(\.utf8)))?=" }.joined(separator: "\r\n ")
    }

    /// The content headers, an empty line, and the text.
    static func body(_ lines: [String]) -> [String] {
        ["Content-Type: text/plain; charset=utf-8", "Content-Transfer-Encoding: base64", ""]
            + parts(lines.flatMap { ($0 + "\r\n").utf8 }, of: lineBytes).map { Base64.encode($0) }
    }

    private static func parts<Element>(_ all: [Element], of size: Int) -> [[Element]] {
        stride(from: 0, to: all.count, by: size).map { Array(all[$0...].prefix(size)) }
    }
}
