import BreakGlass
import CairnKit

/// Emergencies that nobody has reviewed in time: whoever can do it is told once more, and then
/// somebody above them.
extension AccessControl {
    /// Those whose time ran out after one moment, and up to another; and others' that opened
    /// something here then, and that the ledger tells nobody of.
    func overdueNotices(
        to caller: Caller, after beforeMs: UInt64 = 0, upTo nowMs: UInt64
    ) throws -> [Notice] {
        let escalated = try escalations(to: caller, after: beforeMs, upTo: nowMs)
        guard caller.reviewsEmergencies else { return escalated }
        let opened = try emergencies.openings(after: beforeMs, upTo: nowMs)
        let silent = try (emergencies.unannounced() + opened)
            .filter { $0.sinceMs > beforeMs && $0.sinceMs <= nowMs }
            .map { Notice(kind: .emergency, atMs: $0.sinceMs, about: "\($0.id)") }
        let overdue = emergencies.overdue(after: beforeMs, upTo: nowMs)
            .filter { $0.person != caller.person }
            .map { Notice(kind: .emergencyOverdue, atMs: $0.dueMs, about: "\($0.id)") }
        return silent + overdue + escalated
    }

    /// Who looks after an emergency that a transaction says, at the member where it was and at the
    /// one that was asked; nobody where it says something else.
    func reviewers(of one: LedgerEventCache.One) throws -> [Identifier] {
        guard case .entry(let id, let source) = one.what, source.contract == .emergency,
            id == one.transaction,
            let entry = try state.emergency(id), emergencies.groups.isFirst(id, entry),
            [Identifier(entry.member), Identifier(entry.event.custodian)].contains(member)
        else { return [] }
        return try reviewers(besides: Identifier(entry.person))
    }

    /// Others' emergencies that asked all care providers and opened records here, after one moment
    /// and up to another, with who is told.
    func openings(
        after beforeMs: UInt64, upTo nowMs: UInt64
    ) throws -> [(id: Digest, told: Set<Identifier>, dueMs: UInt64)] {
        try emergencies.openings(after: beforeMs, upTo: nowMs)
            .map { ($0.id, Set(try reviewers(besides: nil)), $0.sinceMs) }
    }

    private func reviewers(besides person: Identifier?) throws -> [Identifier] {
        try PeopleDirectory(state: state).staff(and: []).filter { other in
            other.member == member && other.id != person
                && (other.knownRoles.contains(.privacyOfficer)
                    || other.knownRoles.contains(.administrator))
        }.map(\.id)
    }

    /// The same between two places, so that each is told once, however late somebody looks.
    func overdueNews(
        to caller: Caller, after beforeMs: UInt64, upTo nowMs: UInt64
    ) throws -> [PatientNotification] {
        guard beforeMs < nowMs else { return [] }
        return try overdueNotices(to: caller, after: beforeMs, upTo: nowMs)
            .sorted { ($0.atMs, $0.about) < ($1.atMs, $1.about) }
            .map { PatientNotification(notice: $0, subject: nil) }
    }
}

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
