package import CairnKit

/// Why a claim, a plan or an amount cannot be read. It names the element, never a patient's data.
package struct RuleError: Error, Equatable, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// An amount in the minor unit of its currency, such as cents.
package struct Money: Sendable, Hashable, Codable, CustomStringConvertible, JSONWritable {
    /// The largest amount. The sum over a claim's lines stays far below `Int64.max`.
    package static let minorMax: Int64 = 1_000_000_000_000_000

    package let minor: Int64
    /// An ISO 4217 code.
    package let currency: String

    package init(minor: Int64, currency: String) {
        self.minor = minor
        self.currency = currency
    }

    /// Reads "129.16". Refuses negative amounts and fractions of the minor unit.
    package init(parsing text: String, currency: String) throws(RuleError) {
        let places = Self.places(of: currency)
        guard let rounded = ExactDecimal(amount: text)?.rounded(places: places), rounded.isExact
        else {
            throw RuleError(
                "expected an amount from 0 to \(Self(minor: Self.minorMax, currency: currency)) "
                    + "with at most \(places) decimal places")
        }
        self.init(minor: rounded.value, currency: currency)
    }

    /// Reads an amount that a person typed. Refuses "15.000", which may be fifteen thousand, unless
    /// the currency has three decimal places.
    package init(typed text: String, currency: String) throws(RuleError) {
        guard TypedNumber(text)?.mayBeThousands != true || Self.places(of: currency) == 3 else {
            throw RuleError(
                "\(text) can be read in two ways; write \(text.filter(\.isNumber)), or at most "
                    + "\(Self.places(of: currency)) decimal places")
        }
        try self.init(parsing: text, currency: currency)
    }

    /// Decimal places of a currency's minor unit (ISO 4217).
    static func places(of currency: String) -> Int {
        switch currency {
        case "BIF", "CLP", "DJF", "GNF", "ISK", "JPY", "KMF", "KRW", "PYG", "RWF", "UGX", "VND",
            "VUV", "XAF", "XOF", "XPF":
            0
        case "BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND": 3
        default: 2
        }
    }

    /// A currency code in capitals; `nil` unless it has three letters.
    package static func code(_ text: String) -> String? {
        let code = text.uppercased()
        return code.utf8.count == 3 && code.utf8.allSatisfy { (65...90).contains($0) } ? code : nil
    }

    /// "129.16", as JSON writes it.
    package var decimalText: String { Self.decimalText(Int128(minor), currency: currency) }

    /// "129.16 USD", for a sum that may exceed `minorMax`.
    package static func text(_ minor: Int128, currency: String) -> String {
        "\(decimalText(minor, currency: currency)) \(currency)"
    }

    private static func decimalText(_ minor: Int128, currency: String) -> String {
        let places = Self.places(of: currency)
        var digits = String(minor.magnitude)
        if places > 0 {
            digits = String(repeating: "0", count: max(0, places + 1 - digits.count)) + digits
            digits.insert(".", at: digits.index(digits.endIndex, offsetBy: -places))
        }
        return minor < 0 ? "-" + digits : digits
    }

    /// "129.16 USD".
    package var description: String { "\(decimalText) \(currency)" }

    /// Writes a FHIR Money.
    package func write(to writer: inout JSONWriter) {
        JSONObject(["value": JSONValue.number(decimalText), "currency": currency]).write(
            to: &writer)
    }

    /// Divides `total` in proportion to `weights`. The parts add up to it exactly, and none
    /// exceeds its weight as long as the total does not exceed the weights' sum.
    package static func allocate(_ total: Int64, by weights: [Int64]) -> [Int64] {
        let sum = Int128(weights.reduce(0, +))
        guard sum > 0 else { return weights }
        let exact = weights.map {
            (Int128($0) * Int128(total)).quotientAndRemainder(dividingBy: sum)
        }
        var parts = exact.map { Int64($0.quotient) }
        let largest = exact.indices.sorted { (exact[$1].remainder, $0) < (exact[$0].remainder, $1) }
        for index in largest.prefix(Int(total - parts.reduce(0, +))) { parts[index] += 1 }
        return parts
    }
}
