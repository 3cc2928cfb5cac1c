/// Text in the encodings that editors save.
enum SavedText {
    /// Windows-1252 from 0x80 to 0x9F. Files that declare Latin-1 mean these.
    private static let windows = Array(
        "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8D}Ž\u{8F}\u{90}‘’“”•–—˜™š›œ\u{9D}žŸ".unicodeScalars)

    /// The text in UTF-8, without a byte order mark. What is not Unicode counts as Windows-1252.
    static func utf8(_ bytes: [UInt8]) -> [UInt8] {
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { return Array(bytes.dropFirst(3)) }
        guard bytes.count > 1 else { return bytes }
        let isBigEndian = bytes.starts(with: [0xFE, 0xFF]) || bytes[0] == 0
        if isBigEndian || bytes.starts(with: [0xFF, 0xFE]) || bytes[1] == 0 {
            let high = isBigEndian ? 0 : 1
            let units = stride(from: bytes[0] >= 0xFE ? 2 : 0, to: bytes.count - 1, by: 2).map {
                UInt16(bytes[$0 + high]) << 8 | UInt16(bytes[$0 + 1 - high])
            }
            return Array(String(decoding: units, as: UTF16.self).utf8)
        }
        guard String(validating: bytes, as: UTF8.self) == nil else { return bytes }
        let scalars = bytes.lazy.map {
            (0x80..<0xA0).contains($0) ? windows[Int($0) - 0x80] : Unicode.Scalar($0)
        }
        return Array(String(String.UnicodeScalarView(scalars)).utf8)
    }
}
