import CairnKit

/// A critical set of vital signs, or a critical result without an order, that awaits a doctor.
struct Alarm: Sendable {
    /// The critical result, or the most severe vital sign of the set.
    let found: FoundRecord
    let set: VitalSet?
    let sinceMs: UInt64
    /// The responsible doctors who may read it.
    let doctors: Set<Identifier>
    /// The people to whom the alarm escalates, and when it reaches each.
    let superiors: [Identifier: UInt64]

    /// When it reaches a doctor who may read it.
    func dueMs(for doctor: Identifier) -> UInt64 {
        sinceMs + (doctors.isEmpty || doctors.contains(doctor) ? 0 : ResultNotices.escalationMs)
    }
}

/// Routes and escalates alarms. They follow from the records, so no way of writing bypasses them,
/// and no write waits for them.
final class Alarms: RecordNoticeSource {
    /// Routing that takes longer than this is cached for a multiple of the excess time, which
    /// bounds its CPU share. A new critical record ends that at once.
    private static let quickSearch = Duration.milliseconds(50)
    private static let reuseFactor = 20

    /// What a patient's sets were formed from.
    private struct Basis: Equatable {
        /// `PatientChanges.newest`.
        let change: UInt64
        let catalogue: Digest
    }

    private let results: CriticalResults
    private let signs: Worklist<AlarmingSignRule>
    private let last = Mutex(
        (freshUntil: ContinuousClock.now, causes: [VersionRow](), alarms: [Alarm]()))
    /// The patients none of whose sets awaited a doctor.
    private let settled = Mutex<[Identifier: Basis]>([:])
    private let turns = KeyedMutex()
    /// Pairs of a person and a version's locator. A restart repeats the mails.
    private let mailed = Mutex((atMs: UInt64(0), mails: Set<[Identifier]>()))

    init(_ results: CriticalResults, _ context: NodeContext) {
        self.results = results
        signs = Worklist(AlarmingSignRule(results: results), context)
        signs.afterChanges { [weak self] in _ = try await self?.pending() }
    }

    private var access: AccessControl { results.access }

    /// The critical vital signs that have reached the reader's caller.
    func vitals(for reader: RecordReader, atMs nowMs: UInt64) async throws -> [Alarm] {
        let caller = reader.request.caller
        guard caller.holds(.practitioner) else { return [] }
        return try await pending().filter {
            try $0.set != nil && $0.dueMs(for: caller.person) <= max(nowMs, $0.sinceMs)
                && reader.mayRead($0.found)
        }
    }

    func escalated(to caller: Caller, atMs nowMs: UInt64) async throws -> [Alarm] {
        guard try access.isSuperior(caller.person) else { return [] }
        return try await pending().filter { $0.superiors[caller.person, default: .max] <= nowMs }
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let caller = reader.request.caller
        let own = try await vitals(for: reader, atMs: nowMs).map {
            Notice(
                kind: .criticalVitals, atMs: $0.dueMs(for: caller.person),
                about: $0.found.row.reference)
        }
        let others = try await escalated(to: caller, atMs: nowMs).map {
            Notice(
                kind: .resultEscalated, atMs: $0.superiors[caller.person] ?? nowMs,
                about: "\($0.found.row.record)")
        }
        return own + others
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .criticalVitals ? "/results/\(notice.about)" : nil
    }

    func takeUrgentRecipients(atMs nowMs: UInt64) async throws -> Set<Identifier> {
        let lastMs = mailed.withLock { $0.atMs }
        guard nowMs >= lastMs + ResultNotices.mailPauseMs || nowMs < lastMs else { return [] }
        let mails = try await pending().flatMap { alarm in
            alarm.doctors.union(alarm.superiors.filter { $0.value <= nowMs }.keys)
                .map { [$0, alarm.found.row.locator] }
        }
        return mailed.withLock { mailed in
            defer { mailed = (nowMs, Set(mails)) }
            return Set(Set(mails).subtracting(mailed.mails).compactMap(\.first))
        }
    }

    /// The newest first.
    func pending() async throws -> [Alarm] {
        let turn = await turns.take(["search"])
        defer { turn.end() }
        let listed = try await signs.entries().map(\.found)
        let unsettled = unsettled(among: Set(listed.compactMap(\.data.subject)))
        let suspects = listed.filter { $0.data.subject.flatMap { unsettled[$0] } != nil }
        let recent = await FailureLog.attempt("looking for critical results") {
            try await results.recent().map(\.found)
        }
        let causes = (suspects + (recent ?? [])).map(\.row)
        let before = last.withLock { $0 }
        let start = ContinuousClock.now
        if start >= before.freshUntil || causes != before.causes {
            let alarms = try await search(unsettled).sorted { $0.sinceMs > $1.sinceMs }
            let waiting = alarms.map { alarm in
                let delayMs = alarm.doctors.isEmpty ? 0 : ResultNotices.escalationMs
                return WaitingWork.Item(
                    [alarm.found], for: .holders([.practitioner]), fromMs: alarm.sinceMs + delayMs)
            }
            access.waitingWork.set("alarms", to: waiting)
            let excess = ContinuousClock.now - start - Self.quickSearch
            last.withLock { $0 = (.now + excess * Self.reuseFactor, causes, alarms) }
        }
        return try last.withLock { $0.alarms }.filter {
            try !results.acknowledgements.has($0.found.row)
        }
    }

