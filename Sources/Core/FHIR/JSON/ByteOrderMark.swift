/// The mark that some editors and HTTP clients put before a text (RFC 8259 section 8.1).
package enum ByteOrderMark {
    /// The text after UTF-8's mark; all of it where there is none.
    package static func dropped(_ text: [UInt8]) -> [UInt8] {
        text.starts(with: [0xef, 0xbb, 0xbf]) ? Array(text[3...]) : text
    }

    /// Whether JSON text is UTF-16, as Windows PowerShell writes it, judged by its byte order mark
    /// or a zero byte in its first character.
    package static func isUTF16(_ text: [UInt8]) -> Bool {
        text.starts(with: [0xff, 0xfe]) || text.starts(with: [0xfe, 0xff])
            || text.prefix(2).count { $0 == 0 } == 1 && text.count > 1
    }
}
