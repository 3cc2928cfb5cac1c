package import CairnKit

/// How an emergency stands for whoever broke the glass.
package struct EmergencyOutcome: Sendable {
    /// The id of its first event.
    package let id: Digest
    /// The references of the Patients that can be read now.
    package var patients: [String] { opened.map { "Patient/\($0.fhirId)" } }
    /// Whether it is not yet final on the ledger.
    package let isProvisional: Bool
    var opened: [IndexRow] = []
    /// The Patients here that are not opened, because several of one member match.
    var undecided: [IndexRow] = []
    /// The same at other members.
    var offered: [(member: Identifier, candidate: EmergencyCandidate)] = []
    var asked: [Identifier] = []
    /// The members that have neither replied nor sent all records.
    var unanswered: [Identifier] = []
    /// Why records are incomplete, by member.
    var problems: [Identifier: String] = [:]
}

/// Breaking the glass, and choosing among the patients who match.
extension BreakGlassService {
    /// Whether no node of a release up to 0.8.0 takes part any more.
    var takesNames: Bool {
        get throws {
            try ContractVersions.isActive(
                Contracts.Name.members.rawValue, MemberKind.membersVersion, ledger.overlay)
        }
    }

    /// Opens a patient's records to the caller for a day.
    ///
    /// - Parameters:
    ///   - reason: recorded on the ledger. One that `ReasonCodes.breakGlass` lacks becomes `other`,
    ///     since a wrong word must not delay an emergency.
    ///   - custodian: the only member to ask, which may be this one; `nil` for all care providers.
    /// - Throws: `NodeError`: `badRequest`, or `storageFull` if no journal can store the event.
    package func breakGlass(
        _ wanted: WireWantedPatient, reason: String, at custodian: Identifier?,
        by request: AccessRequest
    ) async throws -> EmergencyOutcome {
        let caller = request.caller
        guard caller.member == identity.member else {
            throw NodeError(.forbidden, "request break-glass access at your own member's node")
        }
        guard try custodian ?? identity.member == identity.member || isCareProvider else {
            throw NodeError(
                .forbidden, "the network has not admitted your organisation as a care provider",
                hint: "telephone the other member; a majority admits one under Votes")
        }
        try BreakGlassService.require(wanted, reason: reason)
        let start = ContinuousClock.now
        let others = try wanted.patientID == nil ? membersToAsk(custodian) : []
        var event = WireBreakGlass()
        event.reason = ReasonCodes.breakGlass.codes.contains(reason) ? reason : "other"
        event.atMs = groups.reserveTime(of: caller.person, nowMs: clock())
        let only = custodian == nil ? nil : others.first
        let first = try await record(event, wanted, asking: only, by: caller)
        for member in others where member != only {
            // A member whose event cannot be stored is named as not asked.
            _ = await FailureLog.attempt("journalling a break-glass access") {
                try await record(event, wanted, asking: member, by: caller)
            }
        }
        return try await conclude(first, since: start)
    }

    /// Opens one of the patients who match an emergency of the caller's, or without one looks again
    /// at what has arrived. Neither needs another review.
    ///
    /// - Parameter patient: a Patient's id on the ledger.
    /// - Throws: `NodeError.notFound` for another emergency or patient.
    func resume(_ id: Digest, choosing patient: Identifier?, by caller: Caller) async throws
        -> EmergencyOutcome
    {
        let start = ContinuousClock.now
        guard let named = state.withLock({ $0.events[id] }), named.person == caller.person,
            named.untilMs > clock(), let first = events(with: named).first
        else {
            throw NodeError(
                .notFound, "you have no current break-glass access with this id",
                hint: "request access again")
        }
        let before = try outcome(of: first)
        guard let patient, !before.opened.contains(where: { $0.record == patient }),
            !events(with: first).contains(where: { $0.chosen == patient })
        else { return try await conclude(first, since: start) }
        guard
            let member = try before.offered.first(where: { $0.candidate.record == "\(patient)" })?
                .member ?? before.undecided.first(where: { $0.record == patient }).map(keeper)
        else {
            throw NodeError(
                .notFound, "this patient does not match the emergency",
                hint: "choose one of the records that it listed")
        }
        // An earlier copy opens without its custodian, unless that was asked.
        let choice = try await record(
            first.event, first.terms.wanted, asking: before.asked.contains(member) ? member : nil,
            choosing: patient, by: caller)
        return try await conclude(choice, since: start)
    }

