/// What a scanner or a person typed, as GS1 application identifiers and their values.
struct Scan {
    typealias Elements = [String: String]

    /// Without its symbology identifier, and with every spelling of GS as byte 29.
    private let bytes: [UInt8]
    private let isLink: Bool
    /// Whether the symbology identifier has the wrong case, as with caps lock.
    let hasInvertedIdentifier: Bool

    /// Several times a Digital Link with every attribute of a medicine.
    private static let bytesMax = 512
    private static let separator: UInt8 = 29
    /// How scanners, terminals and people write GS and FNC1. In lower case; the longer one of two
    /// with the same start comes first.
    private static let separators = [
        "<gs>", "{gs}", "[gs]", "<fnc1>", "{fnc1}", "[fnc1]", "\\x1d", "\\u001d", "\\u{1d}",
        "\\035", "^]", "^029", "~d029", "^", "~", "|", "\u{241d}", "\u{2194}", "\u{e8}",
    ].map { Array($0.utf8) }
    /// The length of the value by the identifier's first two digits, where it needs no separator.
    private static let fixedLengths: [Int: (identifier: Int, value: Int)] = [
        0: (2, 18), 1: (2, 14), 2: (2, 14), 11: (2, 6), 12: (2, 6), 13: (2, 6), 15: (2, 6),
        16: (2, 6), 17: (2, 6), 20: (2, 2), 31: (4, 6), 32: (4, 6), 33: (4, 6), 34: (4, 6),
        35: (4, 6), 36: (4, 6), 41: (3, 13),
    ]
    /// The identifier's length for values that end at a separator.
    private static let variableLengths: [Int: Int] = [
        10: 2, 21: 2, 22: 2, 24: 3, 25: 3, 30: 2, 37: 2, 40: 3, 42: 3, 70: 4, 71: 3, 72: 4, 80: 4,
        82: 4, 90: 2, 91: 2, 92: 2, 93: 2, 94: 2, 95: 2, 96: 2, 97: 2, 98: 2, 99: 2,
    ]

    static let noCode = PackCodeError(
        "not a GS1 code: expected a DataMatrix string such as (01)GTIN(21)SERIAL(10)LOT(17)YYMMDD, "
            + "or a Digital Link")

    init(_ text: String) throws(PackCodeError) {
        guard text.utf8.count <= Scan.bytesMax else {
            throw PackCodeError("a code has at most \(Scan.bytesMax) bytes")
        }
        var rest = Array(text.utf8)[...]
        if rest.starts(with: [0xef, 0xbb, 0xbf]) { rest = rest.dropFirst(3) }
        rest = rest.drop { $0 <= 32 }
        while let last = rest.last, last <= 32 { rest.removeLast() }
        let hasIdentifier = rest.first == UInt8(ascii: "]") && rest.count > 3
        hasInvertedIdentifier = hasIdentifier && "DcqEj".utf8.contains(rest[rest.startIndex + 1])
        if hasIdentifier { rest = rest.dropFirst(3) }
        isLink =
            rest.first.map { $0 == UInt8(ascii: "/") || (97...122).contains($0 | 0x20) } == true
        guard !isLink else {
            bytes = Array(rest)
            return
        }
        var plain = [UInt8]()
        while let byte = rest.first {
            let spelling =
                (48...57).contains(byte)
                ? nil
                : Scan.separators.first { spelling in
                    rest.starts(with: spelling) { ((65...90).contains($0) ? $0 | 0x20 : $0) == $1 }
                }
            plain.append(spelling == nil ? byte : Scan.separator)
            rest = rest.dropFirst(spelling?.count ?? 1)
        }
        bytes = Array(plain.drop { $0 == Scan.separator })
    }

    /// The elements as written.
    func elements() throws(PackCodeError) -> Elements {
        let found =
            isLink
            ? linkElements()
            : bytes.first == UInt8(ascii: "(")
                ? bracketedElements() : readings(bytes[...], [:], repairs: 0).first
        guard let found, !found.isEmpty else { throw Scan.noCode }
        return found
    }

    /// The ways to read an element string from which up to two separators were dropped, or replaced
    /// by a space.
    func repaired() -> [Elements] {
        guard !isLink, bytes.count <= Scan.repairedBytesMax else { return [] }
        return readings(bytes[...], [:], repairs: 2)
    }

    /// A DataMatrix on a pack has about 60 characters; this bounds the search for separators.
    private static let repairedBytesMax = 128

