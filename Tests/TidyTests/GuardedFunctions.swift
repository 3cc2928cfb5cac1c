/// Locks whose value is a function, alone or in an optional or a tuple. Each `withLock` writes it
/// back inside two more thunks, until calling it overflows the stack. A function in a struct or in
/// a collection is safe.
enum GuardedFunctions {
    /// The names that a file gives to function types.
    static func aliases(in file: SourceFile) -> [String] {
        guard file.mentions("typealias ") else { return [] }
        return SwiftCode(blanked: file.code).offsets(of: "typealias ").compactMap { start in
            let text = String(decoding: file.code[start...].prefix(400), as: UTF8.self)
            let function = /typealias (\w+) =\s+(?:@Sendable|\([^\n]*\)[a-z ]*->)/
            return text.prefixMatch(of: function).map { String($0.output.1) }
        }
    }

    /// - Parameter aliases: those of all files.
    static func findings(in file: SourceFile, aliases: Set<String>) -> [Finding] {
        let code = SwiftCode(blanked: file.code)
        return ["Mutex<", "Watched<"].filter(file.mentions).flatMap { lock in
            code.offsets(of: lock).compactMap { start -> Finding? in
                let value = SwiftCode(blanked: argument(at: start + lock.utf8.count, file.code))
                let hasAlias = value.words.contains { word in
                    aliases.contains(word.text) && !declaresType(word.text, in: file)
                }
                guard hasAlias || !value.offsets(of: "->").isEmpty else { return nil }
                return Finding(
                    path: file.path, line: code.line(at: start),
                    what: "put a struct around the function that this lock holds")
            }
        }
    }

    private static func declaresType(_ name: String, in file: SourceFile) -> Bool {
        ["struct", "class", "enum"].contains { file.mentions("\($0) \(name)") }
    }

    /// A generic argument up to its `>`, without what is in collections and other generic types.
    private static func argument(at start: Int, _ bytes: [UInt8]) -> [UInt8] {
        var kept: [UInt8] = []
        var depth = 0
        for position in start..<bytes.count {
            let byte = bytes[position]
            if "<[".utf8.contains(byte) { depth += 1 }
            if ">]".utf8.contains(byte), bytes[position - 1] != UInt8(ascii: "-") { depth -= 1 }
            if depth < 0 { break }
            if depth == 0 { kept.append(byte) }
        }
        return kept
    }
}
