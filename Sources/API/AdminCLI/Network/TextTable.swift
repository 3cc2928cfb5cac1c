import CLIKit

/// Columns for a terminal.
enum TextTable {
    /// The first row is the heading. Columns from `figuresFrom` on are aligned to the right.
    static func lines(_ rows: [[String]], figuresFrom: Int) -> [String] {
        let rows = rows.map { $0.map(TerminalText.escaped) }
        let widths = (rows.first ?? []).indices.map { column in
            rows.map { $0[column].count }.max() ?? 0
        }
        return rows.map { row in
            row.enumerated().map { column, cell in
                let padding = String(repeating: " ", count: widths[column] - cell.count)
                return column < figuresFrom ? cell + padding : padding + cell
            }.joined(separator: "  ")
        }
    }
}
