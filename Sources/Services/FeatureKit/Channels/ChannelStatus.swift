import CivilTime
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication

/// What monitoring reads of a private channel.
package struct ChannelStatus: Sendable {
    package let name: String
    package let height: UInt64
    /// Why it takes no transactions or makes none final; `nil` while all is well.
    package let problem: String?
}

extension Ledgers: HealthSource {
    /// One for each private channel that this node should run.
    package var statuses: [ChannelStatus] {
        names.map { name in
            guard let ledger = self[name] else {
                return ChannelStatus(name: name, height: 0, problem: "it is not open")
            }
            return ChannelStatus(
                name: name, height: ledger.engine.heads.height,
                problem: readOnly.contains(name) ? ledger.engine.halted?.message : ledger.problem)
        }
    }

    package var healthWarnings: [String] {
        let stuck = statuses.count { $0.problem != nil }
        return stuck == 0 ? [] : ["private channels that are stuck: \(stuck); see the log"]
    }
}

extension ChannelLedger {
    /// Members cosign within seconds.
    private static let finalWithinMs = Duration.minutes(1).ms

    /// Why it takes no transactions or makes none final; `nil` while all is well.
    package var problem: String? {
        if let error = engine.halted ?? engine.held { return error.message }
        if engine.isWaitingForSpace { return "no space is left for the next block" }
        if let status = followStatus, !status.isConnected {
            return status.problem ?? "it has not caught up yet"
        }
        do {
            let final = try finality.final().flatMap { try reader.height(sealedBySize: $0.size) }
            guard let next = try reader.header(final.map { $0 + 1 } ?? 0),
                next.timeMs + Self.finalWithinMs < clock()
            else { return nil }
            return "too few members have cosigned block \(next.height)"
        } catch { return error.loggedReason }
    }
}
