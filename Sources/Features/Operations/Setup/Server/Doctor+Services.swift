import CairnKit
import Inbox

/// Whether the node can go on working with other members and systems.
extension Doctor {
    /// A failing mail is retried more often than this.
    private static let mailWindow = Duration.hours(2)
    private static let expiryNotice = Duration.days(30)

    func authority() -> Check {
        guard let endMs = node.identity.authorityEndMs else {
            return Check(.unknown, "The member's certificate authority cannot be read.")
        }
        let finding =
            "The member's certificate authority is valid until "
            + "\(FHIRTime.day(Int64(clamping: endMs)))."
        guard endMs < clock() + Self.expiryNotice.ms else { return Check(.passed, finding) }
        return Check(
            .failed, finding, remedy: "Replace it, or other members will refuse this node.",
            command: commands.local("secrets rotate authority"))
    }

    /// For the metrics, which ask every few seconds, it only looks whether each route is known.
    func routes() async throws -> Check {
        let peers = node.consortium.peers
        let members = try node.peers.members().filter {
            $0.until == nil && $0.id != node.identity.member
        }
        guard !members.isEmpty, peers.isInService(node.identity.node) else {
            return Check(.skipped, "There is no other member.")
        }
        let nodes =
            try await call == nil
            ? peers.reachableNodes()
            : peers.testRoutes().compactMap { if case .failed = $1 { nil } else { $0 } }
        let reached = Set(try nodes.compactMap { try node.peers.node($0)?.member })
        let missing = members.filter { !reached.contains($0.id) }.map(\.name)
        guard !missing.isEmpty else { return Check(.passed, "This node reaches every member.") }
        return Check(
            .failed, "This node cannot reach \(missing.joined(separator: ", ")).",
            remedy: "See the cause for each node, and ask its operator whether it runs.",
            command: commands.signed("network status"))
    }

    func mail() -> Check {
        guard handlers.configuration.outside?.notices?.mail != nil else {
            return Check(.skipped, "No mail server is configured.")
        }
        let failures = node.subscriptions.mailFailures
        let window = "in the last \(Self.mailWindow.wholeHours) hours"
        guard let last = failures.last, last + Self.mailWindow > .now else {
            return Check(.passed, "No notification mail has failed \(window).")
        }
        return Check(
            .failed, "Mail has failed \(window): \(failures.reason).",
            remedy: "Check the mail settings and the server.")
    }

    func jobs() -> Check {
        let failing = services.all((any RetryStatusSource).self).filter {
            !$0.healthWarnings.isEmpty
        }.map(\.status)
        guard !failing.isEmpty else { return Check(.passed, "No background work keeps failing.") }
        let reasons = failing.map { "\($0.name) (\($0.lastError ?? "unknown"))" }
        return Check(
            .failed, "Work that keeps failing: \(reasons.joined(separator: ", ")).",
            remedy: "Remove the cause. The node keeps trying.")
    }
}
