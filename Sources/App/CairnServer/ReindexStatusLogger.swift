import FeatureKit
import Logging
import RecordStore
import Reindexing

/// Says in the log when reindexing starts, stalls and ends.
struct ReindexStatusLogger {
    let logger: Logger
    private var isRunning = false
    private var problem: String?

    init(logger: Logger) { self.logger = logger }

    /// Looks at the node and says what is new.
    mutating func tell(_ node: CairnNode) throws {
        guard isRunning || !node.records.index.reindexing.state.jobs.isEmpty else { return }
        let status = try node.reindexStatus
        guard let percent = status.percent else {
            logger.log(
                level: status.lostRecords > 0 ? .warning : .notice, "reindexing finished",
                metadata: ["lostRecords": "\(status.lostRecords)"])
            (isRunning, problem) = (false, nil)
            return
        }
        if !isRunning {
            logger.notice(
                "reindexing started; new search parameters answer 503 until it ends",
                metadata: ["percent": "\(percent)", "hint": "GET /fhir/$reindex shows progress"])
        }
        isRunning = true
        let why = status.problem ?? (status.waitingRecords > 0 ? "records cannot be read" : nil)
        if let why, why != problem {
            logger.warning("reindexing is delayed", metadata: ["why": "\(why)"])
        }
        problem = why
    }
}
