import CairnKit

/// The corrections of the last 30 days, and who had read the versions that they replaced.
///
/// All of it is derived from the records and the audit log, so a restart loses nothing. Other
/// members are asked for the corrections of what was read here: their copy may be gone by then.
final class CorrectionLog: Sendable {
    /// One corrected version, in the form that members exchange.
    struct Entry: Codable, Sendable {
        let record: String
        let version: UInt32
        let correction: Correction
        /// The ledger id of the Patient under whom the old version was filed.
        let patient: String
        let atMs: UInt64
    }

    /// An entry with its readers.
    struct Event: Sendable {
        let entry: Entry
        let record: Identifier
        let custodian: Identifier
        /// The subject under which the audit log has the reads of the old version.
        let subject: Identifier
        /// Who corrected it, if that was here.
        let author: Identifier?
        /// When this node learned of it.
        let noticedMs: UInt64
        /// Reads up to this time were reads of the old version.
        var cutoffMs: UInt64
        /// Whether the old version is still served here, as a copy.
        var isStale = false
        /// People of this member, and when they last read the old version.
        var readers: [Identifier: UInt64] = [:]
        /// Other members whose people read the record, and what for.
        var members: [Identifier: PurposeOfUse] = [:]
        /// Those members that were notified of the correction, according to the patient's access
        /// log.
        var told: Set<Identifier> = []
        /// The newest audit event that was scanned; `nil` before the first scan.
        var scanned: UInt64?
    }

    private struct Key: Hashable {
        let record: Identifier
        let version: UInt32
    }

    private struct State {
        var events: [Key: Event] = [:]
        /// The index's height and the time at the last search for corrections.
        var searched: (revision: UInt64?, atMs: UInt64)?
        /// By member.
        var schedules: [Identifier: QuestionSchedule] = [:]
    }

    private let access: AccessControl
    private let state = Mutex(State())
    /// The nodes that have written records since the worker's last round.
    private let writers = Watched<Set<Identifier>>([])
    /// The members that are due to be asked.
    private let questions: RetryQueue<Identifier>
    /// Reports what fails in the search for corrections and their readers.
    private let failures: RetryQueue<String>
    private let thread = SerialThread("cairn.correct")

    /// Corrections are kept for as long as an inbox goes back.
    static let keptMs = Duration.days(30).ms
    /// By default, a node that is cut off from the others stops serving its copies after this long.
    private static let staleMs = Duration.hours(1).ms
    /// The limit on audit logs that are scanned during one request. The worker scans the rest.
    private static let scansMax = 64
    private static let callName = "corrections"
    /// Types that other systems correct by a plain update, and the parameter of their status.
    private static let statuses = [
        "AllergyIntolerance": "verification-status", "Condition": "verification-status",
        "DiagnosticReport": "status", "DocumentReference": "status", "Immunization": "status",
        "MedicationRequest": "status", "Observation": "status", "Procedure": "status",
        "ServiceRequest": "status",
    ]

    init(_ context: NodeContext) {
        access = context.access
        questions = RetryQueue(
            "corrections", context.services, pauses: .seconds(2) ... .seconds(15))
        failures = RetryQueue("correction-log", context.services)
    }

    private var index: RecordIndex { access.records.index }

    /// What was corrected after a person read it, the newest first. A report and its results are
    /// one event.
    func events(readBy person: Identifier) async throws -> [Event] {
        try await discover()
        await scan(atMost: CorrectionLog.scansMax) { $0.scanned == nil || $0.isStale }
        let read = state.withLock { $0.events.values.filter { $0.readers[person] != nil } }
        var ranked: [(event: Event, isPart: Bool)] = []
        for event in read
        where try event.author != person && access.state.erasure(of: event.record) == nil {
            ranked.append((event, try index.current(record: event.record)?.type == "Observation"))
        }
        ranked.sort {
            ($1.event.entry.atMs, $0.isPart ? 1 : 0, $0.event.record)
                < ($0.event.entry.atMs, $1.isPart ? 1 : 0, $1.event.record)
        }
        var moments: Set<String> = []
        return ranked.map(\.event).filter {
            moments.insert("\($0.entry.patient) \($0.entry.atMs)").inserted
        }
    }

    // MARK: This member's corrections

    /// Looks for what was corrected here since the last time.
    func discover() async throws {
        let now = access.clock()
        let revision = try access.records.revision
        let last = state.withLock { $0.searched }
        if let last, last.revision == revision { return }
        let oldest = now - min(now, CorrectionLog.keptMs)
        let since = last.map { $0.atMs - min($0.atMs, QuestionSchedule.overlapMs) } ?? oldest
        func changed(_ type: String, _ clause: IndexClause) throws -> [VersionRow] {
            let query = IndexQuery(
                type: type, clauses: [clause, .changed(sinceMs: since), CopyMark.absent],
                limit: .max)
            return try index.rows(query, in: .whole).map(\.row)
        }
        var rows: [VersionRow] = []
        // A record that cannot be opened must not keep other corrections from their readers.
        var unread: (any Error)?
        for row in try changed("Provenance", .isCorrection) {
            do { rows += try await targets(of: row) } catch { unread = error }
        }
        let codes = ["amended", "corrected", RecordStatus.enteredInError].map(TokenMatch.anySystem)
        for (type, parameter) in CorrectionLog.statuses {
            rows += try changed(type, .token(parameter: parameter, anyOf: codes))
        }
        for row in rows where row.version > 1 && row.lastUpdatedMs >= oldest {
            let key = Key(record: row.record, version: row.version)
            guard state.withLock({ $0.events[key] == nil }) else { continue }
            do {
                let event = try await event(row, nowMs: now)
                state.withLock { if $0.events[key] == nil { $0.events[key] = event } }
            } catch { unread = error }
        }
        state.withLock { $0.searched = (revision, now) }
        await failures.attempt("open") { if let unread { throw unread } }
    }