    /// Those of the listed patients whose sets must be formed again.
    private func unsettled(among subjects: Set<Identifier>) -> [Identifier: Basis] {
        let changes = access.records.committer.indexer.changes
        let catalogue = access.testCatalogue.digest
        let known = settled.withLock { settled in
            settled = settled.filter { subjects.contains($0.key) }
            return settled
        }
        var unsettled = [Identifier: Basis]()
        for subject in subjects {
            let basis = Basis(change: changes.newest(of: subject), catalogue: catalogue)
            if known[subject] != basis { unsettled[subject] = basis }
        }
        return unsettled
    }

    private func search(_ patients: [Identifier: Basis]) async throws -> [Alarm] {
        var all = [Alarm?]()
        for (subject, basis) in patients {
            let failures = results.signs.failures
            let sets = try await results.vitalSets(of: subject)
            if sets.allSatisfy(\.pending.isEmpty), results.signs.failures == failures {
                settled.withLock { $0[subject] = basis }
            }
            for set in sets {
                if let gravest = set.pending.first { all.append(try await alarm(gravest, set)) }
            }
        }
        let unordered = await FailureLog.attempt("looking for critical results") {
            try await results.withoutRequester(nil).results
        }
        // `ResultNotices` escalates those with an order.
        for (found, path) in unordered ?? [] where path.hasPrefix("/results/") {
            all.append(try await alarm(found, nil))
        }
        return all.compactMap(\.self)
    }

    private func alarm(_ found: FoundRecord, _ set: VitalSet?) async throws -> Alarm? {
        guard let stored = await access.openedOrLogged(found.row) else { return nil }
        if set == nil, try await !access.part(stored).isCritical { return nil }
        let sinceMs = UInt64(
            clamping: (set?.pending ?? [found]).map(\.row.lastUpdatedMs).max() ?? 0)
        let doctors = try await responsibleDoctors(found)
        // An escalation path omits its own person, who may be the only head. The member's path
        // includes all heads.
        let paths = try access.escalationPaths(
            of: doctors.union([stored.sidecar.author, access.member])
        ).values
        let supervisors = paths.flatMap(\.supervisors)
        let step = ResultNotices.escalationMs
        var superiors = [Identifier: UInt64]()
        for head in paths.flatMap(\.heads) {
            superiors[head] = sinceMs + (supervisors.isEmpty ? step : 2 * step)
        }
        for supervisor in supervisors { superiors[supervisor] = sinceMs + step }
        return Alarm(
            found: found, set: set, sinceMs: sinceMs, doctors: doctors, superiors: superiors)
    }

    /// The doctors of the patient's open visits, or else their general practitioners.
    ///
    /// - Parameter mustRead: whether only those count who may read the record.
    func responsibleDoctors(_ found: FoundRecord, mustRead: Bool = true) async throws
        -> Set<Identifier>
    {
        let read = mustRead ? found : nil
        guard let subject = found.data.subject else { return [] }
        let about: [IndexClause] = [.subject(anyOf: [subject]), CopyMark.absent]
        let isOpen = IndexClause.status(RecordReader.openVisitStates)
        let visits = try await access.resources(
            access.records.index.all("Encounter", about + [isOpen]))
        let present = visits.flatMap { $0.items("participant") }.filter {
            ($0.period("period")?.endMs ?? .max) >= found.row.lastUpdatedMs
        }
        let attending = try doctors(present.flatMap { $0.references("individual") }, reading: read)
        guard attending.isEmpty else { return attending }
        let patients = try await access.resources(access.records.index.all("Patient", about))
        return try doctors(
            patients.flatMap { $0.references("generalPractitioner") }, reading: read)
    }

    private func doctors(_ references: [ReferenceView], reading found: FoundRecord?) throws
        -> Set<Identifier>
    {
        let named = references.compactMap { $0.identifier?.value(in: Records.personSystem) }
        let people = try references.flatMap {
            try access.records.index.people(behind: $0.literal ?? "")
        }
        return try Set(people + named.compactMap { Identifier(hex: $0) }).filter {
            guard let reader = try access.listener($0, .treat) else { return false }
            return try reader.request.caller.holds(.practitioner)
                && found.map(reader.mayRead) != false
        }
    }
}
