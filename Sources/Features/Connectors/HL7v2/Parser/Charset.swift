import FHIR

/// The character sets of HL7 table 0211 that Cairn reads.
enum Charset: Sendable {
    case utf8
    /// Read as Windows-1252, which is what most senders mean by it.
    case latin1
    case latin9

    private static let latin9Changes: [UInt8: Unicode.Scalar] = [
        0xA4: "€", 0xA6: "Š", 0xA8: "š", 0xB4: "Ž", 0xB8: "ž", 0xBC: "Œ", 0xBD: "œ", 0xBE: "Ÿ",
    ]

    /// The character set of a message. Text that is valid UTF-8 is that, also where a file was
    /// saved again under its old MSH-18: Latin-1 words practically never are.
    init(declared name: String, of bytes: ArraySlice<UInt8>) throws(HL7Error) {
        let name = name.uppercased()
        let isLatin =
            ["", "ASCII", "ANSI", "LATIN1", "ISO IR100"].contains(name) || name.hasSuffix("8859/1")
            || name.hasSuffix("8859-1") || name.hasSuffix("1252")
        guard !name.contains("ISO IR") || name == "ISO IR6" || !bytes.contains(0x1B) else {
            throw HL7Error("MSH-18: ISO 2022 character sets are not supported; send UTF-8")
        }
        if Charset.utf8.decoded(bytes) != nil {
            self = .utf8
        } else if isLatin {
            self = .latin1
        } else if name.hasSuffix("8859/15") || name.hasSuffix("8859-15") {
            self = .latin9
        } else if name.contains("UTF") {
            throw HL7Error("MSH-18 declares Unicode, but the message is not valid UTF-8")
        } else {
            throw HL7Error("MSH-18: expected UNICODE UTF-8, 8859/1, 8859/15 or ASCII")
        }
    }

    /// The text as UTF-8; `nil` if it is not in this character set.
    func decoded(_ bytes: some Collection<UInt8>) -> [UInt8]? {
        guard self != .utf8 else {
            return String(validating: bytes, as: UTF8.self) == nil ? nil : Array(bytes)
        }
        var result = [UInt8]()
        for byte in bytes {
            if byte < 0x80 { result.append(byte) } else { result += scalar(byte).utf8 }
        }
        return result
    }

    /// The text in this character set, with `?` for what it lacks.
    func encoded(_ text: String) -> [UInt8] {
        guard self != .utf8 else { return Array(text.utf8) }
        return text.unicodeScalars.map { wanted in
            wanted.isASCII
                ? UInt8(ascii: wanted) : (0x80...0xFF).first { scalar($0) == wanted } ?? 0x3F
        }
    }

    private func scalar(_ byte: UInt8) -> Unicode.Scalar {
        if self == .latin9 { return Charset.latin9Changes[byte] ?? Unicode.Scalar(byte) }
        return SavedText.scalar(windows1252: byte)
    }

    /// The bytes without a byte order mark. UTF-16, as Windows saves files, becomes UTF-8.
    static func withoutMark(_ bytes: [UInt8]) -> ArraySlice<UInt8> {
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) { return bytes.dropFirst(3) }
        let isMarked = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
        return (isMarked ? SavedText.utf8(bytes) : bytes)[...]
    }
}
