import LedgerCore

/// A key of the postings, or the beginning of keys. Each ends with a resource's row number, so the
/// keys of one value come in the order of creation. The layout is part of the file format.
///
/// | tag | then | for |
/// | --- | --- | --- |
/// | `token` | type, parameter, system, code | resources that are not deleted |
/// | `string` | type, parameter, folded text | the same |
/// | `low`, `high` | type, parameter, that end of a range, its length | the same |
/// | `reference`, `compactReference` | parameter, target, type, the target's type | the same |
/// | `subject` | subject, type, whether it is deleted | all resources |
/// | `compactId` | record id or FHIR id, type | all resources |
/// | `fhirId` | type, FHIR id | the others, whose id is not 32 hexadecimal digits |
struct PostingKey {
    enum Tag: UInt8 {
        case token = 1
        case string, low, high, reference, compactReference, subject, compactId, fhirId
    }

    private(set) var bytes: [UInt8] = []

    static let resourceBytes = 5
    /// Names below this number take one byte.
    fileprivate static let longName: UInt8 = 0xF0

    init(_ tag: Tag) {
        bytes.reserveCapacity(64)
        bytes.append(tag.rawValue)
    }

    init(_ tag: Tag, _ names: Int64...) {
        self.init(tag)
        for name in names { add(name: name) }
    }

    /// The first bytes after all keys that begin with these.
    var end: [UInt8] {
        var end = bytes
        while end.last == 0xFF { end.removeLast() }
        end[end.count - 1] += 1
        return end
    }

    /// A number of `IndexNames`.
    consuming func name(_ name: Int64) -> PostingKey {
        add(name: name)
        return self
    }

    consuming func identifier(_ id: Identifier) -> PostingKey {
        withUnsafeBytes(of: id.inline) { bytes.append(contentsOf: $0) }
        return self
    }

    /// A whole text. It ends with 0, so the bytes 0 and 1 in it are escaped.
    consuming func text(_ text: some Collection<UInt8>) -> PostingKey {
        var key = textPrefix(text)
        key.bytes.append(0)
        return key
    }

    consuming func textPrefix(_ text: some Collection<UInt8>) -> PostingKey {
        if text.allSatisfy({ $0 > 1 }) {
            bytes.append(contentsOf: text)
        } else {
            for byte in text { bytes += byte > 1 ? [byte] : [1, byte + 1] }
        }
        return self
    }

    /// An end of a range.
    consuming func number(_ number: Int64) -> PostingKey {
        let bits = (UInt64(bitPattern: number) ^ 1 << 63).bigEndian
        withUnsafeBytes(of: bits) { bytes.append(contentsOf: $0) }
        return self
    }

    consuming func resource(_ resource: Int64) -> PostingKey {
        withUnsafeBytes(of: resource.bigEndian) {
            bytes.append(contentsOf: KeyBytes(rebasing: $0.suffix(Self.resourceBytes)))
        }
        return self
    }

    /// Small numbers are themselves; others follow their count of bytes.
    private mutating func add(name: Int64) {
        let bits = UInt64(bitPattern: name)
        guard bits >= Self.longName else { return bytes.append(UInt8(bits)) }
        let count = 8 - bits.leadingZeroBitCount / 8
        bytes.append(Self.longName + UInt8(count))
        withUnsafeBytes(of: bits.bigEndian) { bytes.append(contentsOf: $0.suffix(count)) }
    }
}

/// The beginnings of the keys of each kind.
extension PostingKey {
    static func references(_ parameter: Int64, to target: some Collection<UInt8>) -> PostingKey {
        if let id = Identifier(lowercaseHex: target) {
            return PostingKey(.compactReference).name(parameter).identifier(id)
        }
        return PostingKey(.reference, parameter).text(target)
    }

    static func subject(_ subject: Identifier) -> PostingKey {
        PostingKey(.subject).identifier(subject)
    }

    static func record(_ record: Identifier) -> PostingKey {
        PostingKey(.compactId).identifier(record)
    }

    /// A resource whose FHIR id is its record id has one key for both.
    static func fhirId(_ id: String, type: Int64) -> PostingKey {
        Identifier(lowercaseHex: id.utf8).map { record($0).name(type) }
            ?? PostingKey(.fhirId, type).text(id.utf8)
    }
}

/// Reads the parts of a key, in the order of `PostingKey`. A key that ends early gives zeros.
struct KeyReader {
    private var rest: KeyBytes

    /// - Parameter prefix: the bytes that are known, and skipped.
    init(_ key: KeyBytes, after prefix: Int) { rest = key.suffix(after: min(prefix, key.count)) }

    mutating func name() -> Int64 {
        let first = UInt8(truncatingIfNeeded: take(1))
        return first < PostingKey.longName ? Int64(first) : take(Int(first - PostingKey.longName))
    }

    mutating func number() -> Int64 { take(8) ^ .min }

    mutating func identifier() -> Identifier? { Identifier(raw: slice(Identifier.size)) }

    mutating func text() -> [UInt8] {
        let escaped = slice(rest.firstIndex(of: 0) ?? rest.count)
        _ = slice(1)
        guard escaped.contains(1) else { return [UInt8](escaped) }
        var bytes = escaped.makeIterator()
        var text = [UInt8]()
        while let byte = bytes.next() { text.append(byte == 1 ? (bytes.next() ?? 1) &- 1 : byte) }
        return text
    }

    /// The range of a key with the tag `low` or `high`.
    mutating func range(isHigh: Bool) -> (low: Int64, high: Int64) {
        let end = number()
        let length = name()
        return isHigh ? (end &- length, end) : (end, end &+ length)
    }

    private mutating func slice(_ count: Int) -> KeyBytes {
        let taken = KeyBytes(rebasing: rest.prefix(count))
        rest = rest.suffix(after: taken.count)
        return taken
    }

    private mutating func take(_ count: Int) -> Int64 {
        slice(count).reduce(0) { $0 << 8 | Int64($1) }
    }
}

extension KeyBytes {
    /// The row number at the end of a key.
    @inline(__always)
    var resource: Int64 {
        var number: Int64 = 0
        for place in Swift.max(0, count - PostingKey.resourceBytes)..<count {
            number = number << 8 | Int64(self[place])
        }
        return number
    }
}

extension Identifier {
    /// Reads exactly the text that `description` writes.
    init?(lowercaseHex text: some Collection<UInt8>) {
        guard text.count == 2 * Identifier.size else { return nil }
        var bits: UInt128 = 0
        for digit in text {
            guard let value = digit.lowercaseHexValue else { return nil }
            bits = bits << 4 | UInt128(value)
        }
        guard let id = withUnsafeBytes(of: bits.bigEndian, Identifier.init(raw:)) else {
            return nil
        }
        self = id
    }
}

extension UInt8 {
    /// The value of a digit from 0 to 9 or from a to f. Without branches on the digit's kind, which
    /// a processor cannot predict.
    @inline(__always)
    var lowercaseHexValue: UInt8? {
        let isDigit: UInt8 = self &- 0x30 < 10 ? 1 : 0
        let isLetter: UInt8 = self &- 0x61 < 6 ? 1 : 0
        return isDigit | isLetter == 0 ? nil : self & 0x0F &+ 9 &* isLetter
    }
}
