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
    let journal: EmergencyJournal
    let log: AccessLog
    let calls: MemberCalls
    package let groups: EmergencyGroups
    let openedHere: OpenedHere
    /// Events that the ledger does not have yet, or that may still open something elsewhere.
    let waiting = AsyncStream.makeStream(of: BrokenGlass.self)

    struct State {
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
        /// By event: what the member that it asks has replied.
        var replies: [Digest: EmergencyReply] = [:]
        /// The events for which a further emergency set is being opened.
        var hasMoreSets: Set<Digest> = []
    }
    let state = Mutex(State())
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
        log = context.access.log
        calls = services[MemberCalls.self]
        groups = EmergencyGroups(context.records.state)
        openedHere = try OpenedHere(context)
        let all = try context.records.state.emergencies()
        let own = all.filter { Identifier($0.entry.member) == identity.member }
        journal = try EmergencyJournal(
            folders: journals.map { ($0, RealDisk()) }, network: identity.genesis.digest,
            known: own.map(\.entry.event.number).max() ?? 0
        ) {
            [identity.keys.storageRoot] + identity.keys.earlierStorageRoots
        }
        for (id, entry) in all { groups.note(id, entry.event, by: Identifier(entry.person)) }
        for glass in journal.found { groups.note(glass.id, glass.event, by: glass.person) }
        for (id, _) in own { try look(id) }
        for glass in journal.found {
            let isKnown = try records.state.emergency(glass.id) != nil
            let isOver = glass.untilMs <= clock()
            if !isKnown || !isOver { waiting.continuation.yield(glass) }
            if isOver { continue }
            state.withLock { $0.events[glass.id] = glass }
            if !isKnown { expect(glass) }
        }
        for glass in journal.found where events(with: glass).first?.id == glass.id {
            try open(events(with: glass))
        }
    }

    var ledger: LedgerState { records.state }
    /// Whether this member is a care provider. Any other opens only its own patients' records.
    var isCareProvider: Bool {
        get throws { try CareProviders.include(identity.member, ledger.overlay) }
    }
    var engine: LedgerEngine { records.committer.engine }
    /// Why a journal cannot be written; `nil` if all can.
    package var problem: String? { journal.problem }

    /// Notifies the patient outside this node, since a patient in an emergency checks no inbox.
    ///
    /// - Parameter patient: the id of their Patient record, which this member keeps.
    package func note(opened patient: Identifier) { onOpened.withLock { $0.call }(patient) }

    /// If the event asks another member for records, registers its share ahead of the ledger.
    func expect(_ glass: BrokenGlass) {
        guard glass.custodian != nil else { return }
        shares.expect(glass.share(with: identity.member, nowMs: clock()), glass.id)
    }

    /// The break-glass rules that give a caller access to a patient's records.
    package func rules(of subject: Identifier, for caller: AccessCaller) -> [AccessRule] {
        state.withLock { $0.rules[subject] }?.filter { $0.concerns(caller) } ?? []
    }

    // MARK: Who is wanted

    /// The Patients here that are who is wanted.
    ///
    /// - Parameter more: further conditions.
    func find(_ wanted: WireWantedPatient, _ more: [IndexClause] = []) throws -> [IndexRow] {
        try wanted.find(in: records.index, more)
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
        guard let entry = try ledger.emergency(id), let person = Identifier(entry.person) else {
            return
        }
        groups.note(id, entry.event, by: person)
        guard Identifier(entry.member) == identity.member, groups.isFirst(id, entry) else { return }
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

    /// This node's unexpired break-glass events under which another member may send records.
    package func asking() -> [BrokenGlass] {
        let now = clock()
        return state.withLock { state in
            state.events = state.events.filter { $0.value.untilMs > now }
            state.replies = state.replies.filter { state.events[$0.key] != nil }
            return state.events.values.filter {
                $0.custodian != nil && state.replies[$0.id]?.isFound != false
            }
        }
    }

    /// Why the records that an event requested from another member are incomplete; `nil` if they
    /// are complete.
    package func problem(of id: Digest) -> String? {
        let hasAll = FailureLog.attempt("reading a break-glass share") { try isWhole(id) }
        if hasAll == true || isDeclined(id) { return nil }
        let hasSome = isSurelyGiven(id)
        return state.withLock { state in
            guard state.events[id]?.custodian != nil else { return nil }
            return state.problems[id]
                ?? (hasSome ? "not all records have arrived yet" : "no answer yet")
        }
    }

    /// Whether the custodian's node has sent everything, or else the emergency set is here.
    func isWhole(_ id: Digest) throws -> Bool {
        try state.withLock { $0.whole.contains(id) }
            || records.emergencyNote(of: id) != nil
                && !state.withLock { $0.hasMoreSets.contains(id) }
    }

    /// Whether the member that an event asks has replied that it has no such patient, or several.
    func isDeclined(_ id: Digest) -> Bool { state.withLock { $0.replies[id]?.isFound == false } }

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

    /// The number of emergencies in the whole network since a time, by reason.
    package func statistics(
        sinceMs: UInt64
    ) throws -> [(reason: String, count: Int, unreviewed: Int)] {
        var reasons: [String: (count: Int, unreviewed: Int)] = [:]
        for (id, entry) in try ledger.emergencies()
        where entry.event.atMs >= sinceMs && groups.isFirst(id, entry) {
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
