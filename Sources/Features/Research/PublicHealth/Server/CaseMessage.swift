/// What a member and its authority say to each other through `MemberCalls`. Reports themselves
/// travel as shares.
enum CaseMessage {
    /// Asks with a `Retraction`; the answer is `true`.
    static let retract = "public-health.retract"
    /// Asks with `true`; the answer is how many of the caller's reports the authority holds.
    static let received = "public-health.received"
    /// Asks with the last source record of the page before. The answer is `[FiledReport]`: the
    /// caller's unshared reports, of which it kept no record.
    static let unshared = "public-health.unshared"
    /// Asks with the first day since 1970; the answer is `[DailyCounts]`.
    static let counts = "public-health.counts"

    /// Why a report's share is about to end. The ledger must not show that.
    struct Retraction: Codable {
        let source, reason: String
    }
}
