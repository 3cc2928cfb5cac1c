import TestSupport

/// The rows of a table of the query index, as literals, and commands that change one bit of them.
struct FlippedRows {
    let table: String
    let columns: [String]
    private let values: [[String]]

    init(of table: String, where condition: String, in index: SealedIndex) throws {
        self.table = table
        columns = try index.columns(of: table)
        values = try index.rows(of: table, where: condition)
    }

    /// The command that changes one bit of a column in some row; `nil` where no row has one.
    func flip(_ column: Int, _ random: inout SeededGenerator) -> String? {
        for row in values.shuffled(using: &random) {
            guard let other = FlippedRows.flipped(row[column], &random) else { continue }
            let place = zip(columns, row).map { "\($0) IS \($1)" }.joined(separator: " AND ")
            return "UPDATE \(table) SET \(columns[column]) = \(other) WHERE \(place)"
        }
        return nil
    }

    /// A literal as `quote` writes it, with one bit changed; `nil` for NULL and empty values, and
    /// where the bit would make no text.
    private static func flipped(_ literal: String, _ random: inout SeededGenerator) -> String? {
        if let number = Int64(literal) {
            return "\(number ^ (1 << Int64.random(in: 0..<63, using: &random)))"
        }
        var text = Array(literal.utf8)
        let isBlob = literal.hasPrefix("X'")
        let first = isBlob ? 2 : 1
        guard literal.hasSuffix("'"), text.count > first + 1 else { return nil }
        let place = Int.random(in: first..<text.count - 1, using: &random)
        if isBlob {
            guard let digit = Int(String(UnicodeScalar(text[place])), radix: 16) else { return nil }
            let other = digit ^ (1 << Int.random(in: 0..<4, using: &random))
            text[place] = Array(String(other, radix: 16, uppercase: true).utf8)[0]
        } else {
            text[place] ^= 1 << UInt8.random(in: 0..<6, using: &random)
            guard text[place] >= 0x20, text[place] < 0x7f, text[place] != 0x27 else { return nil }
        }
        return String(decoding: text, as: UTF8.self)
    }
}
