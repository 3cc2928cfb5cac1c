import FeatureKit
import HTTPKit

extension NodeGauges {
    /// The findings of the latest scrubs, and the progress of drains.
    static func scrub(_ registry: PrometheusRegistry, _ report: ScrubReport) {
        if let current = report.current {
            registry.gauge("cairn_scrub_progress").set(Double(current.percent) / 100)
        }
        // Include the running scrub, so that its findings show at once.
        for (round, name) in [(report.current, "current"), (report.last, "last")] {
            for (found, count) in round?.counts ?? [] {
                registry.gauge(
                    "cairn_scrub_fragments", [("round", name), ("found", found)]
                ).set(Double(count))
            }
        }
        if let endedMs = report.last?.endedMs {
            registry.gauge("cairn_scrub_ended_seconds").set(Double(endedMs) / 1_000)
        }
        registry.gauge("cairn_scrub_failing").set(report.problem == nil ? 0 : 1.0)
        registry.gauge("cairn_providers_file_refused").set(report.fileProblem == nil ? 0 : 1.0)
        // 1 where nothing is left to move.
        let drained = report.draining.map { Double($0.percent) / 100 }
        registry.gauge("cairn_drain_progress").set(drained ?? 1)
    }
}
