import CairnKit
import SpreadsheetsParser

/// The character set of a text file, which only Unicode files show by themselves.
enum Charset {
    /// The character sets in which spreadsheet programs save CSV.
    private static let usual =
        [1252, 1250, 1251, 1253, 1254, 1255, 1256, 1257].map { "windows-\($0)" } + [
            "iso-8859-2", "macintosh", "cp850", "cp874", "cp932", "cp949", "gb18030", "big5",
        ]
    /// Bytes that mean the same in the Western and Central European sets, and are unlikely to stand
    /// alone in others.
    private static let shared = Set(
        "äöüÄÖÜßéÉáÁíÍóÓúÚµ°²±\u{a0}".unicodeScalars.map { UInt8($0.value) })
    private static let apostrophe: UInt8 = 0x92
    private static let dash: UInt8 = 0x96
    private static let sampleBytes = 20

    /// - Parameter name: as iconv knows it. It does not apply to a Unicode file.
    static func utf8(_ file: [UInt8], from name: String?) throws(RegisterError) -> [UInt8] {
        if let marked = ByteOrderMark.charset(of: file), Iconv.utf8(file, from: marked) == nil {
            throw RegisterError(
                "the text breaks off in the middle of a character",
                hint: "the file is probably incomplete; copy or export it again")
        }
        guard !isUnicode(file) else { return SavedText.utf8(file) }
        if let name, let text = Iconv.utf8(file, from: name) { return text }
        if name == nil, firstDoubt(in: file) == nil { return SavedText.utf8(file) }
        throw RegisterError(
            name.map { "\"\($0)\" is not the file's character set" }
                ?? "the file is not in UTF-8, and its character set is unclear",
            hint: "choose the right spelling with --option charset=NAME: "
                + readings(of: file).map(\.label).joined(separator: ", "), option: "charset")
    }

    /// A doubtful word of the file, as each of the usual sets reads it.
    static func readings(of file: [UInt8]) -> [Field.Option] {
        guard !isUnicode(file),
            let at = firstDoubt(in: file) ?? file.firstIndex(where: { $0 > 127 })
        else { return [] }
        let before = file[..<at].suffix(sampleBytes).reversed().prefix { $0 >= 0x40 }.count
        let word = Array(file[(at - before)...].prefix(2 * sampleBytes).prefix { $0 >= 0x40 })
        return usual.compactMap { name in
            Iconv.utf8(word, from: name).map {
                (name, "\(name) (\(String(decoding: $0, as: UTF8.self)))")
            }
        }
    }

    private static func isUnicode(_ file: [UInt8]) -> Bool {
        ByteOrderMark.isUTF16(file) || String(validating: file, as: UTF8.self) != nil
    }

    private static func firstDoubt(in file: [UInt8]) -> Int? {
        file.indices.first { at in
            guard file[at] > 127 else { return false }
            let next = file[at...].dropFirst().prefix(2)
            // On a Macintosh these two are letters.
            if file[at] == apostrophe || file[at] == dash { return next.first ?? 0 > 0x60 }
            return !shared.contains(file[at]) || next.count { $0 > 127 } == 2
        }
    }
}
