/// What a scrubber has to tell the operator.
package enum ScrubEvent: Sendable {
    /// One of a round's first `ScrubState.findingsMax` findings.
    case found(ScrubFinding)
    case ended(ScrubState.Round)
}
