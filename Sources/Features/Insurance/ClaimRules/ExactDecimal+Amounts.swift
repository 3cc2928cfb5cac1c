import CairnKit

/// The amounts, quantities and factors of claims: from zero to `Money.minorMax`.
extension ExactDecimal {
    /// Decimal places that are kept. Later ones are noise from a sender's binary floats.
    private static let placesMax = 18
    /// Longer than any number that a sender's library prints.
    private static let charactersMax = 36

    /// Reads JSON's notation. `nil` if the number is negative or above `Money.minorMax`.
    init?(amount text: String) {
        guard text.utf8.count <= Self.charactersMax, text.first?.isNumber == true,
            let amount = ExactDecimal(text)?.asAmount
        else { return nil }
        self = amount
    }

    private var asAmount: Self? {
        guard let whole = integer, whole <= Money.minorMax else { return nil }
        return rescaled(to: Self.placesMax, rounding: false).trimmed
    }

    /// `nil` if the product is out of range.
    func times(_ other: Self) -> Self? { (self * other).asAmount }

    /// In units of 10^-`places`, rounded half up. `nil` above `Money.minorMax`.
    func rounded(places: Int) -> (value: Int64, isExact: Bool)? {
        let rounded = rescaled(to: places)
        guard let value = (rounded * ExactDecimal(1, places: -places)).integer,
            value <= Money.minorMax
        else { return nil }
        return (Int64(value), rounded == self)
    }
}
