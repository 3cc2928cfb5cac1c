import CairnKit
import EtcdOrdering

/// Logs when the connection to the ordering node or etcd is lost or restored, and ledger forks.
struct OrderingStatusLogger {
    let logger: Logger
    var isConnected = false
    var problem: String?
    var contradictions = 0
    var forked: [Identifier] = []

    mutating func logChanges(_ node: CairnNode) {
        if let status = node.follower?.status {
            log(
                status.isConnected, status.problem, height: status.leaderHeight,
                "following the ordering node", "cannot follow the ordering node")
        }
        guard let status = node.consortium.status, status.problem != Consortium.connecting else {
            return
        }
        if status.contradictions != contradictions, let why = status.contradiction {
            contradictions = status.contradictions
            logger.error("etcd contradicts the ledger", metadata: ["why": "\(why)"])
        }
        log(
            status.isConnected, status.problem, height: status.height ?? 0, "ordering on etcd",
            "cannot order on etcd")
        guard forked != node.consortium.forkedMembers else { return }
        forked = node.consortium.forkedMembers
        if !forked.isEmpty {
            logger.error("members have another history", metadata: ["members": "\(forked)"])
        }
    }

    private mutating func log(
        _ isConnected: Bool, _ problem: String?, height: UInt64, _ good: Logger.Message,
        _ bad: Logger.Message
    ) {
        if isConnected, !self.isConnected {
            logger.notice(good, metadata: ["height": "\(height)"])
        } else if let problem, problem != self.problem {
            logger.warning(bad, metadata: ["why": "\(problem)"])
        }
        self.isConnected = isConnected
        self.problem = problem
    }
}
