import Vault

/// An element of an S3 service's answer: text, or further elements.
///
/// A strict reader of the small part of XML 1.0 that these answers use, within limits: it comes
/// from a service that may lie. Attributes are passed over. There are no document types, so no
/// entities beyond the five and numbers; processing instructions, comments and CDATA are refused.
struct XMLElement: Equatable {
    let name: String
    private(set) var text = ""
    private(set) var children: [XMLElement] = []

    private static let depthMax = 8
    /// A listing has seven for each of 1,000 keys.
    private static let countMax = 20_000

    init(name: String) { self.name = name }

    /// The text of the first child of that name.
    subscript(name: String) -> String? { children.first { $0.name == name }?.text }

    /// Parses a document; `nil` if it is malformed or outside the supported subset.
    init?(document: [UInt8]) {
        guard String(validating: document, as: UTF8.self) != nil else { return nil }
        var reader = Reader(rest: document[...])
        reader.skipBlanks()
        if reader.skip("<?xml ") { guard reader.take(until: "?>") != nil else { return nil } }
        reader.skipBlanks()
        guard reader.skip("<"), let root = reader.element(depth: 1) else { return nil }
        reader.skipBlanks()
        guard reader.rest.isEmpty else { return nil }
        self = root
    }

    private struct Reader {
        var rest: ArraySlice<UInt8>
        private var count = 0

        init(rest: ArraySlice<UInt8>) { self.rest = rest }

        mutating func skip(_ text: StaticString) -> Bool {
            let bytes = UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
            guard rest.starts(with: bytes) else { return false }
            rest = rest.dropFirst(bytes.count)
            return true
        }

        mutating func skipBlanks() {
            rest = rest.drop { [0x20, 0x09, 0x0a, 0x0d].contains($0) }
        }

        /// Consumes and returns the bytes before `mark`, and skips it; `nil` if it is absent.
        mutating func take(until mark: String) -> ArraySlice<UInt8>? {
            let mark = Array(mark.utf8)
            var position = rest.startIndex
            while position + mark.count <= rest.endIndex {
                if rest[position] == mark[0], rest[position...].starts(with: mark) {
                    defer { rest = rest[(position + mark.count)...] }
                    return rest[..<position]
                }
                position += 1
            }
            return nil
        }

        /// An element whose `<` was read.
        mutating func element(depth: Int) -> XMLElement? {
            count += 1
            guard depth <= depthMax, count <= countMax, let name = name() else { return nil }
            var element = XMLElement(name: name)
            guard let isClosed = attributes() else { return nil }
            if isClosed { return element }
            var text: [UInt8] = []
            while true {
                let part = rest.prefix { $0 != UInt8(ascii: "<") }
                rest = rest.dropFirst(part.count)
                guard let plain = Self.plain(part) else { return nil }
                text += plain
                if skip("</") {
                    guard self.name() == name else { return nil }
                    skipBlanks()
                    guard skip(">") else { return nil }
                    // Blanks between elements are no text.
                    if element.children.isEmpty {
                        element.text = String(decoding: text, as: UTF8.self)
                    }
                    return element
                }
                guard skip("<"), let child = self.element(depth: depth + 1) else { return nil }
                element.children.append(child)
            }
        }

        private mutating func name() -> String? {
            let name = rest.prefix {
                switch $0 {
                case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x3a, 0x5f: true
                default: false
                }
            }
            rest = rest.dropFirst(name.count)
            return name.isEmpty ? nil : String(decoding: name, as: UTF8.self)
        }

        /// Skips attributes. Returns whether the tag is self-closing.
        private mutating func attributes() -> Bool? {
            while true {
                skipBlanks()
                if skip("/>") { return true }
                if skip(">") { return false }
                guard name() != nil, skip("=") else { return nil }
                if skip("\"") {
                    guard take(until: "\"") != nil else { return nil }
                } else {
                    guard skip("'"), take(until: "'") != nil else { return nil }
                }
            }
        }

        /// Text with its references resolved.
        private static func plain(_ text: ArraySlice<UInt8>) -> [UInt8]? {
            guard text.contains(UInt8(ascii: "&")) else { return Array(text) }
            var reader = Reader(rest: text)
            var plain: [UInt8] = []
            while let before = reader.take(until: "&") {
                guard let name = reader.take(until: ";"), let scalar = scalar(name) else {
                    return nil
                }
                plain += Array(before) + Array(String(scalar).utf8)
            }
            return plain + Array(reader.rest)
        }

        private static func scalar(_ name: ArraySlice<UInt8>) -> Character? {
            let name = String(decoding: name, as: UTF8.self)
            let known: [String: Character] = [
                "amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'",
            ]
            if let character = known[name] { return character }
            guard name.hasPrefix("#"), name.utf8.count <= 9 else { return nil }
            let number = name.dropFirst()
            let value =
                number.hasPrefix("x") ? UInt32(number.dropFirst(), radix: 16) : UInt32(number)
            return value.flatMap(Unicode.Scalar.init).map(Character.init)
        }
    }
}
