import CivilTime
package import LedgerCore
import Synchronization

/// Why a clinician opens the chart of a patient whom they do not treat.
///
/// The list is closed, because audit events outlast an erasure and must hold no typed text.
package enum OpeningReason: String, CaseIterable, Codable, Sendable {
    case care, prescribing, cover, advice
    case followUp = "follow-up"
    case enquiry, review
    /// Stated by the node: the clinician joined the team by their own entry, or saw the patient on
    /// a recall list.
    case joined, recall

    /// Those that a clinician can give.
    package static let choices = allCases.filter { $0 != .joined && $0 != .recall }

    /// The basis of each audit event for a read that was made for this reason.
    package var basis: Digest { .sha256(Array("cairn chart opening \(rawValue)".utf8)) }

    static let joinedBasis = joined.basis
    private static let byBasis = Dictionary(uniqueKeysWithValues: allCases.map { ($0.basis, $0) })

    /// The reason that the reader gave; `nil` if the event has another basis.
    package init?(_ event: WireAccessReceipt) { self.init(basis: Digest(event.basis)) }

    /// The reason that has this basis, if any.
    package init?(basis: Digest?) {
        guard let reason = basis.flatMap({ Self.byBasis[$0] }) else { return nil }
        self = reason
    }
}

/// The charts that clinicians have opened with a reason.
///
/// They are held in memory, so that opening needs neither the ledger nor the primary. The audit log
/// is their record, and after a restart the clinician gives the reason again.
final class ChartOpenings: Sendable {
    private struct Key: Hashable {
        let person, subject: Identifier
    }

    /// A long shift.
    private static let lastsMs = Duration.hours(12).ms

    private let open = Mutex<[Key: (reason: OpeningReason, untilMs: UInt64)]>([:])
    /// When people joined a team by their own entry, for as long as the officer's threshold counts.
    private let joinings = Mutex<[Key: UInt64]>([:])

    func noteJoining(_ subject: Identifier, by person: Identifier, nowMs: UInt64) {
        joinings.withLock { joined in
            let key = Key(person: person, subject: subject)
            if let sinceMs = joined[key], sinceMs + Duration.days(1).ms > nowMs { return }
            joined = joined.filter { $0.value + Duration.days(1).ms > nowMs }
            joined[key] = nowMs
        }
    }

    func joinedMs(_ subject: Identifier, by person: Identifier, nowMs: UInt64) -> UInt64? {
        joinings.withLock { $0[Key(person: person, subject: subject)] }
            .flatMap { $0 + Duration.days(1).ms > nowMs ? $0 : nil }
    }

    func add(_ reason: OpeningReason, for subject: Identifier, by person: Identifier, nowMs: UInt64)
    {
        open.withLock { open in
            open = open.filter { $0.value.untilMs > nowMs }
            open[Key(person: person, subject: subject)] = (reason, nowMs + Self.lastsMs)
        }
    }

    /// The charts that a person has opened, and maybe some that have closed again.
    func subjects(of person: Identifier) -> [Identifier] {
        open.withLock { $0.keys.filter { $0.person == person }.map(\.subject) }
    }

    func reason(for subject: Identifier, by person: Identifier, nowMs: UInt64) -> OpeningReason? {
        open.withLock { $0[Key(person: person, subject: subject)] }
            .flatMap { $0.untilMs > nowMs ? $0.reason : nil }
    }
}
