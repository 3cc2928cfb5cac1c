import FoundationEssentials

/// The system clock. Other code takes it as a closure, so that tests can replace it.
package enum WallClock {
    /// Milliseconds since 1970.
    @Sendable package static func nowMs() -> UInt64 {
        UInt64(max(0, Date().timeIntervalSince1970 * 1_000))
    }
}
