import CairnKit

extension Notice.Kind {
    /// A result of one's order or a colleague's awaits acknowledgement: the ServiceRequest's id.
    static let resultAwaits = Notice.Kind(
        "result-awaits", isAwaited: true, headline: "A result awaits your acknowledgement",
        aboutType: "ServiceRequest"
    ) { "a result awaits your acknowledgement in the console: /orders/\($0)" }
    static let criticalResult = Notice.Kind(
        "critical-result", isAwaited: true,
        headline: "A critical result awaits your acknowledgement", urgency: .criticalResult,
        aboutType: "ServiceRequest"
    ) { "a critical result awaits your acknowledgement in the console: /orders/\($0)" }
    /// A critical result has no requester. It goes to every doctor who may read it; `about` is the
    /// result's `Type/id`.
    static let unrequestedResult = Notice.Kind(
        "unrequested-critical-result", isAwaited: true,
        headline: "A critical result without a requester, or its correction, awaits a doctor",
        urgency: .unrequestedResult
    ) { "a critical result without a requester awaits a doctor in the console: /results/\($0)" }
    /// A set of vital signs is critical. It goes to the responsible doctors; `about` is the
    /// `Type/id` of the set's most severe Observation.
    static let criticalVitals = Notice.Kind(
        "critical-vital-signs", isAwaited: true, headline: "Critical vital signs await a doctor",
        urgency: .vitalSigns
    ) { "critical vital signs await a doctor in the console: /results/\($0)" }
    /// No doctor may read a critical result or set of vital signs; `about` is its record id.
    static let withheldResult = Notice.Kind(
        "withheld-critical-result", isAwaited: true,
        headline: "A critical result waits that no doctor may read", urgency: .criticalResult
    ) { _ in "a critical result waits that no doctor may read; see /escalations in the console" }
    /// Someone whom the recipient supervises has not acknowledged a critical result. `about` is the
    /// record id of the order or, without an order, of the result.
    static let resultEscalated = Notice.Kind(
        "result-escalated", isAwaited: true,
        headline: "A colleague has not acknowledged a critical result", urgency: .escalation
    ) { _ in "a colleague has not acknowledged a critical result; see /escalations in the console" }
}

/// Notifies requesters of their results, and the other doctors and superiors of those that a
/// requester leaves unacknowledged.
final class ResultNotices: RecordNoticeSource {
    /// A critical result that has been escalated to one of its requester's superiors.
    struct Escalation: Sendable {
        let result: PendingResult
        let person: Identifier
        let atMs: UInt64
    }

    private struct Mail: Hashable {
        let person: Identifier
        let order: Identifier
        let criticalMs: UInt64?
    }

    /// The time until a critical result escalates to the supervisors, and from then until it
    /// escalates to the heads.
    static let escalationMs = Duration.minutes(30).ms
    /// The pause between two searches for people to mail.
    static let mailPauseMs: UInt64 = 10_000

    let tracker: ResultTracker
    /// Kept in memory alone: a restart repeats the mails about what is still unacknowledged.
    private let mailed = Mutex((atMs: UInt64(0), mails: Set<Mail>()))

    init(_ tracker: ResultTracker) {
        self.tracker = tracker
        tracker.results.afterChanges { [weak self] in _ = try await self?.pending() }
    }

    /// What awaits the reader's caller, as far as they may read it.
    func awaiting(_ reader: RecordReader) async throws -> [PendingResult] {
        let caller = reader.request.caller
        guard caller.roles.contains(where: OrdersFeature.acknowledging.contains) else { return [] }
        let nowMs = reader.access.clock()
        return try await pending().filter { pending in
            try dueMs(of: pending, for: caller).map { $0 <= max(nowMs, pending.reportedMs) } == true
                && pending.isReadable(by: reader)
        }
    }

    /// The results that await acknowledgement. Whoever they have reached treats their patients.
    func pending() async throws -> [PendingResult] {
        let all = try await tracker.pending()
        let requested = all.compactMap { pending in
            pending.requester.map {
                WaitingWork.Item([pending.order] + pending.results, for: .person($0))
            }
        }
        // This comes first, because what a requester may read depends on it.
        tracker.access.waitingWork.set("results", to: requested)
        let covered = try all.compactMap { pending in
            try dueMsForDoctors(pending).map {
                WaitingWork.Item(
                    [pending.order] + pending.results, for: .holders([.practitioner]), fromMs: $0)
            }
        }
        tracker.access.waitingWork.set("covered-results", to: covered)
        return all
    }

    /// When a result reaches somebody who may read it; `nil` if it never does.
    private func dueMs(of pending: PendingResult, for caller: Caller) throws -> UInt64? {
        if pending.requester == caller.person { return pending.criticalMs ?? pending.reportedMs }
        return caller.holds(.practitioner) ? try dueMsForDoctors(pending) : nil
    }

    /// When a result reaches the doctors other than its requester.
    private func dueMsForDoctors(_ pending: PendingResult) throws -> UInt64? {
        guard let roles = try requesterRoles(of: pending) else { return nil }
        guard let criticalMs = pending.criticalMs else {
            let hasLeft = roles.isSubset(of: [.patient, .guardian])
            return hasLeft ? pending.reportedMs : nil
        }
        // Until then, `CriticalResults` lists it as a result without a requester.
        let unrequestedMs = Duration.days(CriticalResults.recentDays).ms
        if roles.isDisjoint(with: OrdersFeature.acknowledging) { return criticalMs + unrequestedMs }
        return try criticalMs + (isHiddenFromRequester(pending) ? 0 : ResultNotices.escalationMs)
    }

