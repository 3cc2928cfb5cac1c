/// One record of a CSV file.
package struct Row: Sendable {
    /// From 1, empty rows included, as a spreadsheet counts.
    package let number: Int
    package let cells: [String]
    /// As it stands in the file, in UTF-8 and without its line end.
    package let text: ArraySlice<UInt8>
}

/// Reads RFC 4180 with any separator and any line ends. It allows spaces around quoted cells.
package struct CSVReader {
    private let bytes: [UInt8]
    private let separator: UInt8
    private var at = 0
    private var number = 0

    private static let quote = UInt8(ascii: "\"")

    /// At the first row.
    package init(_ utf8: [UInt8], separator: UInt8) {
        bytes = utf8
        self.separator = separator
    }

    /// The next row that has any content.
    package mutating func next() throws(RegisterError) -> Row? {
        while at < bytes.count {
            number += 1
            let start = at
            var cells: [String] = []
            var column = 0
            repeat {
                column += 1
                let cell = try cell(column)
                // Spreadsheets save empty columns that were once formatted.
                if column <= RegisterLimits.columnsMax {
                    cells.append(cell)
                } else if !cell.isEmpty {
                    throw RegisterError(
                        "row \(number) has more than \(RegisterLimits.columnsMax) columns")
                }
            } while take(separator)
            let text = bytes[start..<at]
            _ = take(0x0d)
            _ = take(0x0a)
            if cells.contains(where: { !$0.isEmpty }) {
                return Row(number: number, cells: cells, text: text)
            }
        }
        return nil
    }

    private mutating func take(_ byte: UInt8) -> Bool {
        guard at < bytes.count, bytes[at] == byte else { return false }
        at += 1
        return true
    }

    private mutating func cell(_ column: Int) throws(RegisterError) -> String {
        var cell: [UInt8] = []
        while take(0x20) {}
        var isQuoted = take(Self.quote)
        while at < bytes.count, cell.count <= RegisterLimits.cellBytesMax {
            let byte = bytes[at]
            if !isQuoted, byte == separator || byte == 0x0d || byte == 0x0a { break }
            at += 1
            if isQuoted, byte == Self.quote, !take(Self.quote) {
                isQuoted = false
            } else {
                cell.append(byte)
            }
        }
        guard !isQuoted, cell.count <= RegisterLimits.cellBytesMax else {
            throw RegisterError(
                "row \(number), column \(column): "
                    + (isQuoted ? "a quotation mark is not closed" : "the cell is too long"),
                hint: "a cell may have \(RegisterLimits.cellBytesMax) bytes")
        }
        // `="007"` is how exports keep a spreadsheet from dropping zeros.
        if cell.count > 2, cell.starts(with: "=\"".utf8), cell.last == Self.quote {
            cell = Array(cell.dropFirst(2).dropLast())
        }
        return cell.isEmpty ? "" : SheetText.cleaned(cell)
    }
}
