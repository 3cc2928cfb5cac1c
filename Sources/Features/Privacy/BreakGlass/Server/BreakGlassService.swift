package import CairnKit

/// Opens records in emergencies, whatever consents, objections and the ledger's state say, and
/// keeps account of it.
///
/// Contract:
/// - Nothing is opened before the event is in the journal; nothing but that refuses it.
/// - Every event gets onto the ledger, under one id, however long that takes.
/// - Records open once a majority of the members vouches for the event on the ledger. Where that
///   takes too long, they open all the same.
package final class BreakGlassService: Sendable {
    let records: Records
    let identity: NodeIdentity
    let shares: ShareTable
    let finality: Finality
    package let clock: @Sendable () -> UInt64
    /// A folder for what others signed.
    let evidence: String
    private let journal: EmergencyJournal
    /// Events that the ledger does not have yet, or that may still open something elsewhere.
    let waiting = AsyncStream.makeStream(of: BrokenGlass.self)

    private struct State {
        /// This node's, while they last.
        var events: [Digest: BrokenGlass] = [:]
        /// What they open, by patient. Not in the index, which may lie on a full disk.
        var rules: [Identifier: [AccessRule]] = [:]
        /// Of this member's people, that nobody has reviewed, and since when the ledger has them.
        var unreviewed: [Digest: (person: Identifier, sinceMs: UInt64)] = [:]
        /// Why what others keep of a patient does not open.
        var problems: [Digest: String] = [:]
        /// Those under which the custodian's node has given all that it had.
        var whole: Set<Digest> = []
        /// Those under which more comes as soon as this node asks on.
        var awaited: Set<Digest> = []
    }
    private let state = Mutex(State())
    /// Since when other members' nodes ask under events that the ledger does not have, by member:
    /// none of them crowds out another's.
    let heard = Mutex<[Identifier: [Digest: ContinuousClock.Instant]]>([:])
    /// Of events that the ledger does not have, and that take space here all the same.
    let silence = Mutex(RateLimiter())
    /// Of what others keep for members whose node is away; there once this node reaches any.
    package let opener = Mutex<(any EmergencySetSource)?>(nil)
    /// Called with each Patient record of this member that is opened, to notify the patient.
    package let onOpened = Mutex(OpeningListener())
    /// How people showed that it was them, as far as somebody asked.
    let confirmations = Mutex<[Digest: Confirmation]>([:])
    /// Submits events to the ledger, and opens their emergency sets.
    let submissions, openings: RetryQueue<Digest>
    /// Moves whenever copies of others' records have come.
    package let arrivals = HeadSignal(height: 0)

    /// By then somebody must have looked at it.
    package static let reviewMs = Duration.days(3).ms
    /// By then somebody above them is told that nobody has.
    package static let escalationMs: UInt64 = 2 * reviewMs
    /// Patients with one identifier.
    private static let patientsMax = 16
    /// Of a system, an identifier and a date.
    private static let wantedBytesMax = 512

    init(_ context: NodeContext) throws {
        let identity = context.identity
        let services = context.services
        let directory = context.configuration.directory
        // In the order in which they are written to.
        let journals = [
            directory.emergency, context.configuration.emergencyJournal, directory.emergencySecond,
        ].compactMap { $0 }
        submissions = RetryQueue(
            "break-glass-events", services, pauses: .seconds(1)...(.seconds(1)))
        openings = RetryQueue(
            "emergency-sets", services, pauses: .milliseconds(250)...(.seconds(5)))
        records = context.records
        self.identity = identity
        shares = context.access.shares
        finality = context.finality
        clock = context.clock
        evidence = directory.evidence
        let own = try context.records.state.emergencies()
            .filter { Identifier($0.entry.member) == identity.member }
        journal = try EmergencyJournal(
            folders: journals.map { ($0, RealDisk()) }, network: identity.genesis.digest,
            known: UInt64(own.count)
        ) {
            [identity.keys.storageRoot] + identity.keys.earlierStorageRoots
        }
        for (id, _) in own { try look(id) }
        for glass in journal.found {
            let isKnown = try records.state.emergency(glass.id) != nil
            let isOver = glass.untilMs <= clock()
            if !isKnown || !isOver { waiting.continuation.yield(glass) }
            if isOver { continue }
            state.withLock { $0.events[glass.id] = glass }
            if !isKnown { expect(glass) }
            _ = try open(glass)
        }
    }

    var ledger: LedgerState { records.state }
    /// Any other member opens only its own patients.
    private var isCareProvider: Bool {
        get throws { try CareProviders.include(identity.member, ledger.overlay) }
    }
    var engine: LedgerEngine { records.committer.engine }
    /// Why not every journal is written to; `nil` where all are.
    package var problem: String? { journal.problem }

    /// Opens a patient's records for who asks, for a day.
    ///
    /// - Parameters:
    ///   - reason: a code, `[a-z0-9-]`, that stands on the ledger.
    ///   - custodian: another member that is asked; `nil`: what is here alone.
    /// - Returns: the event's id; the patients who can be read here now; and whether the ledger
    ///   does not have the event for good yet.
    /// - Throws: `NodeError`: `badRequest`, or `storageFull` where no journal takes the event.
    package func breakGlass(
        _ wanted: WireWantedPatient, reason: String, at custodian: Identifier?,
        by request: AccessRequest
    ) async throws -> (id: Digest, patients: [String], isProvisional: Bool) {
        let caller = request.caller
        let other = custodian == identity.member ? nil : custodian
        guard caller.member == identity.member else {
            throw NodeError(.forbidden, "request break-glass access at your own member's node")
        }
        guard try other == nil || isCareProvider else {
            throw NodeError(
                .forbidden, "the network has not admitted your organisation as a care provider",
                hint: "telephone the other member; a majority admits one under Votes")
        }
        try BreakGlassService.require(wanted, reason: reason)
        let start = ContinuousClock.now
        let glass = try await journal.write { [self] number in
            var event = WireBreakGlass()
            event.reason = reason
            event.custodian = (other?.bytes ?? []).field
            event.atMs = clock()
            event.number = number
            return try BrokenGlass(
                event, wanted, by: caller.person, evidence: caller.evidence,
                tier: UInt32(caller.tier.rawValue), at: identity, engine)
        }
        state.withLock { $0.events[glass.id] = glass }
        waiting.continuation.yield(glass)
        // From here on its node is asked, for what was noted just now.
        if let other { shares.expect(partner: other) }
        // Before any waiting: after a crash the journal opens the records again.
        let own = identity.member.bytes.field
        for row in try find(wanted) where try ledger.record(row.record)?.custodian == own {
            note(opened: row.record)
        }
        let isFinal = try await settle(glass, since: start)
        if let other, try ledger.member(other) != nil {
            _ = try await wait(for: arrivals, until: start + BreakGlassService.givenWithin) {
                try isHere(wanted, of: other) && isWhole(glass.id)
            }
        }
        let patients = try open(glass)
        return (glass.id, patients, !isFinal)
    }

    /// Refuses what says too little, before somebody confirms it.
    ///
    /// - Throws: `NodeError.badRequest`.
    package static func require(_ wanted: WireWantedPatient, reason: String) throws {
        guard LedgerCore.Name.isValid(reason) else {
            throw NodeError(
                .badRequest, "the reason is not a valid code",
                hint: "lower-case letters, digits and hyphens, such as unconscious")
        }
        _ = try clauses(wanted)
    }

    /// Has the patient told outside of this node: somebody in an emergency looks into no inbox.
    ///
    /// - Parameter patient: their record, which this member keeps.
    package func note(opened patient: Identifier) { onOpened.withLock { $0.call }(patient) }

    /// Has a share that the ledger does not know yet, where another member is asked.
    func expect(_ glass: BrokenGlass) {
        guard glass.custodian != nil else { return }
        shares.expect(glass.share(with: identity.member, nowMs: clock()), glass.id)
    }

    /// Lets who broke the glass read what is here of the patients; gives their references.
    private func open(_ glass: BrokenGlass) throws -> [String] {
        let rule = AccessRule(emergency: glass.id, by: glass.person, untilMs: glass.untilMs)
        let now = clock()
        let rows = try find(glass.terms.wanted, isCareProvider ? [] : [CopyMark.absent])
        state.withLock { state in
            state.rules = state.rules.mapValues { $0.filter { $0.untilMs > now } }
                .filter { !$0.value.isEmpty }
            for subject in Set(rows.compactMap(\.subject)) {
                state.rules[subject, default: []].append(rule)
            }
        }
        // What was asked for stands first: somebody may have registered the patient here just now,
        // and another member's patient may have the same number.
        let asked = (glass.custodian ?? identity.member).bytes.field
        let all = try rows.map { row in
            let custodian = try ledger.record(row.record)?.custodian
            return (name: "Patient/\(row.fhirId)", isAsked: custodian == asked)
        }
        return (all.filter { $0.isAsked } + all.filter { !$0.isAsked }).map { $0.name }
    }

    /// What emergencies open of a patient's records for somebody.
    package func rules(of subject: Identifier, for caller: AccessCaller) -> [AccessRule] {
        state.withLock { $0.rules[subject] }?.filter { $0.concerns(caller) } ?? []
    }

    // MARK: Who is wanted

    /// Patients here who have the identifier or the id, and were born on the day that is given.
    ///
    /// - Parameter more: what else must hold.
    func find(_ wanted: WireWantedPatient, _ more: [IndexClause] = []) throws -> [IndexRow] {
        for value in wanted.values {
            var wanted = wanted
            wanted.value = value
            let query = IndexQuery(
                type: "Patient", clauses: try BreakGlassService.clauses(wanted) + more,
                sort: .lastUpdatedDescending, limit: BreakGlassService.patientsMax)
            let rows = try records.index.ask { try $0.find(query) }.rows
            if !rows.isEmpty { return rows }
        }
        return []
    }

    private static func clauses(_ wanted: WireWantedPatient) throws -> [IndexClause] {
        let bytes = [wanted.system, wanted.value, wanted.birthDate].map(\.utf8.count).reduce(0, +)
        guard !wanted.value.isEmpty, bytes <= wantedBytesMax else {
            throw NodeError(
                .badRequest, "no patient is specified",
                hint: "specify a patient identifier, as on a card or wristband")
        }
        let match: TokenMatch =
            wanted.system.isEmpty
            ? .anySystem(code: wanted.value) : .exact(system: wanted.system, code: wanted.value)
        let named =
            wanted.patientID.map { IndexClause.fhirId(anyOf: [$0]) }
            ?? IndexClause.token(parameter: "identifier", anyOf: [match])
        if wanted.birthDate.isEmpty { return [named] }
        guard wanted.birthDate.utf8.count == 10, let day = FHIRTime.range(wanted.birthDate) else {
            throw NodeError(
                .badRequest, "the date of birth is not a valid date", hint: "write it as 1980-05-17"
            )
        }
        let birth = DateMatch(.equal, lowMs: day.lowMs, highMs: day.highMs)
        return [named, .date(parameter: "birthdate", anyOf: [birth])]
    }

    // MARK: Afterwards

    /// Takes note of published blocks.
    package func note(_ blocks: [ExecutedBlock]) throws {
        for outcome in blocks.flatMap(\.outcomes) where outcome.refusal == nil {
            let intent = outcome.transaction.intent
            guard intent.contract == Contracts.Name.emergency.rawValue else { continue }
            let command: WireEmergencyCommand = try Contracts.command(intent.command)
            let reviewed = Digest(command.review.emergency)
            try look(reviewed ?? outcome.transaction.id)
        }
    }

    private func look(_ id: Digest) throws {
        guard let entry = try ledger.emergency(id), let person = Identifier(entry.person),
            Identifier(entry.member) == identity.member
        else { return }
        let isOpen = entry.reviewer.isEmpty
        state.withLock { $0.unreviewed[id] = isOpen ? (person, entry.sinceMs) : nil }
    }

    /// Events of this member's people whose time for a review ran out after one moment, and up to
    /// another.
    ///
    /// - Parameter termMs: that time.
    package func overdue(
        after beforeMs: UInt64, upTo nowMs: UInt64,
        within termMs: UInt64 = BreakGlassService.reviewMs
    ) -> [(id: Digest, person: Identifier, dueMs: UInt64)] {
        state.withLock { $0.unreviewed }.compactMap { id, event in
            let dueMs = event.sinceMs + termMs
            guard dueMs > beforeMs, dueMs <= nowMs else { return nil }
            return (id: id, person: event.person, dueMs: dueMs)
        }
    }

    /// Why somebody reads no records but those that another emergency opens: nobody has reviewed
    /// one of theirs in three days. `nil` where that is not so.
    package func hold(on person: Identifier) -> NodeError? {
        let now = clock()
        let isHeld = state.withLock { state in
            !state.unreviewed.isEmpty
                && state.unreviewed.values.contains {
                    $0.person == person && $0.sinceMs + BreakGlassService.reviewMs <= now
                }
        }
        guard isHeld else { return nil }
        return NodeError(
            .forbidden, "your access is suspended: a review of your break-glass access is overdue",
            hint:
                "ask a privacy officer or another administrator to review it (cairn emergency "
                + "list); break-glass access with cairn emergency still works"
        )
    }

    /// Whether an emergency opens records to somebody at this moment.
    package func opens(to person: Identifier) -> Bool {
        let now = clock()
        return state.withLock { state in
            state.events.values.contains { $0.person == person && $0.untilMs > now }
        }
    }

    /// This node's events that last, and ask another member.
    package func asking() -> [BrokenGlass] {
        let now = clock()
        return state.withLock { state in
            state.events = state.events.filter { $0.value.untilMs > now }
            return state.events.values.filter { $0.custodian != nil }
        }
    }

    /// Why not all is here that was asked for of another member, in words; `nil` where it is.
    package func problem(of id: Digest) -> String? {
        let hasAll = FailureLog.attempt("reading a break-glass share") { try isWhole(id) }
        if hasAll == true { return nil }
        return state.withLock { state in
            guard state.events[id]?.custodian != nil else { return nil }
            return state.problems[id]
                ?? "that member's node has not yet confirmed that all records were sent"
        }
    }

    /// Whether all is here that the custodian's node gives, or else the emergency set.
    private func isWhole(_ id: Digest) throws -> Bool {
        try state.withLock { $0.whole.contains(id) } || records.emergencyNote(of: id) != nil
    }

    /// Takes note of what a custodian's node gave last.
    ///
    /// - Parameters:
    ///   - share: under which; `nil`: nothing.
    ///   - hasMore: whether more comes under it at once.
    ///   - isAsked: whether this node asked. Who hands something over begins with nothing, before
    ///     it knows how far this node is: that does not say that all has come.
    package func note(given share: Digest?, hasMore: Bool, by custodian: Identifier, isAsked: Bool)
    {
        let given = asking().filter { $0.custodian == custodian && isSurelyGiven($0.id) }.map(\.id)
        let isNews = state.withLock { state in
            let before = state.whole
            if isAsked || share != nil { state.awaited.subtract(given) }
            state.whole = before.union(given).subtracting(state.awaited)
                .filter { state.events[$0] != nil }
            if hasMore, let share, state.events[share] != nil {
                state.whole.remove(share)
                if isAsked { state.awaited.insert(share) }
            }
            return state.whole != before
        }
        if isNews { arrivals.step() }
    }

    func tell(_ problem: String?, of id: Digest) {
        state.withLock { state in
            state.problems = state.problems.filter { state.events[$0.key] != nil }
            state.problems[id] = problem
        }
    }

    /// How often the glass was broken in the whole network since a time, by reason.
    package func statistics(
        sinceMs: UInt64
    ) throws -> [(reason: String, count: Int, unreviewed: Int)] {
        var reasons: [String: (count: Int, unreviewed: Int)] = [:]
        for (_, entry) in try ledger.emergencies() where entry.event.atMs >= sinceMs {
            reasons[entry.event.reason, default: (0, 0)].count += 1
            if entry.reviewer.isEmpty {
                reasons[entry.event.reason, default: (0, 0)].unreviewed += 1
            }
        }
        return reasons.sorted { $0.key < $1.key }.map {
            ($0.key, $0.value.count, $0.value.unreviewed)
        }
    }
}
