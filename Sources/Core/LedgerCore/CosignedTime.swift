/// When a checkpoint was cosigned, from times that no single signer decides: each writes into its
/// line what it likes, any 64 bits.
package enum CosignedTime {
    /// The earliest of the times by which more than half of the signers had signed; `nil` for none.
    /// Where fewer than half of them lie, it is between times that honest ones gave.
    package static func median(_ seconds: [UInt64]) -> UInt64? {
        let sorted = seconds.sorted()
        return sorted.isEmpty ? nil : sorted[sorted.count / 2]
    }

    /// The latest time at which, or later, more than half of the `members` signed; `nil` where
    /// fewer did at all.
    package static func quorum(_ seconds: [UInt64], of members: Int) -> UInt64? {
        let half = members / 2
        return seconds.count > half ? seconds.sorted(by: >)[half] : nil
    }

    /// A signer's seconds in milliseconds; where they do not fit, the most there are.
    package static func milliseconds(_ seconds: UInt64) -> UInt64 {
        let (milliseconds, overflow) = seconds.multipliedReportingOverflow(by: 1_000)
        return overflow ? .max : milliseconds
    }
}
