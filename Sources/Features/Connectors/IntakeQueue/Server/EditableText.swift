/// An original as text for a form, and the way back to its encoding and line ends.
struct EditableText {
    /// With LF between lines.
    let text: String
    private let isLatin1: Bool
    private let lineEnd: String

    /// What a form's text field takes.
    static let charactersMax = 20_000

    /// `nil` where it is too long, or has control characters.
    init?(_ bytes: [UInt8]) {
        guard bytes.count <= Self.charactersMax,
            bytes.allSatisfy({ $0 >= 0x20 || [0x09, 0x0a, 0x0d].contains($0) })
        else { return nil }
        let utf8 = String(validating: bytes, as: UTF8.self)
        let decoded = utf8 ?? String(String.UnicodeScalarView(bytes.map { Unicode.Scalar($0) }))
        isLatin1 = utf8 == nil
        lineEnd = ["\r\n", "\r"].first { decoded.contains(Character($0)) } ?? "\n"
        text = String(decoded.map { $0 == "\r\n" || $0 == "\r" ? "\n" : $0 })
    }

    /// Whether a form sent it back unchanged. Forms trim white space.
    func equals(_ typed: String) -> Bool {
        var trimmed = text.drop(while: \.isWhitespace)
        while trimmed.last?.isWhitespace == true { trimmed.removeLast() }
        return trimmed == typed
    }

    /// `nil` where the original's encoding lacks one of the characters.
    func bytes(of typed: String) -> [UInt8]? {
        let lines = typed.replacing("\n", with: lineEnd) + lineEnd
        guard isLatin1 else { return Array(lines.utf8) }
        let bytes = lines.unicodeScalars.compactMap { UInt8(exactly: $0.value) }
        return bytes.count == lines.unicodeScalars.count ? bytes : nil
    }
}
