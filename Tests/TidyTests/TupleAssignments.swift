/// Statements that assign several values at once, such as `(a, b) = (1, 2)`. A swap is allowed, and
/// so is taking apart a tuple that a call returns.
enum TupleAssignments {
    static func findings(in file: SourceFile) -> [Finding] {
        let code = SwiftCode(blanked: file.code)
        let bytes = code.bytes
        return bytes.indices.compactMap { start in
            guard bytes[start] == UInt8(ascii: "("), beginsStatement(start, in: bytes),
                let left = tuple(at: start, in: bytes),
                let open = value(after: left.end, in: bytes),
                let right = tuple(at: open, in: bytes),
                left.parts.count == right.parts.count, left.parts.sorted() != right.parts.sorted(),
                endsStatement(right.end, in: bytes)
            else { return nil }
            return Finding(
                path: file.path, line: code.line(at: start), what: "write one assignment a line")
        }
    }

    private static func beginsStatement(_ open: Int, in bytes: [UInt8]) -> Bool {
        guard open == 0 || " \n".utf8.contains(bytes[open - 1]) else { return false }
        let line = bytes[..<open].reversed().prefix { $0 != UInt8(ascii: "\n") }.reversed()
        let words = String(decoding: line, as: UTF8.self).split(separator: " ")
        guard let last = words.last else { return true }
        // After any other colon, the parentheses are a type.
        let isCase = last.hasSuffix(":") && ["case", "default:"].contains(words[0])
        return isCase || ["let", "var", "in", "{"].contains(last)
    }

    /// The elements between the parentheses that open here; `nil` unless there are several.
    private static func tuple(at open: Int, in bytes: [UInt8]) -> (parts: [String], end: Int)? {
        var parts: [[UInt8]] = [[]]
        var depth = 0
        for position in (open + 1)..<bytes.count {
            let byte = bytes[position]
            if "([{".utf8.contains(byte) { depth += 1 }
            if ")]}".utf8.contains(byte) { depth -= 1 }
            if depth < 0 {
                let texts = parts.map { String(decoding: $0, as: UTF8.self) }
                return texts.count > 1 ? (texts, position + 1) : nil
            }
            if depth == 0, byte == UInt8(ascii: ",") {
                parts.append([])
            } else if !" \n".utf8.contains(byte) {
                parts[parts.count - 1].append(byte)
            }
        }
        return nil
    }

    /// Where a parenthesis opens the value that is assigned after this place.
    private static func value(after end: Int, in bytes: [UInt8]) -> Int? {
        guard [" =", ": "].contains(where: { bytes[end...].starts(with: $0.utf8) }) else {
            return nil
        }
        let next = String(decoding: bytes[end...].prefix(200), as: UTF8.self)
        let assignment = next.prefixMatch(of: /(?:: \([^=\n]*\))? =\s+(?:try |await )*\(/)
        return assignment.map { end + $0.output.utf8.count - 1 }
    }

    /// False if the parentheses are only the start of a longer expression.
    private static func endsStatement(_ end: Int, in bytes: [UInt8]) -> Bool {
        let rest = bytes[end...].drop { $0 == UInt8(ascii: " ") }
        let next = rest.first { !" \n".utf8.contains($0) }
        return rest.first.map("\n}".utf8.contains) != false && next != UInt8(ascii: "?")
    }
}
