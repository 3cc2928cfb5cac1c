import LedgerCore

/// Why a text is not a GS1 code.
package struct PackCodeError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}

/// GS1's identification keys and character set (GS1 General Specifications, sections 3 and 7).
package enum GS1 {
    /// Of a serial or lot number.
    static let textLengthMax = 20
    /// The characters of set 82 beside letters and digits.
    private static let punctuation = Array("!\"%&'()*+,-./:;<=>?_".utf8)

    static func isDigits(_ bytes: some Collection<UInt8>) -> Bool {
        !bytes.isEmpty && bytes.allSatisfy { (48...57).contains($0) }
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        (48...57).contains(byte) || (97...122).contains(byte | 0x20)
    }

    /// The digits with their check digit appended.
    package static func withCheckDigit(_ digits: String) -> String {
        let sum = digits.utf8.reversed().enumerated().reduce(0) {
            $0 + Int($1.element & 0x0f) * ($1.offset % 2 == 0 ? 3 : 1)
        }
        return digits + String((10 - sum % 10) % 10)
    }

    /// A key of one of these lengths with a correct check digit, padded to the last length.
    private static func key(_ text: String, _ name: String, lengths: [Int]) throws(PackCodeError)
        -> String
    {
        guard isDigits(text.utf8), lengths.contains(text.utf8.count), let full = lengths.last else {
            let counts = lengths.map(String.init).joined(separator: " or ")
            throw PackCodeError("the \(name) must have \(counts) digits")
        }
        guard withCheckDigit(String(text.dropLast())) == text else {
            throw PackCodeError("the check digit of the \(name) \(text) is wrong")
        }
        return String(repeating: "0", count: full - text.utf8.count) + text
    }

    /// A GTIN as 14 digits.
    package static func gtin(_ text: String) throws(PackCodeError) -> String {
        try key(text, "GTIN", lengths: [8, 12, 13, 14])
    }

    /// An SSCC.
    package static func sscc(_ text: String) throws(PackCodeError) -> String {
        try key(text, "SSCC", lengths: [18])
    }

    /// A GLN, also from the EPC URN or the Digital Link of a party or a location.
    package static func gln(_ text: String) throws(PackCodeError) -> String {
        if let parts = urn(text, "id:sgln") ?? urn(text, "id:pgln"), parts.count > 1 {
            return try key(withCheckDigit(parts[0] + parts[1]), "GLN", lengths: [13])
        }
        let segments = text.split(separator: "/")
        let linked = zip(segments, segments.dropFirst()).first { $0.0 == "414" || $0.0 == "417" }
        return try key(linked.map { String($0.1) } ?? text, "GLN", lengths: [13])
    }

    /// A serial or lot number, checked.
    package static func text(_ text: String, _ name: String) throws(PackCodeError) -> String {
        guard (1...textLengthMax).contains(text.utf8.count) else {
            throw PackCodeError("the \(name) must have 1 to \(textLengthMax) characters")
        }
        guard text.utf8.allSatisfy({ isAlphanumeric($0) || punctuation.contains($0) }) else {
            throw PackCodeError(
                "the \(name) may have only letters A to Z, digits and !\"%&'()*+,-./:;<=>?_")
        }
        return text
    }

    /// The up to three parts of an EPC URN of this scheme.
    static func urn(_ text: String, _ scheme: String) -> [String]? {
        let prefix = "urn:epc:\(scheme):".utf8
        guard text.utf8.starts(with: prefix, by: { $0 | 0x20 == $1 | 0x20 }) else { return nil }
        return text.utf8.dropFirst(prefix.count)
            .split(separator: UInt8(ascii: "."), maxSplits: 2, omittingEmptySubsequences: false)
            .map { unescaped(Array($0)) }
    }

    static func escaped(_ text: String) -> String {
        if text.utf8.allSatisfy(isAlphanumeric) { return text }
        return text.utf8.map {
            isAlphanumeric($0) || "-._".utf8.contains($0)
                ? String(Unicode.Scalar($0)) : "%" + Hex.encode([$0]).uppercased()
        }.joined()
    }

    static func unescaped(_ bytes: [UInt8]) -> String {
        var plain = [UInt8]()
        var index = 0
        while index < bytes.count {
            if bytes[index] == UInt8(ascii: "%"), index + 2 < bytes.count,
                let byte = UInt8(
                    String(decoding: bytes[index + 1...index + 2], as: UTF8.self), radix: 16)
            {
                plain.append(byte)
                index += 3
            } else {
                plain.append(bytes[index])
                index += 1
            }
        }
        return String(decoding: plain, as: UTF8.self)
    }
}
