import Foundation

/// A member's share of the noise in a sum.
///
/// A person who is a patient at all k members changes the sum k times as much as one record does.
/// One member therefore adds noise of k times the scale, which gives that person the stated
/// epsilon; the masks keep the other parts from being seen without it. Every other member adds
/// noise of the plain scale, so that its own records have that epsilon whatever the others do.
/// If each added the larger noise, intervals would be 1.5 times as wide with three members, and
/// three times with ten.
package struct NoiseShare: Sendable {
    /// The members in the sum.
    package let members: Int
    /// By how much this member multiplies the scale of its noise.
    package let factor: Int

    /// - Parameter coversAll: whether this is the member that adds the larger noise.
    package init(members: Int, coversAll: Bool) {
        self.members = members
        factor = coversAll ? members : 1
    }

    /// The standard deviation of all members' noise together, at scale 1.
    package static func deviation(members: Int) -> Double {
        Double(2 * (members * members + members - 1)).squareRoot()
    }

    /// A bound that all members' noise together exceeds, in either direction, with a probability
    /// of at most `risk`, at scale 1.
    ///
    /// The large draw exceeds any t with a probability of at most exp(-t / k) / 2, and each small
    /// draw Y multiplies that by E[exp(Y / k)] = 1 / (1 - 1 / k²).
    static func margin(members: Int, risk: Double) -> Double {
        let k = Double(members)
        return -k * (log(risk) + (members > 1 ? (k - 1) * log(1 - 1 / (k * k)) : 0))
    }
}
