/// Text as a CSV field that no spreadsheet evaluates.
enum CSVText {
    private static let quote = UInt8(ascii: "\"")

    /// Puts an apostrophe before what could start a formula, since quotation marks alone do not
    /// stop one. The empty string is quoted, to tell it from null.
    static func append(_ text: UnsafeBufferPointer<UInt8>, to bytes: inout [UInt8]) {
        let isFormula = isFormula(text)
        guard isFormula || text.isEmpty || text.contains(where: needsQuotes) else {
            return bytes.append(contentsOf: text)
        }
        bytes.append(quote)
        if isFormula { bytes.append(UInt8(ascii: "'")) }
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