    /// Refuses an incomplete request before the user is asked to confirm it.
    ///
    /// - Throws: `NodeError.badRequest`.
    package static func require(_ wanted: WireWantedPatient, reason: String) throws {
        guard !reason.isEmpty else {
            throw NodeError(
                .badRequest, "the reason is missing",
                hint: "give one of: \(ReasonCodes.breakGlass.text)")
        }
        try wanted.requireValid()
        guard wanted.isConfirmed || wanted.patientID != nil else {
            throw NodeError(
                .badRequest, "a number alone may be somebody else's, so nothing was opened",
                hint: "also give the patient's name (--name) or date of birth (--born)")
        }
    }

    private func membersToAsk(_ custodian: Identifier?) throws -> [Identifier] {
        guard try isCareProvider else { return [] }
        let all =
            try custodian.map { [$0] } ?? CareProviders.all(ledger.overlay) ?? ledger.members()
        return try Set(all).sorted().filter {
            try $0 != identity.member && ledger.member($0)?.isStruck != true
        }
    }

    /// Journals one event, and starts it on its way to the ledger and to the member that it asks.
    private func record(
        _ event: WireBreakGlass, _ wanted: WireWantedPatient, asking member: Identifier?,
        choosing patient: Identifier? = nil, by caller: Caller
    ) async throws -> BrokenGlass {
        var wanted = wanted
        // An earlier release would refuse the whole request.
        if try member != nil && !wanted.birthDate.isEmpty && !takesNames { wanted.setName("") }
        let glass = try await journal.write { [self, wanted] number in
            var event = event
            event.custodian = (member?.bytes ?? []).field
            event.number = number
            return try BrokenGlass(
                event, wanted, choosing: patient, by: caller.person, evidence: caller.evidence,
                tier: UInt32(caller.tier.rawValue), at: identity, engine)
        }
        groups.note(glass.id, glass.event, by: glass.person)
        state.withLock { $0.events[glass.id] = glass }
        waiting.continuation.yield(glass)
        if let member { shares.expect(partner: member) }
        return glass
    }

    /// Waits for the ledger and for the other members, and opens what is here by then.
    private func conclude(_ glass: BrokenGlass, since start: ContinuousClock.Instant) async throws
        -> EmergencyOutcome
    {
        let events = events(with: glass)
        // Notify patients before any waiting: after a crash the journal opens the records again.
        for row in try matches(of: events).opened
        where try keeper(of: row) == identity.member && !isOpen(row, under: events) {
            note(opened: row.record)
        }
        try await settle(glass, since: start)
        try open(events)
        let asking = try events.filter { try $0.custodian.flatMap(ledger.member) != nil }
        func waits(_ limit: Duration) async throws {
            _ = try await wait(for: arrivals, until: start + limit) {
                try asking.allSatisfy(isSettled)
            }
        }
        try await waits(BreakGlassService.finalWithin)
        // A member that is down does not keep the clinician from what the others have.
        if try asking.count == events.count || glass.chosen != nil
            || matches(of: events).opened.isEmpty
        {
            try await waits(BreakGlassService.givenWithin)
        }
        try open(events)
        return try outcome(of: events.first ?? glass)
    }

    /// All current events of an emergency, in their order.
    func events(with glass: BrokenGlass) -> [BrokenGlass] {
        state.withLock { $0.events.values.filter(glass.belongs) }
            .sorted { $0.event.number < $1.event.number }
    }

    func keeper(of patient: IndexRow) throws -> Identifier {
        try ledger.record(patient.record).flatMap { Identifier($0.custodian) } ?? identity.member
    }

    /// The Patients here that an emergency opens, and those of which one has to be chosen.
    private func matches(of events: [BrokenGlass]) throws
        -> (opened: [IndexRow], undecided: [IndexRow])
    {
        guard let first = events.first else { return ([], []) }
        let more = try isCareProvider ? [] : [CopyMark.absent]
        let rows = try find(first.terms.wanted, more)
        // Records stay with a duplicate that was merged, which is not another candidate.
        let inUse = try Dictionary(
            grouping: find(first.terms.wanted, more + [ReplacedMark.absent]), by: keeper)
        let chosen = Set(events.compactMap(\.chosen))
        let opened = try rows.filter { row in
            try chosen.contains(row.record) || inUse[keeper(of: row), default: []].count <= 1
        }
        // Somebody may have registered the patient here just now, so a member that was asked by
        // name comes before this one.
        let preferred = first.custodian ?? identity.member
        let survivors = Set(inUse.values.joined().map(\.record))
        let ranked = try opened.map { row in
            let place = try chosen.contains(row.record) ? 0 : keeper(of: row) == preferred ? 1 : 2
            return (row, rank: (place, survivors.contains(row.record) ? 0 : 1))
        }
        let undecided = inUse.filter { $0.value.count > 1 }.sorted { $0.key < $1.key }
            .flatMap(\.value).filter { !chosen.contains($0.record) }
        return (ranked.sorted { $0.rank < $1.rank }.map(\.0), undecided)
    }

