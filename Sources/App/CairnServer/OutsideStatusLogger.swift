import FeatureKit
import Logging
import NodeSupport
import Replication

/// Says in the log when witnesses and timestamps come and stay away, and what waits for the
/// operator.
struct OutsideStatusLogger {
    let logger: Logger
    /// What was wrong the last time, by whose.
    private var problems: [String: String] = [:]
    private var isLate = false

    init(logger: Logger) { self.logger = logger }

    /// Looks at the node and says what is new.
    mutating func tell(_ node: CairnNode) throws {
        for hold in node.holds { tell(hold) }
        for state in node.publication.states {
            tell("witness \(state.name)", state.problem, "has cosigned \(state.size) leaves")
        }
        guard let status = try node.timestamps.status() else { return }
        tell("timestamp authority", status.problem, "has timestamped \(status.size) leaves")
        guard status.isLate != isLate else { return }
        isLate = status.isLate
        if isLate {
            logger.warning(
                "the external timestamp is overdue",
                metadata: [
                    "pendingSeconds": "\(status.pendingMs / 1_000)",
                    "writes": status.isClosed ? "refused" : "go on",
                ])
        } else {
            logger.notice("timestamps are on time again")
        }
    }

    private mutating func tell(_ hold: OperatorHold) {
        let reason = hold.reason
        guard problems[hold.what] != reason else { return }
        problems[hold.what] = reason
        if let reason {
            logger.warning(
                "not \(hold.what)", metadata: ["why": "\(reason)", "hint": "\(hold.hint)"])
        } else {
            logger.notice("\(hold.what) again")
        }
    }

    private mutating func tell(_ who: String, _ problem: String?, _ done: String) {
        guard problems[who] != problem else { return }
        problems[who] = problem
        if let problem {
            logger.warning("no valid response from the \(who)", metadata: ["why": "\(problem)"])
        } else {
            logger.notice("the \(who) \(done)")
        }
    }
}
