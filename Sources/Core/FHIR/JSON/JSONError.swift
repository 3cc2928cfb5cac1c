/// Why a text is not acceptable JSON, and where. It never quotes the text: that is patient data.
package struct JSONError: Error, Equatable, Sendable, CustomStringConvertible {
    /// What is wrong.
    package enum Reason: String, Sendable {
        case empty = "the text is empty"
        case tooLarge = "the text exceeds the size limit"
        case tooDeep = "values are nested deeper than the limit"
        case tooMany = "more values than the limit allows"
        case unexpectedEnd = "the text ends inside a value; it may be truncated"
        case unexpectedByte = "unexpected character"
        case trailingContent = "unexpected text after the end of the value"
        case badLiteral = "expected true, false, null or a string in double quotes"
        case badNumber = "malformed number"
        case badEscape = "invalid escape sequence; write a backslash as \\\\"
        case loneSurrogate = "unpaired surrogate in a \\u escape"
        case controlCharacter = "unescaped line break, tab or control character in a string"
        case invalidUTF8 = "the text is not valid UTF-8; save it as UTF-8"
        case duplicateKey = "duplicate key in an object"
    }

    /// What is wrong.
    package let reason: Reason
    /// Offset of the first offending byte.
    package let position: Int
    /// What the grammar allows at `position`.
    private let expected: String?
    private var place: TextPosition?
    private var mistake: String?

    /// A reason and the offset of the first offending byte.
    package init(_ reason: Reason, at position: Int, expected: String? = nil) {
        self.reason = reason
        self.position = position
        self.expected = expected
    }

    /// Compares reason and offset; the rest explains them.
    package static func == (left: JSONError, right: JSONError) -> Bool {
        left.reason == right.reason && left.position == right.position
    }

    /// Line, column and cause.
    package var description: String { description(linesAbove: 0) }

    /// The same for a text that starts further down in its file.
    package func description(linesAbove: Int) -> String {
        let at = place.map { " at \($0.below(lines: linesAbove))" } ?? ""
        let cause = mistake ?? expected.map { "expected \($0)" } ?? reason.rawValue
        return "invalid JSON\(at): \(cause)"
    }

    /// Adds what only the text can tell: line, column, and which common mistake it is.
    func explained(by text: [UInt8]) -> JSONError {
        var error = self
        error.place = TextPosition(of: position, in: text)
        if ByteOrderMark.isUTF16(text) {
            error.mistake = "the text is UTF-16; save it as UTF-8"
        } else if reason == .unexpectedByte || reason == .trailingContent {
            let before = text[..<position].last { !ASCII.isBlank($0) }
            error.mistake = Self.mistake(in: text[position...], after: before)
        }
        return error
    }

    private static func mistake(in rest: ArraySlice<UInt8>, after before: UInt8?) -> String? {
        func starts(_ marks: String...) -> Bool { marks.contains { rest.starts(with: $0.utf8) } }
        if before == UInt8(ascii: ",") {
            if starts("}") { return "trailing comma before `}`" }
            if starts("]") { return "trailing comma before `]`" }
        }
        if starts("//", "/*", "#") { return "JSON does not allow comments" }
        if starts("```") { return "remove the Markdown code fence around the JSON" }
        if starts("'", "‘", "’", "“", "”") { return "strings need straight double quotes" }
        if starts("\u{a0}") { return "replace the non-breaking space with a plain space" }
        if starts("<"), before == nil { return "the text is XML or HTML" }
        return nil
    }
}
