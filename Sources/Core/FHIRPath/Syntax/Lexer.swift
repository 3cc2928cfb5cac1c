/// Splits an expression into tokens.
struct Lexer {
    enum Token {
        /// An identifier or a keyword.
        case word(String)
        /// An identifier in backticks, which is never a keyword.
        case delimited(String)
        case literal(FHIRPathValue)
        case symbol(String)
        case end
    }

    private static let symbols = ["<=", ">=", "!=", "!~"] + "()[]{}.,+-*/&|<>=~%$".map(String.init)

    private var rest: ArraySlice<UInt8>
    /// Where the last token starts, counted from 1.
    private(set) var position = 1

    init(_ text: String) { rest = Array(text.utf8)[...] }

    mutating func next() throws(FHIRPathError) -> Token {
        try skipBlanksAndComments()
        guard let first = rest.first else { return .end }
        if first.isDigit { return .literal(try number()) }
        let word = rest.take { $0.isLetter || $0.isDigit || $0 == UInt8(ascii: "_") }
        if !word.isEmpty { return .word(String(utf8: word)) }
        if rest.skip("'") { return .literal(.string(try quoted(until: "'"))) }
        if rest.skip("`") { return .delimited(try quoted(until: "`")) }
        if rest.skip("@") {
            guard let value = FHIRPathTemporal(scanning: &rest) else {
                throw .syntax("invalid date or time; expected @2024-01-31 or @T14:30", at: position)
            }
            return .literal(.temporal(value))
        }
        for symbol in Self.symbols where rest.skip(symbol) { return .symbol(symbol) }
        throw .syntax("unexpected character", at: position)
    }

    private mutating func skipBlanksAndComments() throws(FHIRPathError) {
        while true {
            _ = rest.take(while: \.isBlank)
            position = rest.startIndex + 1
            if rest.skip("//") {
                _ = rest.take { $0 != 0x0A && $0 != 0x0D }
            } else if rest.skip("/*") {
                while !rest.skip("*/") {
                    guard rest.popFirst() != nil else {
                        throw .syntax("unterminated comment; expected */", at: position)
                    }
                }
            } else {
                return
            }
        }
    }

    private mutating func number() throws(FHIRPathError) -> FHIRPathValue {
        var text = String(utf8: rest.take(while: \.isDigit))
        if rest.dropFirst().first?.isDigit == true, rest.skip(".") {
            text += "." + String(utf8: rest.take(while: \.isDigit))
            if let value = ExactDecimal(text) { return .decimal(value) }
        } else if let value = Int(text), value <= -Int(Int32.min) {
            return .integer(value)
        }
        throw .syntax("the number is out of range; an Integer has 32 bits", at: position)
    }

    private mutating func quoted(until quote: Unicode.Scalar) throws(FHIRPathError) -> String {
        var length = 0
        while let byte = rest.dropFirst(length).first {
            if byte == UInt8(ascii: quote) {
                defer { rest.removeFirst(length + 1) }
                return TextCodec.unescaped(rest.prefix(length))
            }
            length += byte == UInt8(ascii: "\\") ? 2 : 1
        }
        throw .syntax("unterminated text; expected \(quote)", at: position)
    }
}
