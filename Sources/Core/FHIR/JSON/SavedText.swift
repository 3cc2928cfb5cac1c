/// Text in the encodings that editors and spreadsheet programs save.
package enum SavedText {
    /// Windows-1252 from 0x80 to 0x9F, where Latin-1 has only control characters. Files that
    /// declare Latin-1 mean these, and browsers read them so.
    private static let windows = Array(
        "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8D}Ž\u{8F}\u{90}‘’“”•–—˜™š›œ\u{9D}žŸ".unicodeScalars)

    /// The text in UTF-8, without a byte order mark. Non-Unicode text is read as Windows-1252.
    ///
    /// - Parameter isWhole: `false` for the beginning of a file, which may end within a character.
    package static func utf8(_ bytes: [UInt8], isWhole: Bool = true) -> [UInt8] {
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { return Array(bytes.dropFirst(3)) }
        if ByteOrderMark.isUTF16(bytes) {
            let high = bytes[0] == 0xFE && bytes[1] == 0xFF || bytes[0] == 0 ? 0 : 1
            let units = stride(from: 0, to: bytes.count - 1, by: 2).map {
                UInt16(bytes[$0 + high]) << 8 | UInt16(bytes[$0 + 1 - high])
            }
            return Array(String(decoding: units.drop { $0 == 0xFEFF }, as: UTF16.self).utf8)
        }
        let end = isWhole ? bytes.count : bytes.lastIndex { $0 < 0x80 } ?? 0
        return String(validating: bytes[..<end], as: UTF8.self) == nil
            ? utf8(windows1252: bytes) : bytes
    }

    /// Windows-1252 or Latin-1 in UTF-8.
    package static func utf8(windows1252 bytes: [UInt8]) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count)
        for byte in bytes { UTF8.encode(scalar(windows1252: byte)) { text.append($0) } }
        return text
    }

    /// One character of Windows-1252 or Latin-1.
    package static func scalar(windows1252 byte: UInt8) -> Unicode.Scalar {
        (0x80..<0xA0).contains(byte) ? windows[Int(byte) - 0x80] : Unicode.Scalar(byte)
    }
}
