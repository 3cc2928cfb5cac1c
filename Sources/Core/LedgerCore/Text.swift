/// Hexadecimal by table (RFC 4648 section 8).
package enum Hex {
    private static let digits = Array("0123456789abcdef".utf8)

    /// Two lowercase digits a byte.
    package static func encode(_ bytes: some Sequence<UInt8>) -> String {
        Array(bytes).withUnsafeBytes(encode(buffer:))
    }

    static func encode(buffer bytes: UnsafeRawBufferPointer) -> String {
        let digits = digits
        return String(unsafeUninitializedCapacity: 2 * bytes.count) { text in
            for (index, byte) in bytes.enumerated() {
                text[2 * index] = digits[Int(byte >> 4)]
                text[2 * index + 1] = digits[Int(byte & 15)]
            }
            return 2 * bytes.count
        }
    }

    /// Lowercase digits only, an even number of them; else `nil`. One value has one text.
    package static func decode(_ text: String) -> [UInt8]? {
        var bytes = [UInt8]()
        bytes.reserveCapacity(text.utf8.count / 2)
        var high: UInt8?
        for character in text.utf8 {
            let value: UInt8
            switch character {
            case 0x30...0x39: value = character - 0x30
            case 0x61...0x66: value = character - 0x61 + 10
            default: return nil
            }
            if let first = high {
                bytes.append(first << 4 | value)
                high = nil
            } else {
                high = value
            }
        }
        return high == nil ? bytes : nil
    }
}

/// Base64 (RFC 4648 sections 4 and 5), strict: one value has one text.
package enum Base64 {
    private static let standard = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    private static let url = Array(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_".utf8)

    /// With padding, alphabet of section 4.
    package static func encode(_ bytes: [UInt8]) -> String {
        text(bytes, alphabet: standard, padded: true)
    }

    /// Without padding, alphabet of section 5.
    package static func encodeURL(_ bytes: [UInt8]) -> String {
        text(bytes, alphabet: url, padded: false)
    }

    /// Reads what `encode` writes; anything else gives `nil`.
    package static func decode(_ text: String) -> [UInt8]? {
        guard let bytes = bytes(text, alphabet: standard), encode(bytes) == text else { return nil }
        return bytes
    }

    /// Reads what `encodeURL` writes; anything else gives `nil`.
    package static func decodeURL(_ text: String) -> [UInt8]? {
        guard let bytes = bytes(text, alphabet: url), encodeURL(bytes) == text else { return nil }
        return bytes
    }

    private static func text(_ bytes: [UInt8], alphabet: [UInt8], padded: Bool) -> String {
        let whole = (bytes.count + 2) / 3 * 4
        let used = (4 * bytes.count + 2) / 3
        return String(unsafeUninitializedCapacity: whole) { text in
            for index in 0..<whole / 4 {
                func byte(_ offset: Int) -> Int {
                    3 * index + offset < bytes.count ? Int(bytes[3 * index + offset]) : 0
                }
                let group = byte(0) << 16 | byte(1) << 8 | byte(2)
                for digit in 0..<4 {
                    text[4 * index + digit] = alphabet[group >> (18 - 6 * digit) & 63]
                }
            }
            for index in used..<whole { text[index] = UInt8(ascii: "=") }
            return padded ? whole : used
        }
    }

    private static func bytes(_ text: String, alphabet: [UInt8]) -> [UInt8]? {
        var table = [UInt8](repeating: 255, count: 256)
        for (value, character) in alphabet.enumerated() {
            table[Int(character)] = UInt8(truncatingIfNeeded: value)
        }
        var result = [UInt8]()
        var group: UInt32 = 0
        var bits = 0
        for character in text.utf8 where character != UInt8(ascii: "=") {
            let value = table[Int(character)]
            guard value != 255 else { return nil }
            group = group << 6 | UInt32(value)
            bits += 6
            if bits >= 8 {
                bits -= 8
                result.append(UInt8(truncatingIfNeeded: group >> UInt32(bits)))
            }
        }
        return result
    }
}

extension String {
    /// Whether the UTF-8 is equal. `==` also accepts equivalents, such as the Kelvin sign for K.
    package func hasSameBytes(_ other: String) -> Bool {
        guard utf8.count == other.utf8.count, self == other else { return false }
        // An equivalent of ASCII text is longer than it.
        return utf16.count == utf8.count || utf8.elementsEqual(other.utf8)
    }
}
