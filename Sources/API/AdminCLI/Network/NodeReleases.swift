import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// The releases that the network's nodes last reported.
struct NodeReleases {
    private var nodes: [(name: String, release: String?)] = [("any node", nil)]

    /// Nodes exchange statuses every three seconds, and some are relayed.
    private static let waitSeconds = 8

    /// Waits a little for nodes that have just started.
    init(_ client: CairnHTTPClient) async throws {
        for _ in 0..<Self.waitSeconds {
            // Not every signer may read the status.
            guard let report = try? await client.answer(to: APICall.get("/api/v1/network/status"))
            else { return }
            nodes = report.items("nodes").map {
                (
                    "node \($0.text("node").prefix(8)) of \($0.text("name"))",
                    $0["status"]?["release"]?.string
                )
            }
            if nodes.allSatisfy({ $0.release != nil }) { return }
            try await Task.sleep(for: .seconds(1))
        }
    }

    /// The nodes that run an older release, or have reported none.
    private func older(than release: String) -> [(name: String, release: String?)] {
        func numbers(_ text: String) -> [Int] {
            text.split { !$0.isNumber }.prefix(3).compactMap { Int($0) }
        }
        return nodes.filter {
            numbers($0.release ?? "").lexicographicallyPrecedes(numbers(release))
        }
    }

    func warn(below release: String) {
        for node in older(than: release) {
            let state = node.release.map { "runs \($0)" } ?? "may run an older release"
            Output.error(
                TerminalText.escaped(
                    "warning: \(node.name) \(state), and halts if it lacks these "
                        + "versions; upgrade it to \(release) first") + "\n")
        }
    }

    /// Warns a signer, if the intent is an activation.
    static func warn(of intent: Intent, _ client: CairnHTTPClient) async throws {
        guard intent.contract == "members",
            case .activate(let activate) = try Wire.command(
                WireMembersCommand.self, from: intent.command
            ).command
        else { return }
        try await NodeReleases(client).warn(below: activate.release)
    }
}
