/// An entry of a PO file. `Scripts/translations.py --check` has validated the file.
struct POEntry {
    private var fields: [(keyword: String, bytes: [UInt8])] = []
    private(set) var isFuzzy = false
    /// Whether its references name a JavaScript file.
    private(set) var isInScript = false

    subscript(keyword: String) -> String? {
        fields.first { $0.keyword == keyword }.map { String(decoding: $0.bytes, as: UTF8.self) }
    }

    var translations: [String] {
        fields.filter { $0.keyword.hasPrefix("msgstr") }
            .map { String(decoding: $0.bytes, as: UTF8.self) }
    }

    private var isComplete: Bool { fields.last?.keyword.hasPrefix("msgstr") == true }

    static func all(in text: String) -> [POEntry] {
        var entries = [POEntry]()
        var entry = POEntry()
        for line in Array(text.utf8).split(whereSeparator: { $0 == 0x0a || $0 == 0x0d }) {
            if entry.isComplete, line.first != quote, !line.starts(with: "msgstr".utf8) {
                entries.append(entry)
                entry = POEntry()
            }
            entry.read(line)
        }
        return entry.isComplete ? entries + [entry] : entries
    }

    private static let quote = UInt8(ascii: "\"")

    private mutating func read(_ line: ArraySlice<UInt8>) {
        if line.first == UInt8(ascii: "#") {
            let comment = String(decoding: line, as: UTF8.self)
            if comment.hasPrefix("#,"), comment.contains("fuzzy") { isFuzzy = true }
            if comment.hasPrefix("#:"), comment.contains(".js") { isInScript = true }
            // An obsolete entry's flags are not those of the next one.
            if comment.hasPrefix("#~") { self = POEntry() }
            return
        }
        guard let start = line.firstIndex(of: Self.quote), let end = line.lastIndex(of: Self.quote),
            start < end
        else { return }
        if start > line.startIndex || fields.isEmpty {
            fields.append(
                (String(decoding: line[..<start].prefix { $0 > 0x20 }, as: UTF8.self), []))
        }
        fields[fields.count - 1].bytes += Self.unescaped(line[(start + 1)..<end])
    }

    private static func unescaped(_ text: ArraySlice<UInt8>) -> [UInt8] {
        var rest = text
        var bytes = [UInt8]()
        while let slash = rest.dropLast().firstIndex(of: UInt8(ascii: "\\")) {
            bytes += rest[..<slash]
            let next = rest[slash + 1]
            bytes.append(next == UInt8(ascii: "n") ? 0x0a : next == UInt8(ascii: "t") ? 0x09 : next)
            rest = rest[(slash + 2)...]
        }
        return bytes + rest
    }
}
