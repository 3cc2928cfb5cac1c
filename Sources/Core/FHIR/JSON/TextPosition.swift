/// A place in a text as an editor shows it: both counted from 1, columns in Unicode scalars.
package struct TextPosition: Equatable, Sendable, CustomStringConvertible {
    /// The line. LF, CRLF and CR each end one.
    package private(set) var line = 1
    /// The column.
    package private(set) var column = 1

    /// The place of the byte at `offset`.
    init(of offset: Int, in text: [UInt8]) {
        var previous: UInt8 = 0
        for byte in text.prefix(offset) {
            if byte == 0x0d || byte == 0x0a {
                if byte == 0x0d || previous != 0x0d { line += 1 }
                column = 1
            } else if byte & 0xc0 != 0x80 {
                column += 1
            }
            previous = byte
        }
    }

    /// The same place in a file where the text has `lines` lines above it.
    package func below(lines: Int) -> TextPosition {
        var moved = self
        moved.line += lines
        return moved
    }

    /// `line 3, column 7`.
    package var description: String { "line \(line), column \(column)" }
}
