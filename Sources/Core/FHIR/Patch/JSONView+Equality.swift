extension JSONView {
    /// Equality as RFC 6902 section 4.6 defines it: members in any order, numbers by their value.
    func hasValue(of other: JSONView) -> Bool {
        guard kind == other.kind else { return false }
        switch kind {
        case .null, .boolean: return bool == other.bool
        case .string: return utf8 == other.utf8
        case .number: return normalNumber == other.normalNumber
        case .array: return elements.elementsEqual(other.elements) { $0.hasValue(of: $1) }
        case .object:
            var unmatched: [ArraySlice<UInt8>: JSONView] = [:]
            for (key, value) in other.members { unmatched[key.utf8] = value }
            for (key, value) in members {
                guard unmatched.removeValue(forKey: key.utf8)?.hasValue(of: value) == true else {
                    return false
                }
            }
            return unmatched.isEmpty
        }
    }

    /// One spelling for each value: sign, significant digits and exponent. No digit is rounded.
    private var normalNumber: [UInt8] {
        let parts = rawBytes.split { $0 | 0x20 == UInt8(ascii: "e") }
        let written = parts.count > 1 ? Int32(String(decoding: parts[1], as: UTF8.self)) : 0
        guard let written, let mantissa = parts.first else { return Array(rawBytes) }
        let fraction = mantissa.drop { $0 != UInt8(ascii: ".") }.dropFirst()
        var exponent = Int(written) - fraction.count
        var digits = mantissa.filter(ASCII.isDigit).drop { $0 == UInt8(ascii: "0") }
        while digits.last == UInt8(ascii: "0") {
            digits.removeLast()
            exponent += 1
        }
        guard !digits.isEmpty else { return [] }
        let sign = Array(mantissa.prefix { $0 == UInt8(ascii: "-") })
        return sign + Array(digits) + Array("e\(exponent)".utf8)
    }
}
