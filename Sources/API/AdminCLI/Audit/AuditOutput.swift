import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// Prints an audit report as text or JSON.
enum AuditOutput {
    /// Events printed without `--json`; all of them go into the JSON.
    private static let eventsMax = 100

    static func tell(_ report: AuditReport, _ output: OutputOptions) {
        if output.json { Output.json(json(report)) } else { text(report) }
    }

    private static func name(_ member: Identifier?, _ report: AuditReport) -> String {
        guard let member else { return "no member" }
        return report.names[member].map { "\($0) (\(member))" } ?? "\(member)"
    }

    private static func text(_ report: AuditReport) {
        Output.line("network \(report.network), channel \(report.channel)")
        for (what, state) in [("from", report.from), ("to", report.to)] {
            Output.line(
                "\(what): height \(state.height), \(state.size) leaves, \(state.timeMs) ms; "
                    + "signatures: \(state.signatures)")
        }
        let count = Int(clamping: report.blocks)
        Output.line(
            "\(Counted.text(count, "block")) between, \(report.firstMs) to \(report.lastMs) ms: "
                + "\(report.accepted) accepted, \(report.refused) refused")
        for line in report.lines {
            let writes = line.writes > 0 ? " with \(Counted.text(line.writes, "write"))" : ""
            Output.line(
                "  \(line.contract), \(name(line.member, report)): \(line.accepted) accepted"
                    + writes)
            for (reason, count) in line.refused.sorted(by: { $0.key < $1.key }) {
                Output.line("    refused, \(reason): \(count)")
            }
        }
        for event in report.events.prefix(eventsMax) {
            let name = event.name.isEmpty ? "" : ", \(event.name)"
            Output.line("  block \(event.height): \(event.kind) \(event.subject)\(name)")
        }
        if report.events.count > eventsMax {
            Output.line("  … and \(report.events.count - eventsMax) more; --json lists them all")
        }
        for line in AuditReport.basis { Output.line("checked: \(line)") }
        Output.line("the log is consistent")
    }

    private static func json(_ report: AuditReport) -> [UInt8] {
        let counts = report.lines.map { line in
            JSONObject.report([
                "contract": line.contract, "member": line.member?.description ?? "",
                "name": line.member.flatMap { report.names[$0] } ?? "",
                "accepted": line.accepted, "writes": line.writes,
                "refused": JSONObject.report(pairs: line.refused.sorted { $0.key < $1.key }),
            ])
        }
        let events = report.events.map {
            JSONObject.report([
                "kind": $0.kind, "height": $0.height, "subject": $0.subject, "name": $0.name,
            ])
        }
        return JSONObject.report([
            "consistent": true, "network": "\(report.network)", "channel": report.channel,
            "from": json(report.from), "to": json(report.to), "blocks": report.blocks,
            "accepted": report.accepted, "refused": report.refused, "firstMs": report.firstMs,
            "lastMs": report.lastMs, "counts": counts, "events": events, "basis": AuditReport.basis,
        ]).bytes
    }

    private static func json(_ state: AuditReport.State) -> JSONObject {
        .report([
            "height": state.height, "size": state.size, "root": "\(state.root)",
            "timeMs": state.timeMs, "signatures": state.signatures,
        ])
    }
}
