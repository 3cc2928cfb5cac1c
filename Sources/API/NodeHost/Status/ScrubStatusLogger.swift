import CairnKit

/// Logs a scrub's findings, when storage backends are drained, and whether a changed
/// `providers.json` was applied.
struct ScrubStatusLogger {
    let logger: Logger
    var isFirst = true
    var found: (beganMs: UInt64, count: Int) = (0, 0)
    var endedMs: UInt64?
    var drained: [String] = []
    var fileChanges = 0

    mutating func logChanges(_ node: CairnNode, _ problems: inout ProblemLog) {
        let report = node.upkeep.report
        defer { isFirst = false }
        logFindings(report)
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

    private mutating func logFindings(_ report: ScrubReport) {
        for round in [report.last, report.current].compactMap({ $0 }) {
            let before = round.beganMs == found.beganMs ? found.count : 0
            guard round.beganMs >= found.beganMs else { continue }
            // Findings that were present at startup were logged by an earlier run.
            if !isFirst {
                for finding in round.findings.dropFirst(before) {
                    logger.warning(
                        "a fragment was \(finding.kind == "rotten" ? "corrupt" : finding.kind)",
                        metadata: [
                            "provider": "\(finding.provider)", "fragment": "\(finding.fragment)",
                            "madeGood": "\(finding.isMended)",
                        ])
                }
            }
            found = (round.beganMs, round.findings.count)
        }
        guard let last = report.last, last.endedMs != endedMs else { return }
        endedMs = last.endedMs
        guard !isFirst else { return }
        logger.notice(
            "scrub finished",
            metadata: Logger.Metadata(
                uniqueKeysWithValues: last.counts.map { ($0.name, "\($0.count)") }))
    }
}
