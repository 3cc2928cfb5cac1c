import CairnKit

/// Logs a scrub's findings, when storage backends are drained, and whether a changed
/// `providers.json` was applied.
struct ScrubStatusLogger {
    let logger: Logger
    var isFirst = true
    var drained: [String] = []
    var fileChanges = 0

    mutating func logChanges(_ node: CairnNode, _ problems: inout ProblemLog) {
        let report = node.upkeep.report
        defer { isFirst = false }
        logEvents(node)
        for name in report.drained where !drained.contains(name) && !isFirst {
            logger.notice("a storage backend is drained", metadata: ["provider": "\(name)"])
        }
        drained = report.drained
        if report.fileChanges != fileChanges {
            logger.notice("reloaded providers.json")
        }
        fileChanges = report.fileChanges
        problems.report(
            "cannot reload providers.json; keeping the previous configuration", report.fileProblem,
            level: .error)
        problems.report("the scrub is stalled", report.problem)
    }

    func logEvents(_ node: CairnNode) {
        for event in node.upkeep.takeEvents() {
            switch event {
            case .found(let finding):
                logger.warning(
                    "a fragment was \(finding.kind == "rotten" ? "corrupt" : finding.kind)",
                    metadata: [
                        "provider": "\(finding.provider)", "fragment": "\(finding.fragment)",
                        "madeGood": "\(finding.isMended)",
                    ])
            case .ended(let round):
                logger.notice(
                    "scrub finished",
                    metadata: Logger.Metadata(
                        uniqueKeysWithValues: round.counts.map { ($0.name, "\($0.count)") }))
            }
        }
    }
}
