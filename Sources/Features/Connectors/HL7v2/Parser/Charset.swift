import FHIR
import FHIRXML

/// The character sets of HL7 table 0211 that Cairn reads, and the code pages of Windows.
enum Charset: Sendable, Equatable {
    case utf8
    /// Read as Windows-1252, which is what most senders mean by it.
    case latin1
    /// A part of ISO 8859, or a code page from 1250 on.
    case numbered(UInt16)

    /// The characters of the bytes from 0x80 on, for each set that glibc's iconv has.
    private static let upperHalves = [2...16, 1250...1257].joined()
        .reduce(into: [UInt16: [Unicode.Scalar?]]()) {
            $0[UInt16($1)] = upperHalf($1 < 1250 ? "ISO-8859-\($1)" : "CP\($1)")
        }

    /// From a name such as `8859/2`, `ISO-8859-2`, `windows-1250` or `UNICODE UTF-8`.
    init?(name: String) {
        let name = name.uppercased()
        let numbers = name.split { !$0.isNumber }.compactMap { UInt16($0) }
        if ["", "ASCII", "ANSI", "LATIN1", "ISO IR100"].contains(name) || numbers == [8859, 1]
            || numbers == [1252]
        {
            self = .latin1
        } else if name.contains("UTF"), numbers == [8] {
            self = .utf8
        } else if let last = numbers.last, numbers == (last < 1250 ? [8859, last] : [last]),
            Self.upperHalves[last] != nil
        {
            self = .numbered(last)
        } else {
            return nil
        }
    }

    /// The character set of a message. A file that was saved again as UTF-8 keeps its old MSH-18.
    init(declared name: String, of bytes: ArraySlice<UInt8>) throws(HL7Error) {
        let name = name.uppercased()
        guard !name.contains("ISO IR") || name == "ISO IR6" || !bytes.contains(0x1B) else {
            throw HL7Error("MSH-18: ISO 2022 character sets are not supported; send UTF-8")
        }
        let declared = Charset(name: name)
        if let text = String(validating: bytes, as: UTF8.self), declared?.yields(to: text) ?? true {
            self = .utf8
        } else if declared == .utf8 {
            throw HL7Error("MSH-18 declares Unicode, but the message is not valid UTF-8")
        } else if let declared {
            self = declared
        } else {
            throw HL7Error("MSH-18: expected UNICODE UTF-8, ASCII, or 8859/1 to 8859/16")
        }
    }

    /// Whether bytes that are valid UTF-8 should be read as UTF-8 instead of this character set.
    /// Latin-1 text is almost never valid UTF-8 by chance, but Latin-2's ÓŁ is a Cyrillic letter in
    /// UTF-8. So the text must contain a character that this sender would plausibly write.
    private func yields(to text: String) -> Bool {
        guard case .numbered = self else { return true }
        let own = Set(upperHalf)
        return decoded(text.utf8) == nil
            || text.unicodeScalars.contains {
                !$0.isASCII && (own.contains($0) || $0 <= "ÿ" || ("‐"..."⋿").contains($0))
            }
    }

    /// The text as UTF-8; `nil` if it is not in this character set.
    func decoded(_ bytes: some Collection<UInt8>) -> [UInt8]? {
        guard self != .utf8 else {
            return String(validating: bytes, as: UTF8.self) == nil ? nil : Array(bytes)
        }
        let upper = upperHalf
        var result = [UInt8]()
        for byte in bytes {
            if byte < 0x80 {
                result.append(byte)
            } else if let scalar = upper[Int(byte - 0x80)] {
                result += scalar.utf8
            } else {
                return nil
            }
        }
        return result
    }

    /// The text in this character set, with `?` for what it lacks.
    func encoded(_ text: String) -> [UInt8] {
        guard self != .utf8 else { return Array(text.utf8) }
        let upper = upperHalf
        return text.unicodeScalars.map {
            $0.isASCII
                ? UInt8(ascii: $0) : upper.firstIndex(of: $0).map { UInt8($0 + 0x80) } ?? 0x3F
        }
    }

    private var upperHalf: [Unicode.Scalar?] {
        if case .numbered(let number) = self, let half = Self.upperHalves[number] { return half }
        return zip(UInt8(0x80)...0xFF, Self.upperHalves[1252] ?? []).map {
            $1 ?? Unicode.Scalar($0)
        }
    }

    /// Control codes count as missing: they show that a text is in a code page of Windows.
    private static func upperHalf(_ name: String) -> [Unicode.Scalar?]? {
        guard Iconv.utf8([0x20], from: name) != nil else { return nil }
        return (UInt8(0x80)...0xFF).map { byte -> Unicode.Scalar? in
            let text = String(decoding: Iconv.utf8([byte], from: name) ?? [], as: UTF8.self)
            return text.unicodeScalars.first { $0.value >= 0xA0 }
        }
    }

    /// The bytes without a byte order mark. UTF-16, as Windows saves files, becomes UTF-8.
    static func withoutMark(_ bytes: [UInt8]) -> ArraySlice<UInt8> {
        let isMarked = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
        return (isMarked ? SavedText.utf8(bytes) : ByteOrderMark.dropped(bytes))[...]
    }
}