    /// Whether the requester may not read the order, or one of its critical results.
    func isHiddenFromRequester(_ pending: PendingResult) throws -> Bool {
        let reader = try pending.requester.flatMap { try tracker.access.listener($0, .treat) }
        return try reader?.ignoringLease.mayRead(all: [pending.order] + pending.critical) != true
    }

    /// The requester's roles today; `nil` for another member's order.
    func requesterRoles(of pending: PendingResult) throws -> Set<Role>? {
        try pending.requester.map {
            try PeopleDirectory(state: tracker.access.state).person($0)?.knownRoles ?? []
        }
    }

    /// The doctors whom critical results have reached because their requesters did not act.
    private func coveringDoctors(of critical: [PendingResult], atMs nowMs: UInt64) throws
        -> [(Identifier, PendingResult)]
    {
        let due = try critical.filter { pending in
            guard let roles = try requesterRoles(of: pending) else { return false }
            return try roles.isDisjoint(with: OrdersFeature.acknowledging)
                || dueMsForDoctors(pending).map { $0 <= nowMs } == true
        }
        guard !due.isEmpty else { return [] }
        let access = tracker.access
        return try PeopleDirectory(state: access.state).staff(and: [])
            .filter { $0.member == access.member && $0.knownRoles.contains(.practitioner) }
            .compactMap { try access.listener($0.id, .treat) }
            .flatMap { reader in
                try due.filter { try $0.isReadable(by: reader) }
                    .map { (reader.request.caller.person, $0) }
            }
    }

    /// All that is escalated at a moment.
    func escalations(atMs nowMs: UInt64) async throws -> [Escalation] {
        let step = ResultNotices.escalationMs
        let due = try await tracker.pending().filter { pending in
            pending.criticalMs.map { $0 + step <= nowMs } ?? false
        }
        let paths = try tracker.access.escalationPaths(of: Set(due.compactMap(\.requester)))
        return due.flatMap { result -> [Escalation] in
            guard let path = result.requester.flatMap({ paths[$0] }),
                let sinceMs = result.criticalMs
            else { return [] }
            let first = path.supervisors.isEmpty ? path.heads : path.supervisors
            let all =
                first.map { Escalation(result: result, person: $0, atMs: sinceMs + step) }
                + path.heads.subtracting(first).map {
                    Escalation(result: result, person: $0, atMs: sinceMs + 2 * step)
                }
            return all.filter { $0.atMs <= nowMs }
        }
    }

    /// The same for one caller.
    func escalations(to caller: Caller, atMs nowMs: UInt64) async throws -> [Escalation] {
        guard caller.roles.contains(where: OrdersFeature.staff.contains) else { return [] }
        return try await escalations(atMs: nowMs).filter { $0.person == caller.person }
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let own = try await awaiting(reader).map { result in
            Notice(
                kind: result.criticalMs == nil ? .resultAwaits : .criticalResult,
                atMs: try dueMs(of: result, for: reader.request.caller) ?? nowMs,
                about: result.order.row.fhirID)
        }
        let others = try await escalations(to: reader.request.caller, atMs: nowMs)
        return own
            + others.map {
                Notice(
                    kind: .resultEscalated, atMs: $0.atMs, about: "\($0.result.order.row.record)")
            }
    }

    func address(of notice: Notice) -> String? {
        switch notice.kind {
        case .resultAwaits, .criticalResult: "/orders/\(notice.about)"
        case .resultEscalated: "/escalations"
        default: nil
        }
    }

    func takeUrgentRecipients(atMs nowMs: UInt64) async throws -> Set<Identifier> {
        let lastMs = mailed.withLock { $0.atMs }
        guard nowMs >= lastMs + ResultNotices.mailPauseMs || nowMs < lastMs else { return [] }
        let critical = try await pending().filter { $0.criticalMs != nil }
        let requesters = critical.compactMap { result in result.requester.map { ($0, result) } }
        let doctors = try coveringDoctors(of: critical, atMs: nowMs)
        let superiors = try await escalations(atMs: nowMs).map { ($0.person, $0.result) }
        let mails = Set(
            (requesters + doctors + superiors).map { person, result in
                Mail(person: person, order: result.order.row.record, criticalMs: result.criticalMs)
            })
        return mailed.withLock { mailed in
            defer { mailed = (nowMs, mails) }
            return Set(mails.subtracting(mailed.mails).map(\.person))
        }
    }
}

extension CriticalResults: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async -> [Notice] {
        guard reader.request.caller.holds(.practitioner) else { return [] }
        // A failure must not hide the other notices. The home page reports it.
        let results = await FailureLog.attempt("looking for critical results") {
            try await withoutRequester(reader).results
        }
        return (results ?? []).map(\.found.row).map {
            Notice(
                kind: .unrequestedResult, atMs: UInt64(clamping: $0.lastUpdatedMs),
                about: $0.reference)
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .unrequestedResult ? "/results/\(notice.about)" : nil
    }
}
