/// Powers, logarithms and boundaries. Series in decimals give the same digits on every platform.
extension ExactDecimal {
    /// The digits of a series that rounding errors leave intact.
    static let seriesDigits = 24
    /// The argument at which `exp` leaves the range of exponents.
    private static let expArgumentMax = ExactDecimal(2200)
    private static let half = ExactDecimal(coefficient: 5, scale: 1)

    /// Nil for a result out of range.
    func power(_ exponent: Int) -> Self? {
        var result = Self(1)
        var square = self
        var rest = exponent.magnitude
        while rest > 0 {
            if rest & 1 == 1 { result = result * square }
            rest >>= 1
            if rest > 0 { square = square * square }
            guard result.isInRange, square.isInRange else { return nil }
        }
        return exponent < 0 ? Self(1).divided(by: result) : result
    }

    /// Nil where the result is not a real number.
    func power(_ exponent: Self) -> Self? {
        if let whole = exponent.integer, Self(whole) == exponent {
            return power(whole)?.rounded(digits: Self.resultDigits)
        }
        if isZero { return exponent.isNegative ? nil : self }
        return ln.flatMap { ($0 * exponent).exp }?.rounded(digits: Self.seriesDigits).trimmed
    }

    var squareRoot: Self? { power(Self.half) }

    /// The Taylor series of a 4096th of the argument, raised to that power.
    var exp: Self? {
        guard magnitude < Self.expArgumentMax, let small = divided(by: Self(4096)) else {
            return nil
        }
        var sum = Self(1)
        var term = Self(1)
        for count in 1...30 {
            term = (term * small).divided(by: Self(count)) ?? term
            sum = sum + term
        }
        return sum.power(4096)
    }

    var ln: Self? {
        guard !isZero, !isNegative else { return nil }
        let mantissa = Self(coefficient: coefficient, scale: digitCount - 1)
        return mantissa.lnOfMantissa + Self(digitCount - 1 - scale) * Self.lnOfTen
    }

    private static let lnOfTen = Self(10).lnOfMantissa

    /// The series of 2 artanh((x - 1) / (x + 1)), long enough for x from 1 to 10.
    private var lnOfMantissa: Self {
        guard var term = (self - Self(1)).divided(by: self + Self(1)) else { return Self(0) }
        let square = term * term
        var sum = Self(0)
        for odd in stride(from: 1, to: 400, by: 2) {
            sum = sum + (term.divided(by: Self(odd)) ?? term)
            term = term * square
        }
        return sum * Self(2)
    }

    /// An end of the interval that the written digits stand for, with `places` decimal places.
    ///
    /// As in HL7's test suite, the end nearer to zero is truncated and the other is rounded.
    func boundary(isHigh: Bool, places: Int) -> Self? {
        guard (0...Self.resultDigits).contains(places) else { return nil }
        let margin = Self(isNegative: !isHigh, coefficient: 5, scale: scale + 1)
        let end = self + margin
        var result = end.rescaled(to: places, rounding: end.magnitude > magnitude)
        result.isNegative = end.isNegative
        return result
    }
}
