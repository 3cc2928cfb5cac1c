/// Text as a CSV field (RFC 4180) that no spreadsheet evaluates.
///
/// What could start a formula gets a leading apostrophe, since quotation marks alone do not stop
/// one. A negative number such as `-2.5` is no formula.
package enum CSVText {
    /// How a field is marked as text.
    package enum Style: Sendable, CaseIterable {
        /// With quotation marks only where they are needed.
        case plain
        /// Always with quotation marks.
        case quoted
        /// Quoted, and with an apostrophe unless it starts with a letter. Otherwise a spreadsheet
        /// would read the code 007 as a number, or the age band 10-19 as a date.
        case label
    }

    private static let quote = UInt8(ascii: "\"")

    /// The field for a text; empty for `nil` and for the empty string.
    package static func field(_ text: String?, _ style: Style = .plain) -> String {
        guard var text, !text.isEmpty else { return "" }
        var bytes: [UInt8] = []
        text.withUTF8 { append($0, style, to: &bytes) }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Appends the field for a text in UTF-8. The empty string is quoted, to tell it from null.
    package static func append(
        _ text: UnsafeBufferPointer<UInt8>, _ style: Style = .plain, to bytes: inout [UInt8]
    ) {
        let isMarked =
            isFormula(text)
            || (style == .label && String(decoding: text, as: UTF8.self).first?.isLetter == false)
        guard isMarked || style != .plain || text.isEmpty || text.contains(where: needsQuotes)
        else { return bytes.append(contentsOf: text) }
        bytes.append(quote)
        if isMarked { bytes.append(UInt8(ascii: "'")) }
        for byte in text {
            if byte == quote { bytes.append(quote) }
            bytes.append(byte)
        }
        bytes.append(quote)
    }

    /// Also the delimiters of other dialects, which readers guess and spreadsheets split at.
    private static func needsQuotes(_ byte: UInt8) -> Bool {
        byte < 0x20 || byte == quote || byte == UInt8(ascii: ",") || byte == UInt8(ascii: ";")
    }

    private static func isFormula(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
        // Letters and digits settle nearly every field.
        guard let first = text.first, first &- 0x30 >= 10, (first | 0x20) &- 0x61 >= 26 else {
            return false
        }
        if first < 0x20 { return true }
        // Spreadsheets may trim a field first, and East Asian ones read full-width signs.
        let start = String(decoding: text, as: UTF8.self).unicodeScalars.first {
            $0.value > 0x20 && $0 != "\u{feff}" && !$0.properties.isWhitespace
        }
        return start.map("=+-@＝＋－＠".unicodeScalars.contains) == true && !isNegativeNumber(text)
    }

    private static func isNegativeNumber(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
        let parts = text.dropFirst().split(
            separator: UInt8(ascii: "."), maxSplits: 1, omittingEmptySubsequences: false)
        return text.first == UInt8(ascii: "-")
            && parts.allSatisfy { !$0.isEmpty && $0.allSatisfy { $0 &- 0x30 < 10 } }
    }
}
