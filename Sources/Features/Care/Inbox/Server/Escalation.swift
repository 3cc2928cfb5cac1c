import AccessPolicy
import BreakGlass
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import Notifications

/// Emergencies that nobody reviews although whoever can was told: somebody above hears of it.
extension AccessControl {
    /// Emergencies that came to this after one moment, and up to another, with who is told then:
    /// who supervises whoever broke the glass after some days, and who heads the member after more.
    func escalated(
        after beforeMs: UInt64, upTo nowMs: UInt64
    ) throws -> [(id: Digest, told: Set<Identifier>, dueMs: UInt64)] {
        let terms = [BreakGlassService.reviewMs, BreakGlassService.escalationMs]
        let due = terms.map { emergencies.overdue(after: beforeMs, upTo: nowMs, within: $0) }
        let paths = try escalationPaths(of: Set(due.joined().map(\.person)))
        return due[0].map { ($0.id, paths[$0.person]?.supervisors ?? [], $0.dueMs) }
            + due[1].map { ($0.id, paths[$0.person]?.heads ?? [], $0.dueMs) }
    }

    /// What somebody is told of so.
    func escalations(
        to caller: Caller, after beforeMs: UInt64, upTo nowMs: UInt64
    ) throws -> [Notice] {
        // Patients may be millions, and each asks.
        guard caller.roles.contains(where: { $0 != .patient && $0 != .guardian }),
            // Thousands of staff ask, too, and few of them are above anybody.
            try isSuperior(caller.person)
        else { return [] }
        return try escalated(after: beforeMs, upTo: nowMs)
            .filter { $0.told.contains(caller.person) }
            .map { Notice(kind: .emergencyEscalated, atMs: $0.dueMs, about: "\($0.id)") }
    }

    /// Whether somebody may still hear of one.
    func isTold(_ person: Identifier, ofEscalated id: String) throws -> Bool {
        guard let entry = try Digest(hex: id).flatMap(state.emergency),
            let opener = Identifier(entry.person),
            let path = try escalationPaths(of: [opener])[opener]
        else { return false }
        return path.heads.contains(person) || path.supervisors.contains(person)
    }
}
