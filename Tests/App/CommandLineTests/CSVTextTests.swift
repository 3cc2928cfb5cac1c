import CLIKit
import TestSupport
import Testing

@Suite("CSV fields")
struct CSVTextTests {
    private static let signs = "=+-@＝＋－＠".unicodeScalars
    private static let blanks = " \t\r\n\u{a0}\u{3000}\u{feff}".unicodeScalars
    /// With marks that join a neighbouring comma or quote into one `Character`.
    private static let alphabet =
        Array(signs) + Array(blanks) + Array("\"\"',;.--0179aÄ(\u{301}\u{600}".unicodeScalars)

    /// The records of RFC 4180. Outside quotes it also splits where other dialects do.
    private static func read(_ file: String) -> [[String]] {
        var records: [[String]] = []
        var record: [String] = []
        var cell = ""
        var isQuoted = false
        var previous: Unicode.Scalar?
        for scalar in file.unicodeScalars {
            if scalar == "\"" {
                if !isQuoted, previous == "\"" { cell.unicodeScalars.append(scalar) }
                isQuoted.toggle()
            } else if isQuoted || !",;\t\r\n".unicodeScalars.contains(scalar) {
                cell.unicodeScalars.append(scalar)
            } else {
                record.append(cell)
                cell = ""
                if scalar == "\r" || scalar == "\n" {
                    records.append(record)
                    record = []
                }
            }
            previous = scalar
        }
        return records
    }

    /// What a reader should get for a text.
    private static func cell(_ text: String, _ style: CSVText.Style) -> String {
        guard let first = text.unicodeScalars.first else { return "" }
        let start = text.unicodeScalars.first { !blanks.contains($0) }
        let number = /-[0-9]+(?:\.[0-9]+)?/.matchingSemantics(.unicodeScalar)
        let isFormula =
            start.map { signs.contains($0) } == true && text.wholeMatch(of: number) == nil
        let isConverted = style == .label && !first.properties.isAlphabetic
        return isFormula || first.value < 0x20 || isConverted ? "'" + text : text
    }

    @Test(arguments: CSVText.Style.allCases)
    func anyTextIsReadBackAndStartsNoFormula(style: CSVText.Style) throws {
        var random = SeededGenerator()
        func text() -> String {
            var text = ""
            for _ in 0..<Int.random(in: 0...5, using: &random) {
                let index = Int.random(in: Self.alphabet.indices, using: &random)
                text.unicodeScalars.append(Self.alphabet[index])
            }
            return text
        }
        let known = ["-7", "-2.5", "-2+3", "-", "-1.", "10-19", " =A1"]
        for row in [known] + (0..<1_000).map({ _ in [text(), text(), text()] }) {
            let line = row.map { CSVText.field($0, style) }.joined(separator: ",") + "\n"
            let expected = row.map { Self.cell($0, style) }
            try #require(Self.read(line) == [expected])
        }
    }
}
