import FHIR

/// Text in the encodings that editors and spreadsheet programs save.
package enum SavedText {
    /// What Excel and Windows save unless told otherwise. Files that declare Latin-1 mean it too,
    /// and browsers read them so.
    package static let windows = "windows-1252"

    /// The text in UTF-8, without a byte order mark. Text that is not Unicode is read as `windows`.
    ///
    /// - Parameter isWhole: `false` for the beginning of a file, which may end within a character.
    package static func utf8(_ bytes: [UInt8], isWhole: Bool = true) -> [UInt8] {
        let end = isWhole ? bytes.count : bytes.lastIndex { $0 < 0x80 } ?? 0
        let charset =
            ByteOrderMark.charset(of: bytes)
            ?? (String(validating: bytes[..<end], as: UTF8.self) == nil ? windows : "UTF-8")
        let text = charset == "UTF-8" ? bytes : Iconv.utf8(bytes, from: charset, isLossy: true)
        return ByteOrderMark.dropped(text ?? bytes)
    }
}
