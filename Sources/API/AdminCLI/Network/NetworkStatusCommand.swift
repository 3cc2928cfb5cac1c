import ArgumentParser
import CLIKit
import ClientKit
import FHIR

struct NetworkStatusCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "network status", "Show ordering health, and each node's lag, CPU, memory and storage.",
        discussion: """
            Nodes report their own figures every few seconds. A node is silent if the one you ask \
            has had no report from it for ten seconds. It also tests its route to each node. \
            CPU is in percent of one core.
            """, examples: "", "--json")

    func call() throws -> PrintedCall { APICall.get("/api/v1/network/status").printing(Self.lines) }

    private static func lines(_ report: JSONView) -> [String] {
        let health = ["ordering", "finality"].compactMap { report[$0] }.flatMap { part in
            [part.text("summary")] + part.strings("problems").map { "  \($0)" }
        }
        let heading = [
            "member", "node", "state", "route", "release", "height", "lag", "cpu", "memory", "used",
            "free",
        ]
        let rows = report.items("nodes").map(NetworkStatusCommand.row)
        let failures = report.items("nodes").compactMap { node in
            node["route"].flatMap {
                $0.text("kind") == "failed" ? "\(node.text("name")): \($0.text("summary"))" : nil
            }
        }
        return health + [""] + TextTable.lines([heading] + rows, figuresFrom: 5) + failures
    }

    private static func row(_ node: JSONView) -> [String] {
        let state = node.text("state")
        let age = node.figure("ageSeconds").flatMap { state == "silent" ? " for \($0) s" : nil }
        // A silent node's CPU and memory are no longer true; its ledger and disk probably are.
        let last = node["status"]
        let live = state == "silent" ? nil : node["status"]
        let figures = [
            last?.text("release"), last?.text("height"), last?.text("blocksBehind"),
            live.map { $0.text("cpuPercent") + "%" }, live?.size("memoryBytes"),
            last?.size("storageUsedBytes"), last?.size("storageFreeBytes"),
        ]
        return [node.text("name"), String(node.text("node").prefix(8)), state + (age ?? "")]
            + ([node["route"]?.text("kind")] + figures).map { $0 ?? "-" }
    }
}
