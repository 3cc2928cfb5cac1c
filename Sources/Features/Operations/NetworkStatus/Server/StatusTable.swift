import CairnKit

/// The newest status of each other node.
struct StatusTable: Sendable {
    struct Entry: Sendable {
        var status: NodeStatus
        let heard: ContinuousClock.Instant
        let isRelayed: Bool
    }

    private(set) var entries: [Identifier: Entry] = [:]

    /// A node is silent once it has missed three exchanges.
    static let silence = Duration.seconds(10)

    /// Takes a node's own status, and those relayed by it that were asked for.
    ///
    /// - Parameter height: this node's. Lag is fixed on arrival, because a busy ledger grows by
    ///   many blocks before the next status comes.
    mutating func take(
        _ message: StatusMessage, from node: Identifier, wanted: Set<Identifier> = [],
        height: UInt64, at now: ContinuousClock.Instant
    ) {
        var status = message.status
        status.blocksBehind = max(status.blocksBehind, height - min(status.height, height))
        entries[node] = Entry(status: status, heard: now, isRelayed: false)
        for relayed in message.relayed {
            let heard = now - .milliseconds(relayed.ageMs)
            guard let other = Identifier(hex: relayed.node), wanted.contains(other),
                entries[other].map({ $0.heard < heard }) ?? true
            else { continue }
            entries[other] = Entry(status: relayed.status, heard: heard, isRelayed: true)
        }
    }

    /// What to pass on of the wanted nodes. Nothing is relayed twice: ages leave out the time in
    /// transit, so a dead node's status would age too slowly between two others.
    func relay(_ wanted: [String], at now: ContinuousClock.Instant) -> [StatusMessage.Relayed] {
        Set(wanted).compactMap { name in
            guard let entry = Identifier(hex: name).flatMap({ entries[$0] }), !entry.isRelayed
            else { return nil }
            let ageMs = UInt32(clamping: (now - entry.heard).wholeMilliseconds)
            return StatusMessage.Relayed(node: name, ageMs: ageMs, status: entry.status)
        }
    }

    func isHeardDirectly(_ node: Identifier, at now: ContinuousClock.Instant) -> Bool {
        entries[node]?.isRelayed == false && !isSilent(node, at: now)
    }

    func isSilent(_ node: Identifier, at now: ContinuousClock.Instant) -> Bool {
        entries[node].map { now - $0.heard > StatusTable.silence } ?? true
    }
}
