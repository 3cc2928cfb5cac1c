/// A GS1 key in the form that its EPC URN and its Digital Link have in common (EPC Tag Data
/// Standard, GS1 Digital Link URI syntax).
struct GS1Key {
    enum Scheme: String {
        case sgtin, lgtin, sscc, sgln, pgln, grai, giai, gdti, gsrn, gsrnp

        /// Of company prefix and reference together; `nil` where the reference is any text.
        fileprivate var digitCount: Int? {
            switch self {
            case .sgtin, .lgtin: 13
            case .sscc, .gsrn, .gsrnp: 17
            case .sgln, .pgln, .grai, .gdti: 12
            case .giai: nil
            }
        }

        /// Whether an indicator or extension digit precedes the company prefix.
        fileprivate var hasIndicator: Bool { self == .sgtin || self == .lgtin || self == .sscc }

        fileprivate var hasSuffix: Bool {
            self == .sgtin || self == .lgtin || self == .sgln || self == .grai || self == .gdti
        }
    }

    let scheme: Scheme
    /// Company prefix, reference, and last any indicator digit; no check digit. In this order all
    /// keys of one company begin alike.
    let digits: [UInt8]
    /// Serial, lot or extension, unescaped; `*` for any serial.
    let suffix: [UInt8]

    private typealias Bytes = ArraySlice<UInt8>
    private static let dot = UInt8(ascii: ".")
    private static let any: Bytes = [UInt8(ascii: "*")]

    /// What the index and queries compare: equal for all spellings of one identifier. It is stored,
    /// so it must not change.
    static func text(_ uri: String) -> String {
        if let key = GS1Key(uri) {
            return key.scheme.rawValue + ":"
                + String(decoding: key.digits + [dot] + key.suffix, as: UTF8.self)
        }
        return prefix(ofPattern: uri).map { $0 + "*" } ?? uri
    }

    /// What the `text` of all that an EPC pattern matches begins with; `nil` unless it is a pattern
    /// whose last fields, and no others, are `*`.
    static func prefix(ofPattern uri: String) -> String? {
        guard uri.utf8.last == any.first, let (name, body) = urn(Array(uri.utf8)[...]) else {
            return nil
        }
        let fields = body.split(separator: dot, omittingEmptySubsequences: false)
        let fixed = fields.prefix { $0 != any }
        guard fixed.count < fields.count, fields[fixed.count...].allSatisfy({ $0 == any }) else {
            return nil
        }
        let texts = fixed.map { String(decoding: $0, as: UTF8.self) }
        guard let scheme = Scheme(rawValue: name) else {
            return "urn:epc:id:\(name):" + texts.map { $0 + "." }.joined()
        }
        guard fixed.count > 1 else { return "\(name):\(texts.joined())" }
        guard fixed.count == 2, let key = GS1Key(scheme, urn: body) else { return nil }
        return "\(name):\(String(decoding: key.digits, as: UTF8.self))."
    }

    static func checkDigit(_ digits: some BidirectionalCollection<UInt8>) -> UInt8 {
        let sum = digits.reversed().enumerated().reduce(0) { sum, digit in
            sum + Int(digit.element & 0x0f) * (digit.offset.isMultiple(of: 2) ? 3 : 1)
        }
        return 0x30 + UInt8((10 - sum % 10) % 10)
    }

    init?(_ uri: String) {
        let bytes = Array(uri.utf8)[...]
        if let (name, body) = GS1Key.urn(bytes) {
            guard let scheme = Scheme(rawValue: name) else { return nil }
            self.init(scheme, urn: body)
        } else {
            self.init(link: bytes)
        }
    }

    /// The scheme and the rest of `urn:epc:id:…`, `urn:epc:class:…` or `urn:epc:idpat:…`.
    private static func urn(_ bytes: Bytes) -> (scheme: String, body: Bytes)? {
        guard bytes.starts(with: "urn:epc:".utf8) else { return nil }
        let parts = bytes.dropFirst(8).split(separator: UInt8(ascii: ":"), maxSplits: 2)
        guard parts.count == 3 else { return nil }
        return (String(decoding: parts[1], as: UTF8.self), parts[2])
    }

