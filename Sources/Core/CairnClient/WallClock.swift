import FoundationEssentials

/// The time of day, read once here; whatever depends on it takes a closure.
package enum WallClock {
    /// Milliseconds since 1970.
    @Sendable package static func nowMs() -> UInt64 {
        UInt64(max(0, Date().timeIntervalSince1970 * 1_000))
    }
}
