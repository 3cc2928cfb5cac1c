/// Derives a checkpoint's time from its cosignatures, each of which may claim any 64-bit time.
package enum CosignedTime {
    /// The earliest of the times by which more than half of the signers had signed; `nil` for none.
    /// Where fewer than half of them lie, it is between times that honest ones gave.
    package static func median(_ seconds: [UInt64]) -> UInt64? {
        let sorted = seconds.sorted()
        return sorted.isEmpty ? nil : sorted[sorted.count / 2]
    }

    /// The latest time at or after which a majority of `members` signed; `nil` without a majority.
    package static func quorum(_ seconds: [UInt64], of members: Int) -> UInt64? {
        let half = members / 2
        return seconds.count > half ? seconds.sorted(by: >)[half] : nil
    }

    /// Converts a signer's seconds to milliseconds, saturating on overflow.
    package static func milliseconds(_ seconds: UInt64) -> UInt64 {
        let (milliseconds, overflow) = seconds.multipliedReportingOverflow(by: 1_000)
        return overflow ? .max : milliseconds
    }
}
