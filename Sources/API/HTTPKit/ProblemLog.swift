package import Logging

/// Logs a problem when it appears or its reason changes, not at every check.
package struct ProblemLog {
    private let logger: Logger
    /// The current reason of each problem, by its message.
    private var reasons: [String: String] = [:]

    package init(logger: Logger) { self.logger = logger }

    /// Logs `message` if the reason differs from the last one.
    ///
    /// - Parameters:
    ///   - reason: `nil` while there is no problem.
    ///   - resolved: is logged when the problem ends.
    package mutating func report(
        _ message: String, _ reason: String?, level: Logger.Level = .warning, hint: String? = nil,
        resolved: String? = nil
    ) {
        guard reasons[message] != reason else { return }
        reasons[message] = reason
        if let reason {
            var metadata: Logger.Metadata = ["why": "\(reason)"]
            metadata["hint"] = hint.map { "\($0)" }
            logger.log(level: level, "\(message)", metadata: metadata)
        } else if let resolved {
            logger.notice("\(resolved)")
        }
    }
}
