import FHIR

/// The formats of `encode()`, `decode()`, `escape()` and `unescape()`.
enum TextCodec {
    private static let alphanumerics =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
    /// Bits for each digit, and the digits (RFC 4648).
    private static let encodings: [String: (bits: Int, digits: [UInt8])] = [
        "hex": (4, Array("0123456789abcdef".utf8)),
        "base64": (6, Array((alphanumerics + "+/").utf8)),
        "urlbase64": (6, Array((alphanumerics + "-_").utf8)),
    ]
    private static let entities: [Unicode.Scalar: String] = [
        "&": "amp", "<": "lt", ">": "gt", "\"": "quot", "'": "#39",
    ]
    private static let controls: [Unicode.Scalar: Unicode.Scalar] = [
        "n": "\n", "r": "\r", "t": "\t", "f": "\u{C}", "b": "\u{8}",
    ]

    /// Nil for a text that is not in the format.
    static func apply(_ function: Function.Text, format: String, to text: String) throws -> String?
    {
        switch (function, format, encodings[format]) {
        case (.encode, _, let encoding?):
            var digits = regrouped(text.utf8, from: 8, to: encoding.bits, keepsRest: true)
                .map { encoding.digits[Int($0)] }
            while encoding.bits == 6, digits.count % 4 != 0 { digits.append(UInt8(ascii: "=")) }
            return String(utf8: digits)
        case (.decode, _, let encoding?):
            var digits = Array((format == "hex" ? text.lowercased() : text).utf8)
            while encoding.bits == 6, digits.last == UInt8(ascii: "=") { digits.removeLast() }
            let values = digits.compactMap { encoding.digits.firstIndex(of: $0).map(UInt8.init) }
            guard values.count == digits.count, values.count * encoding.bits % 8 < encoding.bits
            else { return nil }
            let bytes = regrouped(values, from: encoding.bits, to: 8, keepsRest: false)
            return String(validating: bytes, as: UTF8.self)
        case (.escape, "html", _):
            return text.unicodeScalars.map { entities[$0].map { "&\($0);" } ?? String($0) }.joined()
        case (.escape, "json", _):
            var writer = JSONWriter()
            writer.string(text)
            return String(utf8: writer.bytes.dropFirst().dropLast())
        case (.unescape, "html", _): return withoutEntities(text)
        case (.unescape, "json", _): return unescaped(Array(text.utf8)[...])
        default:
            let known = function == .encode || function == .decode
            throw FHIRPathError.evaluation(
                "unknown format; expected " + (known ? "hex, base64 or urlbase64" : "html or json"))
        }
    }

    private static func regrouped(
        _ values: some Sequence<UInt8>, from source: Int, to target: Int, keepsRest: Bool
    ) -> [UInt8] {
        var result: [UInt8] = []
        var buffer = 0
        var count = 0
        for value in values {
            buffer = buffer << source | Int(value)
            count += source
            while count >= target {
                count -= target
                result.append(UInt8(buffer >> count))
                buffer &= (1 << count) - 1
            }
        }
        if keepsRest, count > 0 { result.append(UInt8(buffer << (target - count))) }
        return result
    }

    /// Resolves the backslash escapes of FHIRPath and JSON.
    static func unescaped(_ bytes: ArraySlice<UInt8>) -> String {
        var rest = bytes
        var result: [UInt8] = []
        while !rest.isEmpty {
            var units: [UInt16] = []
            while let unit = rest.number(after: "\\u", digits: 4, radix: 16) {
                units.append(UInt16(unit))
            }
            result += String(decoding: units, as: UTF16.self).utf8
            let isEscape = rest.skip("\\")
            guard let byte = rest.popFirst() else { break }
            let control = isEscape ? controls[Unicode.Scalar(byte)] : nil
            result.append(control.map(UInt8.init(ascii:)) ?? byte)
        }
        return String(utf8: result)
    }

    private static func withoutEntities(_ text: String) -> String {
        var rest = Array(text.utf8)[...]
        var result: [UInt8] = []
        while let byte = rest.popFirst() {
            var ahead = rest
            if byte == UInt8(ascii: "&"),
                let scalar = entity(
                    ahead.take { $0.isLetter || $0.isDigit || $0 == UInt8(ascii: "#") }),
                ahead.skip(";")
            {
                result += String(scalar).utf8
                rest = ahead
            } else {
                result.append(byte)
            }
        }
        return String(utf8: result)
    }

    private static func entity(_ name: ArraySlice<UInt8>) -> Unicode.Scalar? {
        var rest = name
        guard rest.skip("#") else {
            let name = String(utf8: name)
            return name == "apos" ? "'" : entities.first { $0.value == name }?.key
        }
        let radix = rest.skip("x") ? 16 : 10
        return UInt32(String(utf8: rest), radix: radix).flatMap { Unicode.Scalar($0) }
    }
}