    private init?(_ scheme: Scheme, urn body: Bytes) {
        let fields = body.split(
            separator: GS1Key.dot, maxSplits: scheme.hasSuffix ? 2 : 1,
            omittingEmptySubsequences: false)
        guard fields.count == (scheme.hasSuffix ? 3 : 2), fields[0].allSatisfy(URIText.isDigit),
            fields[1] != GS1Key.any
        else { return nil }
        let moved = scheme.hasIndicator ? 1 : 0
        var digits = Array(fields[0])
        digits += GS1Key.unescaped(fields[1].dropFirst(moved))
        digits += fields[1].prefix(moved)
        if let count = scheme.digitCount {
            guard digits.count == count, digits.allSatisfy(URIText.isDigit) else { return nil }
        }
        self.scheme = scheme
        self.digits = digits
        suffix = scheme.hasSuffix ? GS1Key.unescaped(fields[2]) : []
    }

    private init?(link: Bytes) {
        guard link.starts(with: "http".utf8) else { return nil }
        let path = link.prefix { $0 != UInt8(ascii: "?") && $0 != UInt8(ascii: "#") }
            .split(separator: UInt8(ascii: "/")).dropFirst(2)
        // From the end, in pairs of application identifier and value, up to the primary key.
        var qualifiers: [String: [UInt8]] = [:]
        for end in stride(from: path.endIndex - 1, to: path.startIndex, by: -2) {
            let name = String(decoding: path[end - 1], as: UTF8.self)
            let value = GS1Key.unescaped(path[end])
            switch name {
            case "21", "10", "22", "254":
                qualifiers[name] = value
                continue
            case "01":
                guard [8, 12, 13, 14].contains(value.count) else { return nil }
                let gtin = Array(repeating: 0x30, count: 14 - value.count) + value
                let isLot = qualifiers["21"] == nil && qualifiers["10"] != nil
                let suffix = qualifiers["21"] ?? qualifiers["10"] ?? Array(GS1Key.any)
                self.init(isLot ? .lgtin : .sgtin, number: gtin, suffix)
            case "414": self.init(.sgln, number: value, qualifiers["254"] ?? [0x30])
            case "253", "8003":
                let key = value.dropFirst(name == "8003" ? 1 : 0)
                self.init(
                    name == "253" ? .gdti : .grai, number: Array(key.prefix(13)),
                    Array(key.count > 13 ? key.dropFirst(13) : GS1Key.any))
            default:
                guard let scheme = GS1Key.plainSchemes[name] else { return nil }
                self.init(scheme, number: value, [])
            }
            return
        }
        return nil
    }

    /// By application identifier, those without a suffix.
    private static let plainSchemes: [String: Scheme] = [
        "00": .sscc, "417": .pgln, "8004": .giai, "8017": .gsrnp, "8018": .gsrn,
    ]

    /// - Parameter number: as in a barcode, with its check digit.
    private init?(_ scheme: Scheme, number: [UInt8], _ suffix: [UInt8]) {
        self.scheme = scheme
        self.suffix = suffix
        guard let count = scheme.digitCount else {
            digits = number
            return
        }
        let body = number.dropLast()
        guard body.count == count, body.allSatisfy(URIText.isDigit),
            GS1Key.checkDigit(body) == number.last
        else { return nil }
        digits = Array(scheme.hasIndicator ? body.dropFirst() + body.prefix(1) : body)
    }

    private static func unescaped(_ bytes: Bytes) -> [UInt8] {
        guard bytes.contains(UInt8(ascii: "%")) else { return Array(bytes) }
        return Array(URIText.unescaped(String(decoding: bytes, as: UTF8.self)).utf8)
    }
}
