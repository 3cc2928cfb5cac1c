/// A non-negative decimal number, read from its digits: `digits` / 10^`scale`.
struct ExactDecimal: Sendable, Comparable {
    /// Decimal places that are kept. Later ones are noise from a sender's binary floats.
    private static let scaleMax = 18
    /// Longer than any number that a sender's library prints.
    private static let charactersMax = 36

    private let digits: Int128
    private let scale: Int

    init(_ whole: Int64) { 
                           digits = Int128(whole)
                           scale = 0 }

    private init?(digits: Int128, scale: Int) {
        var digits = digits
        var scale = scale
        while scale > Self.scaleMax || (scale > 0 && digits % 10 == 0) {
            digits = digits / 10
            scale = scale - 1
        }
        guard scale >= -Self.scaleMax else { return nil }
        let whole = digits.multipliedReportingOverflow(by: Self.power(max(0, -scale)))
        guard !whole.overflow, whole.partialValue / Self.power(max(0, scale)) <= Money.minorMax
        else { return nil }
        self.digits = whole.partialValue
        self.scale = max(0, scale)
    }

    /// Reads JSON's notation. `nil` if the number is negative or above `Money.minorMax`.
    init?(_ text: String) {
        guard text.utf8.count <= Self.charactersMax else { return nil }
        let parts = text.utf8.split(omittingEmptySubsequences: false) { $0 | 0x20 == 0x65 }
        let exponent = parts.count == 2 ? Int8(String(decoding: parts[1], as: UTF8.self)) : 0
        let halves = parts[0].split(separator: 0x2e, omittingEmptySubsequences: false)
        guard let exponent, parts.count <= 2, halves.count <= 2, !halves.contains(where: \.isEmpty)
        else { return nil }
        var digits: Int128 = 0
        for byte in halves.joined() {
            guard (0x30...0x39).contains(byte) else { return nil }
            digits = digits * 10 + Int128(byte - 0x30)
        }
        self.init(digits: digits, scale: (halves.count == 2 ? halves[1].count : 0) - Int(exponent))
    }

    private static func power(_ exponent: Int) -> Int128 {
        (0..<exponent).reduce(1) { product, _ in product * 10 }
    }

    private var normalised: Int128 { digits * Self.power(Self.scaleMax - scale) }

    static func < (left: Self, right: Self) -> Bool { left.normalised < right.normalised }

    /// `nil` if the product is out of range.
    func times(_ other: Self) -> Self? {
        let product = digits.multipliedReportingOverflow(by: other.digits)
        return product.overflow
            ? nil : Self(digits: product.partialValue, scale: scale + other.scale)
    }

    /// In units of 10^-`places`, rounded half up. `nil` above `Money.minorMax`.
    func rounded(places: Int) -> (value: Int64, isExact: Bool)? {
        let unit = Self.power(scale)
        let (whole, rest) = (digits * Self.power(places)).quotientAndRemainder(dividingBy: unit)
        let value = whole + (rest * 2 >= unit ? 1 : 0)
        return value <= Money.minorMax ? (Int64(value), rest == 0) : nil
    }
}