    /// Like `discover`, but reports a failure instead of throwing it.
    func refresh() async { await failures.attempt("search", discover) }

    /// The versions that a Provenance is about.
    private func targets(of provenance: VersionRow) async throws -> [VersionRow] {
        try await access.records.open(provenance, for: .rule).parsed().references("target")
            .compactMap {
                guard case .relative(let type, let id, let version?)? = $0.target,
                    let number = UInt32(version),
                    let found = try index.found(type: type, fhirID: id),
                    found.data.share == nil
                else { return nil }
                return try index.version(record: found.row.record, number)
            }
    }

    private func event(_ row: VersionRow, nowMs: UInt64) async throws -> Event? {
        guard let former = try index.version(record: row.record, row.version - 1), !former.deleted,
            let subject = try await access.records.open(former, for: .rule).sidecar.patient,
            let patient = try index.patient(ofSubject: subject)
        else { return nil }
        let stored = try await access.records.open(row, for: .rule)
        let correction: Correction =
            try stored.sidecar.patient != subject
            ? .move : stored.parsed().isEnteredInError ? .error : .amend
        let atMs = UInt64(clamping: row.lastUpdatedMs)
        return Event(
            entry: Entry(
                record: "\(row.record)", version: row.version, correction: correction,
                patient: "\(patient.record)", atMs: atMs),
            record: row.record, custodian: access.member, subject: subject,
            author: stored.sidecar.author, noticedMs: atMs,
            cutoffMs: min(nowMs, atMs + QuestionSchedule.pauseMs))
    }

    // MARK: Readers

    /// Reads what is new in the audit log for some events, the newest first.
    private func scan(atMost limit: Int = .max, where isDue: (Event) -> Bool) async {
        let due = state.withLock { $0.events }.filter { isDue($0.value) }
            .sorted { $0.value.noticedMs > $1.value.noticedMs }.prefix(limit).map(\.key)
        for key in due where !Task.isCancelled {
            // On one thread, so that no two scans overwrite each other. A log that is being rebuilt
            // is tried again.
            await failures.attempt("readers") {
                try await withTaskExecutorPreference(thread) { try await self.scan(key) }
            }
        }
    }

    private func scan(_ key: Key) async throws {
        guard var event = state.withLock({ $0.events[key] }) else { return }
        if event.isStale {
            let now = access.clock()
            let latestMs = event.entry.atMs + CorrectionLog.staleMs
            let copy = try index.current(record: key.record)
            event.isStale = now < latestMs && copy?.version ?? .max < key.version
            event.cutoffMs = min(now, latestMs)
        }
        let known = event.scanned ?? 0
        let record = key.record.bytes.field
        let kinds = [AccessNote.Kind.opening, .export].map(\.rawValue)
        var newest = known
        _ = try access.log.receipts(of: event.subject, newest: 1, until: { $0.number <= known }) {
            newest = max(newest, $0.number)
            guard kinds.contains($0.kind), $0.records.contains(record),
                let member = Identifier($0.member)
            else { return false }
            if member != access.member {
                event.members[member] = PurposeOfUse(rawValue: $0.purpose) ?? .treat
            } else if $0.atMs <= event.cutoffMs, let person = Identifier($0.person) {
                event.readers[person] = max($0.atMs, event.readers[person] ?? 0)
            }
            return false
        }
        event.scanned = newest
        state.withLock { [event] in $0.events[key] = event }
    }

    // MARK: Other members' corrections

    private func ask(_ member: Identifier, sinceMs: UInt64) async throws {
        var next: CorrectionQuestion? = CorrectionQuestion(sinceMs: sinceMs)
        while let question = next {
            let entries: [Entry] = try await access.services[MemberCalls.self].ask(
                member, CorrectionLog.callName, question)
            try keep(entries, of: member)
            next = question.next(after: entries)
        }
    }

    private func keep(_ entries: [Entry], of member: Identifier) throws {
        let now = access.clock()
        for entry in entries {
            guard let record = Identifier(hex: entry.record) else { continue }
            let key = Key(record: record, version: entry.version)
            guard state.withLock({ $0.events[key] == nil }),
                entry.atMs < now + CorrectionLog.staleMs,
                let known = try access.state.record(record), Identifier(known.custodian) == member,
                entry.version <= known.version, let subject = try subject(ofPatient: entry.patient)
            else { continue }
            let noticedMs = min(now, entry.atMs + CorrectionLog.staleMs)
            let event = Event(
                entry: entry, record: record, custodian: member, subject: subject, author: nil,
                noticedMs: noticedMs, cutoffMs: noticedMs, isStale: true)
            state.withLock { $0.events[key] = event }
        }
    }

