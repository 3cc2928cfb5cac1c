import CairnKit

/// Logs when reindexing starts, stalls and ends.
struct ReindexStatusLogger {
    let logger: Logger
    var isRunning = false

    mutating func logChanges(_ node: CairnNode, _ problems: inout ProblemLog) throws {
        guard isRunning || !node.records.index.reindexing.state.jobs.isEmpty else { return }
        let status = try node.reindexStatus
        guard let percent = status.percent else {
            logger.log(
                level: status.lostRecords > 0 ? .warning : .notice, "reindexing finished",
                metadata: ["lostRecords": "\(status.lostRecords)"])
            isRunning = false
            return problems.report("reindexing is delayed", nil)
        }
        if !isRunning {
            logger.notice(
                "reindexing started; new search parameters answer 503 until it ends",
                metadata: ["percent": "\(percent)", "hint": "GET /fhir/$reindex shows progress"])
        }
        isRunning = true
        let why = status.problem ?? (status.waitingRecords > 0 ? "records cannot be read" : nil)
        problems.report("reindexing is delayed", why)
    }
}
