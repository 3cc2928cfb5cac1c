package import CairnKit

/// Logs when the jobs of a retry queue fail, and when they succeed again.
struct RetryStatusLogger {
    private let logger: Logger
    private let queues: [any RetryStatusSource]
    /// By queue, while its jobs fail: the reasons that were logged, and when each is logged again.
    private var warnings: [String: [String: ContinuousClock.Instant]] = [:]

    /// Between two lines with the same reason.
    private static let pause = Duration.seconds(600)

    init(logger: Logger, _ node: CairnNode) {
        self.logger = logger
        queues = node.services.all((any RetryStatusSource).self)
    }

    /// Logs what is new since the last call.
    mutating func logChanges() {
        for status in queues.map(\.status) {
            guard status.failingJobs > 0, let reason = status.lastError else {
                if warnings.removeValue(forKey: status.name) != nil {
                    logger.notice("no job fails any more", metadata: ["queue": "\(status.name)"])
                }
                continue
            }
            var recent = warnings[status.name, default: [:]].filter { $0.value > .now }
            guard recent.updateValue(.now + Self.pause, forKey: reason) == nil else { continue }
            logger.warning(
                "a job failed; retrying",
                metadata: [
                    "queue": "\(status.name)", "jobs": "\(status.failingJobs)", "why": "\(reason)",
                ])
            warnings[status.name] = recent
        }
    }
}

extension ClientError: LoggableError {}
extension PeerError: LoggableError {}
