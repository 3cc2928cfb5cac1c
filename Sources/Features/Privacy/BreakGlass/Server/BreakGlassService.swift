package import CairnKit

/// Grants and records break-glass access, whatever consents, objections and the ledger say.
///
/// Contract:
/// - No record opens before the event is in the journal; only a failed journal write refuses it.
/// - Every event reaches the ledger, under one id, however long that takes.
/// - Records open once a majority of the members has cosigned the event on the ledger. If that
///   takes too long, they open anyway.
package final class BreakGlassService: Sendable {
    let records: Records
    let identity: NodeIdentity
    let shares: ShareTable
    let finality: Finality
    package let clock: @Sendable () -> UInt64
    /// The folder for evidence that other nodes signed.
    let evidence: String
    private let journal: EmergencyJournal
    /// Events that the ledger does not have yet, or that may still open something elsewhere.
    let waiting = AsyncStream.makeStream(of: BrokenGlass.self)

    private struct State {
        /// This node's break-glass events that have not expired.
        var events: [Digest: BrokenGlass] = [:]
        /// The access rules of those events, by patient. They are not in the index, whose disk may
        /// be full.
        var rules: [Identifier: [AccessRule]] = [:]
        /// The unreviewed events of this member's people, each with the time it reached the ledger.
        var unreviewed: [Digest: (person: Identifier, sinceMs: UInt64)] = [:]
        /// By event: why the patient's records at other members cannot be opened.
        var problems: [Digest: String] = [:]
        /// The events for which the custodian's node has sent all that it had.
        var whole: Set<Digest> = []
        /// The events for which more records will come with this node's next request.
        var awaited: Set<Digest> = []
    }
    private let state = Mutex(State())
    /// When other members' nodes first asked for records under events that the ledger lacks. Each
    /// member has its own table, so that none can crowd out another's.
    let heard = Mutex<[Identifier: [Digest: ContinuousClock.Instant]]>([:])
    /// Limits the events that the ledger lacks, but that take up space here.
    let silence = Mutex(RateLimiter())
    /// Opens the emergency sets that others hold for members whose node is offline. It is set once
    /// this node can reach other nodes.
    package let opener = Mutex<(any EmergencySetSource)?>(nil)
    /// Called with each Patient record of this member that is opened, to notify the patient.
    package let onOpened = Mutex(OpeningListener())
    /// Caches how each event's user confirmed their identity, once that has been looked up.
    let confirmations = Mutex<[Digest: Confirmation]>([:])
    /// Submits events to the ledger, and opens their emergency sets.
    let submissions, openings: RetryQueue<Digest>
    /// Signals whenever copies of other members' records have arrived.
    package let arrivals = HeadSignal(height: 0)

    /// The time within which a break-glass access must be reviewed.
    package static let reviewMs = Duration.days(3).ms
    /// The time after which a missing review is escalated to a superior.
    package static let escalationMs: UInt64 = 2 * reviewMs
    /// Most patients matched by one identifier.
    private static let patientsMax = 16
    /// The combined size limit of the system, the identifier and the birth date.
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
    /// Whether this member is a care provider. Any other opens only its own patients' records.
    private var isCareProvider: Bool {
        get throws { try CareProviders.include(identity.member, ledger.overlay) }
    }
    var engine: LedgerEngine { records.committer.engine }
    /// Why a journal cannot be written; `nil` if all can.
    package var problem: String? { journal.problem }

    /// Opens a patient's records to the caller for a day.
    ///
    /// - Parameters:
    ///   - reason: a code, `[a-z0-9-]`, that is recorded on the ledger.
    ///   - custodian: another member to ask for records; `nil` opens only those that are here.
    /// - Returns: the event's id; the patients who can be read here now; and whether the event is
    ///   not yet final on the ledger.
    /// - Throws: `NodeError`: `badRequest`, or `storageFull` if no journal can store the event.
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
        // Start asking that member's node for records under the event just stored.
        if let other { shares.expect(partner: other) }
        // Notify patients before any waiting: after a crash the journal opens the records again.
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

    /// Refuses an incomplete request before the user is asked to confirm it.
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

    /// Notifies the patient outside this node, since a patient in an emergency checks no inbox.
    ///
    /// - Parameter patient: the id of their Patient record, which this member keeps.
    package func note(opened patient: Identifier) { onOpened.withLock { $0.call }(patient) }

    /// If the event asks another member for records, registers its share ahead of the ledger.
    func expect(_ glass: BrokenGlass) {
        guard glass.custodian != nil else { return }
        shares.expect(glass.share(with: identity.member, nowMs: clock()), glass.id)
    }

    /// Lets the event's user read the matching patients' records at this node, and returns those
    /// patients' references.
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
        // The requested member's patients come first: somebody may have registered the patient here
        // just now, and another member's patient may have the same number.
        let asked = (glass.custodian ?? identity.member).bytes.field
        let all = try rows.map { row in
            let custodian = try ledger.record(row.record)?.custodian
            return (name: "Patient/\(row.fhirId)", isAsked: custodian == asked)
        }
        return (all.filter { $0.isAsked } + all.filter { !$0.isAsked }).map { $0.name }
    }

    /// The break-glass rules that give a caller access to a patient's records.
    package func rules(of subject: Identifier, for caller: AccessCaller) -> [AccessRule] {
        state.withLock { $0.rules[subject] }?.filter { $0.concerns(caller) } ?? []
    }

    // MARK: Who is wanted

    /// The patients here who match the identifier or the id, and the birth date if one is given.
    ///
    /// - Parameter more: further conditions.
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

    /// The unreviewed events of this member's people whose review deadline is after `beforeMs` and
    /// not after `nowMs`.
    ///
    /// - Parameter termMs: the time allowed for a review.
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

    /// The error for a person whose access is suspended, because one of their break-glass events
    /// has gone unreviewed for three days; otherwise `nil`. They can still use break-glass access.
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

    /// Whether a person has break-glass access at this moment.
    package func opens(to person: Identifier) -> Bool {
        let now = clock()
        return state.withLock { state in
            state.events.values.contains { $0.person == person && $0.untilMs > now }
        }
    }

    /// This node's unexpired break-glass events that request records from another member.
    package func asking() -> [BrokenGlass] {
        let now = clock()
        return state.withLock { state in
            state.events = state.events.filter { $0.value.untilMs > now }
            return state.events.values.filter { $0.custodian != nil }
        }
    }

    /// Why the records that an event requested from another member are incomplete; `nil` if they
    /// are complete.
    package func problem(of id: Digest) -> String? {
        let hasAll = FailureLog.attempt("reading a break-glass share") { try isWhole(id) }
        if hasAll == true { return nil }
        return state.withLock { state in
            guard state.events[id]?.custodian != nil else { return nil }
            return state.problems[id]
                ?? "that member's node has not yet confirmed that all records were sent"
        }
    }

    /// Whether the custodian's node has sent everything, or else the emergency set is here.
    private func isWhole(_ id: Digest) throws -> Bool {
        try state.withLock { $0.whole.contains(id) } || records.emergencyNote(of: id) != nil
    }

    /// Updates which events are complete after a batch from a custodian's node.
    ///
    /// - Parameters:
    ///   - share: the batch's share; `nil` for an empty batch.
    ///   - hasMore: whether more records of that share follow at once.
    ///   - isAsked: whether this node requested the batch. A custodian that pushes batches begins
    ///     with an empty one, before it knows this node's progress, which does not mean that all
    ///     has arrived.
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

    /// The number of break-glass events in the whole network since a time, by reason.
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
