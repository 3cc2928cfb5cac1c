/// Delays responses that hidden records could affect to a multiple of a fixed time since the
/// request, so that hidden and absent records take equally long.
package enum ResponseTimeQuantizer {
    /// The quantum: longer than a lookup, decision and audit write, but too short to notice.
    package static let length = Duration.milliseconds(10)

    /// The next quantum boundary after `now`.
    package static func next(
        after now: ContinuousClock.Instant, since start: ContinuousClock.Instant
    ) -> ContinuousClock.Instant {
        start + length * (Int((now - start) / length) + 1)
    }
}
