package import CairnKit

/// Which events are one emergency.
///
/// A share has one custodian, so an emergency has an event for each member that it asks, and for
/// each patient that is chosen. They have the same person and time. The first stands for all of
/// them in lists, counts and the review.
package final class EmergencyGroups: Sendable {
    private struct Key: Hashable {
        let person: Identifier?
        let atMs: UInt64
    }

    private let ledger: LedgerState
    /// The events' numbers, by id.
    private let groups = Mutex<[Key: [Digest: UInt64]]>([:])

    init(_ ledger: LedgerState) { self.ledger = ledger }

    func note(_ id: Digest, _ event: WireBreakGlass, by person: Identifier?) {
        groups.withLock {
            $0[Key(person: person, atMs: event.atMs), default: [:]][id] = event.number
        }
    }

    /// A time near `nowMs` at which a person has no emergency yet, and that no other gets.
    func reserveTime(of person: Identifier, nowMs: UInt64) -> UInt64 {
        groups.withLock { groups in
            var atMs = nowMs
            while groups[Key(person: person, atMs: atMs)] != nil { atMs += 1 }
            groups[Key(person: person, atMs: atMs)] = [:]
            return atMs
        }
    }

    /// The ids of all events of an entry's emergency, in their order.
    func ids(with entry: WireEmergencyState) -> [Digest] {
        let key = Key(person: Identifier(entry.person), atMs: entry.event.atMs)
        return (groups.withLock { $0[key] } ?? [:]).sorted {
            ($0.value, $0.key) < ($1.value, $1.key)
        }
        .map(\.key)
    }

    /// Whether an event stands for its emergency.
    package func isFirst(_ id: Digest, _ entry: WireEmergencyState) -> Bool {
        ids(with: entry).first ?? id == id
    }

    /// An event with the review of its emergency.
    func reviewed(_ entry: WireEmergencyState) throws -> WireEmergencyState {
        guard let first = try ids(with: entry).first.flatMap(ledger.emergency) else { return entry }
        var entry = entry
        entry.reviewer = first.reviewer
        entry.finding = first.finding
        entry.reviewedMs = first.reviewedMs
        return entry
    }
}