    /// Lets an emergency's user read the matching patients' records at this node.
    func open(_ events: [BrokenGlass]) throws {
        for row in try matches(of: events).opened where !isOpen(row, under: events) {
            // A custodian knows the reads of its records by the event that asked it.
            let keeper = try keeper(of: row)
            guard let subject = row.subject,
                let glass = events.first(where: { $0.chosen == row.record })
                    ?? events.first(where: { $0.custodian == keeper }) ?? events.first
            else { continue }
            let rule = AccessRule(emergency: glass.id, by: glass.person, untilMs: glass.untilMs)
            let now = clock()
            state.withLock { state in
                state.rules = state.rules.mapValues { $0.filter { $0.untilMs > now } }
                    .filter { !$0.value.isEmpty }
                state.rules[subject, default: []].append(rule)
            }
        }
    }

    private func isOpen(_ patient: IndexRow, under events: [BrokenGlass]) -> Bool {
        let rules = patient.subject.flatMap { subject in state.withLock { $0.rules[subject] } }
        return rules?.contains { rule in events.contains { $0.id == rule.source } } ?? false
    }

    /// Whether nothing more is to come under an event that asks another member.
    private func isSettled(_ glass: BrokenGlass) throws -> Bool {
        guard let custodian = glass.custodian, !isDeclined(glass.id) else { return true }
        return try isWhole(glass.id) && isHere(glass.terms.wanted, of: custodian)
    }

    private func outcome(of first: BrokenGlass) throws -> EmergencyOutcome {
        let events = events(with: first)
        var outcome = EmergencyOutcome(id: first.id, isProvisional: try !isFinal(first.id))
        (outcome.opened, outcome.undecided) = try matches(of: events)
        let here = Set((outcome.opened + outcome.undecided).map { "\($0.record)" })
        let replies = state.withLock { $0.replies }
        for glass in events {
            guard let member = glass.custodian, try ledger.member(member)?.isStruck != true else {
                continue
            }
            outcome.asked.append(member)
            if let problem = problem(of: glass.id) { outcome.problems[member] = problem }
            if try !isDeclined(glass.id) && !isGiven(glass.id), !outcome.unanswered.contains(member)
            {
                outcome.unanswered.append(member)
            }
            let candidates = replies[glass.id]?.candidates.prefix(EmergencyCandidate.listedMax)
            outcome.offered += (candidates ?? []).filter { !here.contains($0.record) }
                .map { (member, $0) }
        }
        return outcome
    }
}

extension BreakGlassService: MemberInquirySource {
    package func inquiry(about subjects: [Identifier], by person: Identifier) throws
        -> MemberInquiry
    {
        var inquiry = MemberInquiry()
        let now = clock()
        let own = state.withLock { state in
            state.events.values.filter { $0.person == person && $0.untilMs > now }
        }
        // Copies that came late are open under their share, so the rules do not tell.
        for atMs in Set(own.map(\.event.atMs)).sorted(by: >) {
            let events = own.filter { $0.event.atMs == atMs }
            guard let first = events.min(by: { $0.event.number < $1.event.number }) else {
                continue
            }
            let outcome = try outcome(of: first)
            guard outcome.opened.contains(where: { $0.subject.map(subjects.contains) == true })
            else { continue }
            inquiry.asked = outcome.asked
            inquiry.unreached = outcome.unanswered
            inquiry.holders = outcome.offered.compactMap { member, candidate in
                Identifier(hex: candidate.record).map { LinkedPatient(member: member, record: $0) }
            }
            inquiry.opened = try outcome.opened.map {
                LinkedPatient(member: try keeper(of: $0), record: $0.record)
            }
            break
        }
        return inquiry
    }
}
