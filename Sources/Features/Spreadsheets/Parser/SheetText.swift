/// Text as spreadsheet programs save it.
enum SheetText {
    /// Windows-1252 from 0x80 to 0x9F; the rest is Latin-1.
    private static let windows = Array(
        "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ".unicodeScalars)

    /// The file as UTF-8: from UTF-8, UTF-16, or else Windows-1252.
    ///
    /// - Parameter isWhole: `false` for the beginning of a file, which may end within a character.
    static func utf8(_ bytes: [UInt8], isWhole: Bool = true) -> [UInt8] {
        if bytes.starts(with: [0xef, 0xbb, 0xbf]) { return Array(bytes.dropFirst(3)) }
        if let isBigEndian = byteOrder(bytes) {
            let units = stride(from: 0, to: bytes.count - 1, by: 2).map { at in
                UInt16(bytes[at + (isBigEndian ? 0 : 1)]) << 8
                    | UInt16(bytes[at + (isBigEndian ? 1 : 0)])
            }
            return Array(String(decoding: units.drop { $0 == 0xfeff }, as: UTF16.self).utf8)
        }
        let end = isWhole ? bytes.count : bytes.lastIndex { $0 < 0x80 } ?? 0
        if String(validating: bytes[..<end], as: UTF8.self) != nil { return bytes }
        return bytes.flatMap { byte in
            ((0x80...0x9f).contains(byte) ? windows[Int(byte) - 0x80] : Unicode.Scalar(byte)).utf8
        }
    }

    /// Whether UTF-16 is big-endian, by its mark or by the zero halves of its first characters.
    private static func byteOrder(_ bytes: [UInt8]) -> Bool? {
        if bytes.starts(with: [0xff, 0xfe]) { return false }
        if bytes.starts(with: [0xfe, 0xff]) { return true }
        let zeros = bytes.prefix(4).map { $0 == 0 }
        if zeros == [false, true, false, true] { return false }
        return zeros == [true, false, true, false] ? true : nil
    }

    /// A cell on one line: white space and control characters become single spaces, and full-width
    /// forms ASCII.
    static func cleaned(_ cell: [UInt8]) -> String {
        var scalars = String.UnicodeScalarView()
        var needsSpace = false
        for scalar in String(decoding: cell, as: UTF8.self).unicodeScalars {
            switch scalar.value {
            case 0x200b, 0xfeff: continue
            case 0...0x20, 0x7f...0xa0, 0x2000...0x200a, 0x2028, 0x2029, 0x202f, 0x3000:
                needsSpace = !scalars.isEmpty
                continue
            default: break
            }
            if needsSpace { scalars.append(" ") }
            needsSpace = false
            let isWide = (0xff01...0xff5e).contains(scalar.value)
            scalars.append(isWide ? Unicode.Scalar(UInt8(scalar.value - 0xfee0)) : scalar)
        }
        return String(scalars)
    }

    /// Lower-case letters and digits alone, for comparing headers and keywords.
    static func folded(_ text: some StringProtocol) -> String {
        text.lowercased().filter { $0.isLetter || $0.isNumber }
    }

    /// Whether a cell says that there is no value.
    static func isMissing(_ cell: String) -> Bool {
        ["", "-", "–", "—", "?", "n/a", "n.a.", "null", "#n/a"].contains(cell.lowercased())
    }
}

extension UInt8 {
    var isDigit: Bool { (0x30...0x39).contains(self) }
}
