/// When answers leave that could be others if nothing were hidden: at full steps of time since the
/// question was there. Then what was hidden takes as long as what never was.
package enum ResponseTimeQuantizer {
    /// Longer than it takes to find nothing, to decide, and to keep the receipt; too short to be
    /// noticed by a person.
    package static let length = Duration.milliseconds(10)

    /// The first full step after `now`.
    package static func next(
        after now: ContinuousClock.Instant, since start: ContinuousClock.Instant
    ) -> ContinuousClock.Instant {
        start + length * (Int((now - start) / length) + 1)
    }
}
