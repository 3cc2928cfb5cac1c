import CairnKit

/// Logs mail that failed or was dropped, without addresses or patient data.
struct MailStatusLogger {
    let logger: Logger
    var logged = (attempts: 0, reason: "", dropped: 0)
    var repeatAt = ContinuousClock.now

    /// The pause between two log lines with the same reason: in an outage every queued mail is
    /// retried.
    private static let pause = Duration.seconds(60)

    /// Logs what is new since the last call.
    mutating func logChanges(_ node: CairnNode) {
        let now = node.subscriptions.mailFailures
        if now.attempts > logged.attempts, now.reason != logged.reason || repeatAt <= .now {
            logger.warning(
                "cannot send mail; retrying",
                metadata: ["why": "\(now.reason)", "attempts": "\(now.attempts - logged.attempts)"])
            logged.attempts = now.attempts
            logged.reason = now.reason
            repeatAt = .now + MailStatusLogger.pause
        }
        if now.dropped > logged.dropped {
            logger.error(
                "dropped mail that could not be sent",
                metadata: ["mails": "\(now.dropped - logged.dropped)"])
            logged.dropped = now.dropped
        }
    }
}