    /// The audit log's subject for a Patient of any member, even after its copy is gone.
    private func subject(ofPatient id: String) throws -> Identifier? {
        guard let record = Identifier(hex: id),
            try access.state.record(record)?.erasure.isEmpty == true
        else { return nil }
        return try index.subject(of: record)
            ?? access.records.vault.keystore.patient(named: "\(record)") { nil }
    }
}

extension CorrectionLog: MemberCallHandler {
    /// A member learns only of records that it has reported a read of.
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard call.name == CorrectionLog.callName else { return nil }
        let question = try call.question(as: CorrectionQuestion.self)
        let isMeant = { [own = access.member] (event: Event) in
            event.custodian == own && question.covers(event.entry)
        }
        try await discover()
        await scan { isMeant($0) && $0.members[call.member] == nil }
        let read = state.withLock { $0.events }.values
            .filter { isMeant($0) && $0.members[call.member] != nil }
        let events = question.page(of: read, by: \.entry)
        for event in events where !event.told.contains(call.member) {
            try await access.logHandOver(
                of: event.record, about: event.subject, to: call.member,
                for: event.members[call.member] ?? .treat)
            let key = Key(record: event.record, version: event.entry.version)
            state.withLock { _ = $0.events[key]?.told.insert(call.member) }
        }
        return events.map(\.entry)
    }
}

extension CorrectionLog: BlockObserver {
    func note(_ blocks: [ExecutedBlock]) {
        var nodes: Set<Identifier> = []
        for outcome in blocks.lazy.flatMap(\.outcomes)
        where outcome.transaction.intent.contract == Contracts.Name.records.rawValue
            && outcome.transaction.intent.author != outcome.node
        {
            nodes.insert(outcome.node)
        }
        if !nodes.isEmpty { writers.change { $0.formUnion(nodes) } }
    }
}

extension CorrectionLog: BackgroundWorker {
    func run(_ environment: WorkerEnvironment) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.questions.run(startingWith: [], self.askIfDue) }
            await follow(environment)
        }
    }

    private func follow(_ environment: WorkerEnvironment) async {
        while (try? await Task.sleep(for: .milliseconds(QuestionSchedule.pauseMs))) != nil {
            guard environment.servesRecords() else { continue }
            let nodes = writers.withLock { exchange(&$0, with: []) }
            let now = access.clock()
            let oldest = now - min(now, CorrectionLog.keptMs)
            state.withLock { $0.events = $0.events.filter { $0.value.entry.atMs >= oldest } }
            await refresh()
            var dueMs = now
            await failures.attempt("partners") { dueMs = try queuePartners(at: now, after: nodes) }
            let isOpen = { (event: Event) in event.scanned == nil || event.isStale }
            await scan(where: isOpen)
            // Keep polling while events are open: replacing a copy produces no block to wake this
            // loop.
            guard !state.withLock({ $0.events.values.contains(where: isOpen) }) else { continue }
            let restMs = min(dueMs - min(dueMs, now), QuestionSchedule.fullQuestionMs)
            await writers.wait(
                atMost: .milliseconds(restMs - min(restMs, QuestionSchedule.pauseMs))
            ) {
                $0.isEmpty
            }
        }
    }

    /// Queues a request to each partner member that is due, and returns the earliest due time.
    private func queuePartners(at nowMs: UInt64, after writers: Set<Identifier>) throws -> UInt64 {
        for node in try writers.compactMap(PeerDirectory(state: access.state).node) {
            state.withLock { $0.schedules[node.member]?.noteWrite() }
        }
        let partners = try access.state.members().filter {
            $0 != access.member && access.shares.isPartner($0)
        }
        let schedules = state.withLock { state in
            state.schedules = Dictionary(
                uniqueKeysWithValues: partners.map { ($0, state.schedules[$0] ?? .init()) })
            return state.schedules
        }
        for (member, schedule) in schedules where schedule.dueMs <= nowMs { questions.add(member) }
        return schedules.values.map(\.dueMs).min() ?? .max
    }

    private func askIfDue(_ member: Identifier) async throws {
        let now = access.clock()
        guard let schedule = state.withLock({ $0.schedules[member] }), schedule.dueMs <= now else {
            return
        }
        try await ask(member, sinceMs: schedule.sinceMs(at: now) ?? now - min(now, Self.keptMs))
        state.withLock { $0.schedules[member]?.noteAnswer(at: now) }
    }
}

extension CorrectionLog: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        try await events(readBy: reader.request.caller.person).map { event in
            let about =
                try reader.corrections.readable(event.record)?.row.reference ?? event.entry.record
            return Notice(kind: .corrected, atMs: event.noticedMs, about: about)
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .corrected ? "/corrections#corrected" : nil
    }
}
