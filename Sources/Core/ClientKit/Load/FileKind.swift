import FHIR

/// How `cairn load` treats a file, judged by its name and first bytes.
package enum FileKind: Hashable, Sendable {
    /// A Bundle that is POSTed as it is.
    case batch, transaction
    /// Another Bundle, or an array of resources: each resource by itself.
    case bundle
    /// One resource, or an invalid `.json` file, which is then reported as a bad resource.
    case resource
    /// One resource on each line.
    case lines
    /// Anything else: a Binary and a DocumentReference.
    case document

    /// Bytes to inspect. A Bundle's `type` nearly always precedes its entries.
    static let peekBytes = 4096

    /// Looks at the file; reads it whole where a JSON file's first bytes leave its kind open.
    /// A `.json` file is never a document: a broken resource must not be stored as an attachment.
    package static func of(path: String) throws(ClientError) -> FileKind {
        let name = path.lowercased()
        let isNDJSON = name.hasSuffix(".ndjson") || name.hasSuffix(".jsonl")
        let isJSON = isNDJSON || name.hasSuffix(".json")
        let head = ByteOrderMark.dropped(try OpenFile(path).read(max: peekBytes))
        let firstLine = head.drop(while: JSONPeek.isSpace).prefix { $0 != 0x0a && $0 != 0x0d }
        if isJSON, firstLine.first == UInt8(ascii: "[") { return .bundle }
        // Indented JSON is read as JSON, whatever the file's name.
        if isNDJSON, !firstLine.elementsEqual("{".utf8) { return .lines }
        var peek = JSONPeek(head)
        let found = peek.members(["resourceType", "type"])
        guard isJSON || found["resourceType"] != nil else { return .document }
        if try hasSeveralObjects(path) { return .lines }
        if let kind = kind(resourceType: found["resourceType"], type: found["type"]) {
            return kind
        }
        return of(json: try OpenFile(path).readAll(max: Loader.jsonBytesMax))
    }

    /// Whether the first line ends with `}` and the next begins with `{`, as in no JSON text.
    private static func hasSeveralObjects(_ path: String) throws(ClientError) -> Bool {
        let file = try OpenFile(path)
        var last = UInt8?.none
        var hasLineEnded = false
        for start in stride(from: 0, to: min(file.sizeBytes, Loader.jsonBytesMax), by: peekBytes) {
            for byte in try file.read(at: start, max: peekBytes) {
                if JSONPeek.isSpace(byte) {
                    if last != nil, byte == 0x0a || byte == 0x0d { hasLineEnded = true }
                } else if hasLineEnded {
                    return last == UInt8(ascii: "}") && byte == UInt8(ascii: "{")
                } else {
                    last = byte
                }
            }
        }
        return false
    }

    static func of(json whole: [UInt8]) -> FileKind {
        guard let root = try? JSONDocument(input: whole).root else { return .resource }
        return kind(resourceType: root["resourceType"]?.string, type: root["type"]?.string ?? "")
            ?? .resource
    }

    private static func kind(resourceType: String?, type: String?) -> FileKind? {
        guard let resourceType else { return nil }
        guard resourceType == "Bundle" else { return .resource }
        guard let type else { return nil }
        switch type {
        case "batch": return .batch
        case "transaction": return .transaction
        default: return .bundle
        }
    }
}

/// Reads string members at the top of a JSON object whose end may be cut off.
struct JSONPeek {
    private let bytes: [UInt8]
    private var at = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    static func isSpace(_ byte: UInt8) -> Bool {
        byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09
    }

    /// The values of the named members that precede the cut. An escape ends the search, since the
    /// wanted names and values have none.
    mutating func members(_ names: Set<String>) -> [String: String] {
        var found = [String: String]()
        skipSpace()
        guard take("{") else { return found }
        while found.count < names.count, let name = string(), take(":") {
            if names.contains(name), peek() == UInt8(ascii: "\"") {
                guard let value = string() else { break }
                found[name] = value
            } else {
                guard skipValue() else { break }
            }
            guard take(",") else { break }
        }
        return found
    }

    private func peek() -> UInt8? { at < bytes.count ? bytes[at] : nil }

    private mutating func skipSpace() {
        while let byte = peek(), JSONPeek.isSpace(byte) { at += 1 }
    }

    private mutating func take(_ mark: Unicode.Scalar) -> Bool {
        skipSpace()
        guard peek() == UInt8(ascii: mark) else { return false }
        at += 1
        skipSpace()
        return true
    }

    private mutating func string() -> String? {
        guard peek() == UInt8(ascii: "\"") else { return nil }
        let start = at + 1
        at = start
        while let byte = peek(), byte != UInt8(ascii: "\"") {
            if byte == UInt8(ascii: "\\") { return nil }
            at += 1
        }
        guard at < bytes.count else { return nil }
        defer { at += 1 }
        return String(decoding: bytes[start..<at], as: UTF8.self)
    }

    /// Skips one value; false if it is cut off.
    private mutating func skipValue() -> Bool {
        var depth = 0
        var inString = false
        while let byte = peek() {
            if inString {
                if byte == UInt8(ascii: "\\") {
                    at += 1
                } else if byte == UInt8(ascii: "\"") {
                    inString = false
                }
            } else {
                switch byte {
                case UInt8(ascii: "\""): inString = true
                case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
                case UInt8(ascii: "}"), UInt8(ascii: "]"), UInt8(ascii: ","):
                    if depth == 0 { return true }
                    if byte != UInt8(ascii: ",") { depth -= 1 }
                default: break
                }
            }
            at += 1
        }
        return false
    }
}
