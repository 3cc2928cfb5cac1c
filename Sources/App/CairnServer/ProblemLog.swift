import CairnKit

/// Logs a problem when it appears or its reason changes, not at every check.
struct ProblemLog {
    let logger: Logger
    /// The current reason of each problem, by its message.
    var reasons: [String: String] = [:]

    /// - Parameters:
    ///   - reason: `nil` while there is no problem.
    ///   - resolved: is logged when the problem ends.
    mutating func report(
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
