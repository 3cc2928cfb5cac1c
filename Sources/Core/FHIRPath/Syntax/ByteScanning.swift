extension ArraySlice<UInt8> {
    /// Consumes `text` if the bytes start with it.
    mutating func skip(_ text: String) -> Bool {
        guard starts(with: text.utf8) else { return false }
        removeFirst(text.utf8.count)
        return true
    }

    /// Consumes and returns the longest prefix of such bytes.
    mutating func take(while matches: (UInt8) -> Bool) -> ArraySlice<UInt8> {
        let taken = prefix(while: matches)
        removeFirst(taken.count)
        return taken
    }

    /// Consumes `separator` and a number of exactly `digits` digits, or nothing.
    mutating func number(after separator: String = "", digits: Int, radix: Int = 10) -> Int? {
        var rest = self
        guard rest.skip(separator), rest.count >= digits,
            rest.prefix(digits).allSatisfy({ $0.isDigit || $0.isLetter }),
            let value = Int(String(utf8: rest.prefix(digits)), radix: radix)
        else { return nil }
        self = rest.dropFirst(digits)
        return value
    }
}

extension UInt8 {
    var isDigit: Bool { self &- 0x30 < 10 }
    var isLetter: Bool { (self | 0x20) &- 0x61 < 26 }
    var isBlank: Bool { self == 0x20 || self == 0x09 || self == 0x0A || self == 0x0D }
}
