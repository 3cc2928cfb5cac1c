/// How often, and after how long, a request is sent again.
package struct RetryPlan: Sendable {
    /// Requests in all, the first included.
    package var attemptsMax = 6
    /// The first pause; each further one is twice as long.
    package var pauseFirstMs = 250
    /// Longest pause, even if `Retry-After` asks for more: an e-stamp is valid for 4 minutes.
    package var pauseMaxMs = 15_000

    package init() {}

    /// For requests that are sent once.
    package static let never: RetryPlan = {
        var plan = RetryPlan()
        plan.attemptsMax = 1
        return plan
    }()

    /// Milliseconds to wait after attempt `attempt` (from 1).
    ///
    /// - Parameters:
    ///   - retryAfterSeconds: the server's `Retry-After`. It is capped at `pauseMaxMs`, then jitter
    ///     is added so that clients do not all return at once.
    ///   - random: from 0 up to 1.
    func pauseMs(after attempt: Int, retryAfterSeconds: Int?, random: Double) -> Int {
        let doubled = pauseFirstMs << min(max(attempt - 1, 0), 10)
        let own = min(doubled, pauseMaxMs)
        guard let asked = retryAfterSeconds else { return own / 2 + Int(Double(own / 2) * random) }
        // The server's value can be arbitrarily large.
        let (wished, overflow) = max(asked, 0).multipliedReportingOverflow(by: 1000)
        let wanted = overflow ? pauseMaxMs : min(wished, pauseMaxMs)
        return wanted + Int(Double(max(wanted / 4, pauseFirstMs)) * random)
    }

    /// Whether the status means that nothing was done and the client should retry.
    static func asksToRetry(_ status: Int) -> Bool { status == 429 || status == 503 }
}
