/// The mark that some editors and HTTP clients put before a text (RFC 8259 section 8.1).
package enum ByteOrderMark {
    /// The mark in UTF-8.
    package static let utf8: [UInt8] = [0xef, 0xbb, 0xbf]

    /// The text after UTF-8's mark; all of it where there is none.
    package static func dropped(_ text: [UInt8]) -> [UInt8] {
        text.starts(with: utf8) ? Array(text[3...]) : text
    }

    /// The character set that a text shows by its mark, or by a zero byte in its first character.
    package static func charset(of text: [UInt8]) -> String? {
        guard isUTF16(text) else { return text.starts(with: utf8) ? "UTF-8" : nil }
        return text[0] == 0 || text.starts(with: [0xfe, 0xff]) ? "UTF-16BE" : "UTF-16LE"
    }

    /// Whether a text is UTF-16, as Windows PowerShell writes it.
    package static func isUTF16(_ text: [UInt8]) -> Bool {
        text.starts(with: [0xff, 0xfe]) || text.starts(with: [0xfe, 0xff])
            || text.prefix(2).count { $0 == 0 } == 1 && text.count > 1
    }
}
