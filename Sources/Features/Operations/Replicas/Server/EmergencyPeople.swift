import CairnKit

/// People whose newest break-glass access was at another node of the member. What it opens stands
/// in that node's journal alone, so a replica forwards their reads while it lasts.
final class EmergencyPeople: BlockObserver {
    private let reader: LedgerReader
    private let identity: NodeIdentity
    private let clock: @Sendable () -> UInt64
    private let untilMs = Mutex<[Identifier: UInt64]>([:])

    /// As long as a break-glass access.
    private static let lastsMs = Duration.days(1).ms

    init(_ reader: LedgerReader, _ identity: NodeIdentity, clock: @escaping @Sendable () -> UInt64)
    {
        self.reader = reader
        self.identity = identity
        self.clock = clock
    }

    func contains(_ person: Identifier) -> Bool {
        untilMs.withLock { $0[person] }.map { $0 > clock() } ?? false
    }

    /// Takes note of one that was forwarded from here, and may not be on the ledger yet.
    func expect(_ person: Identifier) {
        untilMs.withLock { $0[person] = clock() + EmergencyPeople.lastsMs }
    }

    func restore() throws {
        let recent = try reader.state.emergencies()
            .filter { $0.entry.sinceMs + EmergencyPeople.lastsMs > clock() }
        for (id, entry) in recent.sorted(by: { $0.entry.sinceMs < $1.entry.sinceMs })
        where Identifier(entry.member) == identity.member {
            do {
                note(entry, at: try reader.accepted(id)?.node)
            } catch let error as NodeError where error.code == .gone {
                // It precedes the snapshot from which this node started, so it was elsewhere.
                note(entry, at: nil)
            }
        }
    }

    func note(_ blocks: [ExecutedBlock]) throws {
        for outcome in blocks.lazy.flatMap(\.outcomes)
        where outcome.transaction.intent.contract == Contracts.Name.emergency.rawValue {
            guard let entry = try reader.state.emergency(outcome.transaction.id),
                Identifier(entry.member) == identity.member
            else { continue }
            note(entry, at: outcome.node)
        }
    }

    private func note(_ entry: WireEmergencyState, at node: Identifier?) {
        guard let person = Identifier(entry.person) else { return }
        let end = entry.sinceMs + EmergencyPeople.lastsMs
        untilMs.withLock { $0[person] = node == identity.node ? nil : end }
    }
}
