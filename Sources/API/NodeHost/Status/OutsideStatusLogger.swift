import CairnKit

/// Logs when witnesses and timestamp authorities fail or recover, and what needs the operator's
/// action.
struct OutsideStatusLogger {
    let logger: Logger
    var isLate = false

    mutating func logChanges(_ node: CairnNode, _ problems: inout ProblemLog) throws {
        for hold in node.holds {
            problems.report(
                "not \(hold.what)", hold.reason, hint: hold.hint, resolved: "\(hold.what) again")
        }
        func log(_ who: String, _ problem: String?, _ done: String) {
            problems.report(
                "no valid response from the \(who)", problem, resolved: "the \(who) \(done)")
        }
        for state in node.publication.states {
            log("witness \(state.name)", state.problem, "has cosigned \(state.size) leaves")
        }
        guard let status = try node.timestamps.status() else { return }
        log("timestamp authority", status.problem, "has timestamped \(status.size) leaves")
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
}
