import Synchronization

/// Mail that did not go out since the node started, for its log and metrics.
package struct MailFailures: Sendable {
    /// Failed attempts to queue or send a mail. Each is retried.
    package var attempts = 0
    /// Why the last attempt failed; never an address or patient data.
    package var reason = ""
    /// Mails that were given up.
    package var dropped = 0

    package init() {}
}

extension Subscriptions {
    /// The counts so far.
    package var mailFailures: MailFailures { failures.withLock { $0 } }

    func countFailedMail(_ reason: String) {
        failures.withLock {
            $0.attempts += 1
            $0.reason = reason
        }
    }

    func countDroppedMail() { failures.withLock { $0.dropped += 1 } }
}
