import Foundation

/// The discrete Laplace (two-sided geometric) mechanism: P(x) is proportional to
/// exp(-|x| / scale).
///
/// The sampler is Algorithm 2 of Canonne, Kamath and Steinke, "The Discrete Gaussian for
/// Differential Privacy" (2020). It uses integers alone, since rounded floats leak the true value.
package struct DiscreteLaplace: Sendable {
    /// The scale is `numerator / denominator`.
    private let numerator: Int64
    private let denominator: Int64

    /// - Parameters:
    ///   - sensitivity: the most that one patient changes a vector, in the L1 norm; 1 to 2^40.
    ///   - milliEpsilon: the privacy loss in thousandths; positive.
    package init(sensitivity: Int64, milliEpsilon: Int) {
        (numerator, denominator) = (sensitivity * 1_000, Int64(milliEpsilon))
    }

    /// One draw.
    package func sample(using random: inout some RandomNumberGenerator) -> Int64 {
        while true {
            let remainder = Int64.random(in: 0..<numerator, using: &random)
            guard Self.coin(exponent: remainder, over: numerator, &random) else { continue }
            var quotient: Int64 = 0
            while Self.coin(exponent: 1, over: 1, &random) { quotient += 1 }
            let magnitude = (remainder + numerator * quotient) / denominator
            if Bool.random(using: &random) { return magnitude }
            // Zero would otherwise come twice as often.
            if magnitude != 0 { return -magnitude }
        }
    }

    /// True with probability exp(-exponent / divisor), for a quotient of at most 1.
    private static func coin(
        exponent: Int64, over divisor: Int64, _ random: inout some RandomNumberGenerator
    ) -> Bool {
        var round: Int64 = 1
        while Int64.random(in: 0..<divisor * round, using: &random) < exponent { round += 1 }
        return round % 2 == 1
    }

    /// A bound that the sum of some draws exceeds, in either direction, with a probability of at
    /// most `risk`. It is that of the continuous distribution, rounded up.
    package func margin(draws: Int, risk: Double = 0.05) -> Int64 {
        var (low, high) = (0.0, 20.0 + 2 * Double(draws))
        for _ in 0..<40 {
            let middle = (low + high) / 2
            if 2 * Self.tail(middle, draws: draws) > risk { low = middle } else { high = middle }
        }
        return Int64((high * Double(numerator) / Double(denominator)).rounded(.up))
    }

    /// P(sum > x) at scale 1. The positive half is a mixture of gamma distributions.
    private static func tail(_ x: Double, draws: Int) -> Double {
        var (term, gammaTail, gammaTails) = (exp(-x), 0.0, [Double]())
        for shape in 0..<draws {
            gammaTail += term
            gammaTails.append(gammaTail)
            term *= x / Double(shape + 1)
        }
        var (weight, sum) = (pow(0.5, Double(draws)), 0.0)
        for (step, tail) in gammaTails.reversed().enumerated() {
            sum += weight * tail
            weight *= Double(draws + step) / Double(2 * step + 2)
        }
        return sum
    }
}
