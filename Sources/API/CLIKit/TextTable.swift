/// Columns for a terminal.
package enum TextTable {
    /// One line for each row, with two spaces between columns. Control characters are escaped
    /// before the widths are measured. Rows may differ in length.
    ///
    /// - Parameters:
    ///   - figuresFrom: the first of the columns that are aligned to the right.
    ///   - widthsMin: for a table that is printed page by page, so that its columns stay in place.
    package static func lines(
        _ rows: [[String]], figuresFrom: Int = .max, widthsMin: [Int] = []
    ) -> [String] {
        let rows = rows.map { $0.map(TerminalText.escaped) }
        var widths = widthsMin
        for row in rows {
            widths += repeatElement(0, count: max(row.count - widths.count, 0))
            for (column, cell) in row.enumerated() {
                widths[column] = max(widths[column], cell.count)
            }
        }
        return rows.map { row in
            row.enumerated().map { column, cell in
                let padding = String(repeating: " ", count: widths[column] - cell.count)
                if column >= figuresFrom { return padding + cell }
                return column == row.count - 1 ? cell : cell + padding
            }.joined(separator: "  ")
        }
    }
}
