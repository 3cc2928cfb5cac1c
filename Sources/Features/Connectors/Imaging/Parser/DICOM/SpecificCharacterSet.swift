/// Decodes text as Specific Character Set (0008,0005) says (PS3.3 C.12.1.1.2, PS3.5 section 6.1).
///
/// It follows the ISO 2022 escape sequences, and leaves the code tables to the environment.
struct SpecificCharacterSet {
    /// The first term.
    private let term: String

    static let ascii = SpecificCharacterSet([])

    /// By ISO-IR number: the escape sequence that designates the set as G1, and its encoding.
    private static let upperSets: [Int: (escape: String, encoding: String)] = [
        100: ("-A", "ISO-8859-1"), 101: ("-B", "ISO-8859-2"), 109: ("-C", "ISO-8859-3"),
        110: ("-D", "ISO-8859-4"), 144: ("-L", "ISO-8859-5"), 127: ("-G", "ISO-8859-6"),
        126: ("-F", "ISO-8859-7"), 138: ("-H", "ISO-8859-8"), 148: ("-M", "ISO-8859-9"),
        203: ("-b", "ISO-8859-15"), 166: ("-T", "TIS-620"), 13: (")I", "Shift_JIS"),
        149: ("$)C", "EUC-KR"), 58: ("$)A", "GB2312"),
    ]

    /// The sets of G0 by their escape sequences.
    private enum LowerSet: String, CaseIterable {
        case ascii = "(B"
        case romaji = "(J"
        case kanji = "$B"
        case supplementaryKanji = "$(D"
    }

    private static let escape: UInt8 = 0x1b

    init(_ value: ArraySlice<UInt8>) {
        term = String(decoding: value.prefix { $0 != 0x5c }.trimmed.prefix(32), as: UTF8.self)
            .uppercased()
    }

    func decode(_ bytes: ArraySlice<UInt8>, _ environment: any DICOMEnvironment) throws -> String {
        // Writers spell terms as "ISO_IR 100", "ISO IR 100" or "ISO-IR 100".
        let isPlain = bytes.allSatisfy { $0 < 0x80 && $0 != Self.escape }
        let number = isPlain ? nil : term.split { !$0.isNumber }.last.flatMap { Int($0) }
        if isPlain || number == 192 { return String(decoding: bytes, as: UTF8.self) }
        func convert(_ run: [UInt8], _ encoding: String) throws -> String {
            guard let text = environment.decode(run, encoding: encoding) else {
                throw DICOMError("the character set \(encoding) is not available on this node")
            }
            return text
        }
        if term == "GB18030" || term == "GBK" { return try convert(Array(bytes), term) }
        var upper = number.flatMap { Self.upperSets[$0] }?.encoding
        guard upper != nil || term.isEmpty || [6, 87, 159].contains(number) else {
            throw DICOMError("SpecificCharacterSet \(DICOMTag.characterSet.text) is unknown")
        }
        var text = ""
        var lower = LowerSet.ascii
        var rest = bytes
        while let first = rest.first {
            if first == Self.escape {
                rest = rest.dropFirst()
                if let set = LowerSet.allCases.first(where: { rest.starts(with: $0.rawValue.utf8) })
                {
                    lower = set
                    rest = rest.dropFirst(set.rawValue.count)
                } else if let set = Self.upperSets.values.first(where: {
                    rest.starts(with: $0.escape.utf8)
                }) {
                    upper = set.encoding
                    rest = rest.dropFirst(set.escape.count)
                }
                continue
            }
            // ASCII is converted with the upper half, but Shift_JIS would change its backslash.
            let isMixed = first >= 0x80 && lower == .ascii && upper != "Shift_JIS"
            let run = Array(
                rest.prefix { $0 != Self.escape && (isMixed || ($0 < 0x80) == (first < 0x80)) })
            rest = rest.dropFirst(run.count)
            if first >= 0x80 {
                // Text without a stated character set is mostly UTF-8, and otherwise Latin-1.
                let unstated = upper == nil ? String(validating: run, as: UTF8.self) : nil
                text += try unstated ?? convert(run, upper ?? "ISO-8859-1")
            } else if lower == .ascii || lower == .romaji {
                text += String(decoding: run, as: UTF8.self)
            } else {
                text += try convert(Self.eucJP(run, lower), "EUC-JP")
            }
        }
        return text
    }

    /// EUC-JP has the codes of JIS X 0208 with the high bit set, and those of JIS X 0212 after
    /// 0x8F.
    private static func eucJP(_ run: [UInt8], _ set: LowerSet) -> [UInt8] {
        var bytes = [UInt8]()
        var isFirst = true
        for byte in run {
            if byte > 0x20, isFirst, set == .supplementaryKanji { bytes.append(0x8f) }
            bytes.append(byte > 0x20 ? byte | 0x80 : byte)
            isFirst = byte <= 0x20 || !isFirst
        }
        return bytes
    }
}