    private func readings(_ input: ArraySlice<UInt8>, _ found: Elements, repairs: Int) -> [Elements]
    {
        let rest = input.drop { $0 == Scan.separator || $0 == 32 }
        if rest.isEmpty { return [found] }
        guard rest.count > 2, GS1.isDigits(rest.prefix(2)),
            let start = Int(String(decoding: rest.prefix(2), as: UTF8.self)),
            let length = Scan.fixedLengths[start]?.identifier ?? Scan.variableLengths[start]
        else { return [] }
        let identifier = String(decoding: rest.prefix(length), as: UTF8.self)
        let tail = rest.dropFirst(length)
        guard found[identifier] == nil else { return [] }
        func next(_ count: Int, repairs: Int) -> [Elements] {
            var found = found
            found[identifier] = String(decoding: tail.prefix(count), as: UTF8.self)
            return readings(tail.dropFirst(count), found, repairs: repairs)
        }
        if let fixed = Scan.fixedLengths[start]?.value {
            let isWhole = tail.count >= fixed && GS1.isDigits(tail.prefix(fixed))
            return isWhole ? next(fixed, repairs: repairs) : []
        }
        let whole = tail.prefix { $0 != Scan.separator }.count
        var all = next(whole, repairs: repairs)
        if repairs > 0, start == 10 || start == 21 || start == 71, whole > 1 {
            for count in 1..<min(whole, GS1.textLengthMax + 1) {
                all += next(count, repairs: repairs - 1)
            }
        }
        return all
    }

    /// `(01)…(21)…`. Brackets around anything but two to four digits belong to the value.
    private func bracketedElements() -> Elements? {
        var found = [String: [UInt8]]()
        var rest = bytes[...]
        var current = ""
        while let byte = rest.popFirst() {
            let digits = rest.prefix { (48...57).contains($0) }
            if byte == UInt8(ascii: "("), (2...4).contains(digits.count),
                rest.dropFirst(digits.count).first == UInt8(ascii: ")")
            {
                current = String(decoding: digits, as: UTF8.self)
                guard found.updateValue([], forKey: current) == nil else { return nil }
                rest = rest.dropFirst(digits.count + 1)
            } else if byte > 32 {
                found[current]?.append(byte)
            }
        }
        return found.mapValues { String(decoding: $0, as: UTF8.self) }
    }

    /// A Digital Link under any host and path, or an EPC URN.
    private func linkElements() -> Elements? {
        let text = String(decoding: bytes, as: UTF8.self)
        func key(_ parts: [String]) -> String {
            GS1.withCheckDigit(parts[1].prefix(1) + parts[0] + parts[1].dropFirst())
        }
        if bytes.first.map({ $0 | 0x20 }) == UInt8(ascii: "u") {
            if let parts = GS1.urn(text, "id:sgtin"), parts.count == 3 {
                return ["01": key(parts), "21": parts[2]]
            } else if let parts = GS1.urn(text, "class:lgtin"), parts.count == 3 {
                return ["01": key(parts), "10": parts[2]]
            } else if let parts = GS1.urn(text, "id:sscc"), parts.count == 2 {
                return ["00": key(parts)]
            }
        }
        let halves = bytes.prefix { $0 != UInt8(ascii: "#") }
            .split(separator: UInt8(ascii: "?"), maxSplits: 1)
        func identifier(_ bytes: ArraySlice<UInt8>) -> String {
            let name = String(decoding: bytes, as: UTF8.self)
            return GS1.isDigits(bytes) ? name : Scan.shortNames[name.lowercased()] ?? name
        }
        var path = (halves.first ?? []).split(separator: UInt8(ascii: "/"))[...]
        while let first = path.first {
            let isKey = path.count > 1 && path[path.startIndex + 1].count >= 8
            if isKey, ["00", "01"].contains(identifier(first)) { break }
            path.removeFirst()
        }
        var found = Elements()
        for pair in halves.dropFirst().joined().split(separator: UInt8(ascii: "&")) {
            let parts = Array(pair).split(separator: UInt8(ascii: "="), maxSplits: 1)
            if parts.count == 2 { found[identifier(parts[0])] = GS1.unescaped(Array(parts[1])) }
        }
        guard !path.isEmpty else { return nil }
        while let name = path.popFirst(), let value = path.popFirst() {
            found[identifier(name)] = GS1.unescaped(Array(value))
        }
        return found
    }

    /// What Digital Link 1.0 allowed in place of numbers.
    private static let shortNames = [
        "gtin": "01", "ser": "21", "lot": "10", "exp": "17", "sscc": "00",
    ]
}
