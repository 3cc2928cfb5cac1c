/// The separators that MSH-1 and MSH-2 declare, and the character set of the message.
struct Encoding: Sendable {
    var field = UInt8(ascii: "|")
    var component = UInt8(ascii: "^")
    var repetition = UInt8(ascii: "~")
    /// The escape character. If MSH-2 is too short to declare one, it is 0xFF, which never occurs
    /// in UTF-8.
    var escape = UInt8(ascii: "\\")
    var subcomponent = UInt8(ascii: "&")
    var charset = Charset.utf8

    /// The letters of the escape sequences for the separators.
    var escapes: [(letter: UInt8, separator: UInt8)] {
        Array(zip("FSRET".utf8, [field, component, repetition, escape, subcomponent]))
    }

    /// Resolves escape sequences. An escape character that starts none stays as it is.
    func unescaped(_ bytes: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        guard bytes.contains(escape) else { return bytes }
        var result = [UInt8]()
        var rest = bytes
        while let byte = rest.popFirst() {
            if byte == escape, let end = rest.firstIndex(of: escape),
                let text = meaning(of: rest[..<end])
            {
                result += text
                rest = rest[(end + 1)...]
            } else {
                result.append(byte)
            }
        }
        return result[...]
    }

    private func meaning(of sequence: ArraySlice<UInt8>) -> [UInt8]? {
        if sequence.count == 1, let known = escapes.first(where: { $0.letter == sequence.first }) {
            return [known.separator]
        }
        let name = String(decoding: sequence, as: UTF8.self)
        if name == "H" || name == "N" { return [] }
        if name == "P" { return [UInt8(ascii: "#")] }
        if [".br", ".sp", ".ce"].contains(name.prefix(3)), name.count <= 6 { return [0x0A] }
        if [".fi", ".nf", ".in", ".ti"].contains(name.prefix(3)), name.count <= 7 { return [] }
        if name.hasPrefix(".sk"), name.count <= 6 { return [0x20] }
        let digits = sequence.dropFirst().compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard name.hasPrefix("X"), digits.count == sequence.count - 1, digits.count % 2 == 0,
            !digits.isEmpty
        else { return nil }
        let bytes = stride(from: 0, to: digits.count, by: 2).map { (index: Int) -> UInt8 in
            let high = digits[index]
            let low = digits[index + 1]
            return UInt8(high * 16 + low)
        }
        return charset.decoded(bytes) ?? Charset.latin1.decoded(bytes)
    }

    /// Text as it may stand in a subcomponent.
    func escaped(_ text: String) -> String {
        let escapes = escapes
        var result = [UInt8]()
        for byte in text.utf8 {
            if let known = escapes.first(where: { $0.separator == byte }) {
                result += escape == 0xFF ? [0x20] : [escape, known.letter, escape]
            } else if byte == 0x0A, escape != 0xFF {
                result += [escape] + ".br".utf8 + [escape]
            } else if byte >= 0x20 || byte == 0x09 {
                result.append(byte)
            }
        }
        return String(decoding: result, as: UTF8.self)
    }
}

/// One repetition of a field, or a component or subcomponent of it.
package struct HL7Value: Sendable {
    /// UTF-8, with escape sequences.
    let bytes: ArraySlice<UInt8>
    let encoding: Encoding
    /// 0 for a repetition, 1 for a component, 2 for a subcomponent.
    var depth = 0

    static let empty = HL7Value(bytes: [], encoding: Encoding())

    /// A component of a repetition, or a subcomponent of a component, counted from 1.
    package subscript(position: Int) -> HL7Value {
        guard depth < 2 else { return position == 1 ? self : .empty }
        let separator = depth == 0 ? encoding.component : encoding.subcomponent
        var rest = bytes
        for _ in 1..<max(position, 1) {
            guard let end = rest.firstIndex(of: separator) else { return .empty }
            rest = rest[(end + 1)...]
        }
        let end = rest.firstIndex(of: separator) ?? rest.endIndex
        return HL7Value(bytes: rest[..<end], encoding: encoding, depth: depth + 1)
    }

    /// Whether it has nothing but separators and spaces.
    var isEmpty: Bool {
        bytes.allSatisfy { $0 <= 0x20 || $0 == encoding.component || $0 == encoding.subcomponent }
    }

    /// Whether it is `""`, which asks the receiver to delete what it has.
    package var isNull: Bool {
        bytes.first == 0x22 && bytes.starts(with: [0x22, 0x22])
            && HL7Value(bytes: bytes.dropFirst(2), encoding: encoding).isEmpty
    }

    /// All of it, unescaped, without control characters or surrounding space; empty for `""`.
    package var text: String {
        var rest = isEmpty || isNull ? [] : encoding.unescaped(bytes)
        while let first = rest.first, first <= 0x20 { rest.removeFirst() }
        while let last = rest.last, last <= 0x20 { rest.removeLast() }
        if rest.contains(where: { $0 < 0x20 }) {
            rest = rest.filter { $0 >= 0x20 || $0 == 0x0A || $0 == 0x0D || $0 == 0x09 }
        }
        return String(decoding: rest, as: UTF8.self)
    }

    /// The text of its first subcomponent, which is what a receiver reads if it expects a plain
    /// value.
    package var first: String { self[1][1].text }
}

/// One line of a message.
package struct Segment: Sendable {
    /// Such as `PID`.
    package let name: String
    /// By their numbers; the name is number 0.
    let fields: [ArraySlice<UInt8>]
    let encoding: Encoding

    /// Where it starts in its message.
    var offset: Int { fields.first?.startIndex ?? 0 }

    /// The first repetition of a field.
    package subscript(field: Int) -> HL7Value {
        guard fields.indices.contains(field) else { return .empty }
        let end = fields[field].firstIndex(of: encoding.repetition) ?? fields[field].endIndex
        return HL7Value(bytes: fields[field][..<end], encoding: encoding)
    }

    /// All repetitions of a field, including empty ones.
    package func repetitions(_ field: Int) -> [HL7Value] {
        guard fields.indices.contains(field), !fields[field].isEmpty else { return [] }
        guard fields[field].contains(encoding.repetition) else {
            return [HL7Value(bytes: fields[field], encoding: encoding)]
        }
        return fields[field].split(separator: encoding.repetition, omittingEmptySubsequences: false)
            .map { HL7Value(bytes: $0, encoding: encoding) }
    }

    /// The code in a field, in capitals.
    func code(_ field: Int) -> String { self[field].first.uppercased() }

    /// A field as it was sent.
    func raw(_ field: Int) -> String {
        fields.indices.contains(field) ? String(decoding: fields[field], as: UTF8.self) : ""
    }
}
