import CairnKit

/// How much a person, an application or a share may read in a day.
struct DailyLimits: Codable, Equatable, Sendable {
    /// Each is `nil` where there is no limit. A person's count only the patients whom they do not
    /// treat.
    var personPatients, personRecords, applicationPatients, applicationRecords, shareRecords: Int?

    static let range = 0...100_000_000

    /// These limits with those that `changes` states, of which 0 removes one.
    func applying(_ changes: DailyLimits) throws -> DailyLimits {
        var limits = self
        for path in [
            \Self.personPatients, \.personRecords, \.applicationPatients, \.applicationRecords,
            \.shareRecords,
        ] {
            guard let value = changes[keyPath: path] else { continue }
            guard Self.range.contains(value) else {
                throw NodeError(
                    .badRequest, "a limit must be a number from 0 to \(Self.range.upperBound)")
            }
            limits[keyPath: path] = value == 0 ? nil : value
        }
        return limits
    }
}

/// Who or what reads.
struct LimitedReader: Codable, Hashable, Sendable {
    enum Kind: String, Codable, CaseIterable, Sendable { case person, application, share }

    let kind: Kind
    /// The id of the person, the client or the share.
    let name: String

    var id: String { String("\(Digest.sha256(Array("\(kind) \(name)".utf8)))".prefix(16)) }
}

/// A reader that passed a limit, and reads nothing until an officer lifts this.
struct Suspension: Codable, Sendable {
    let reader: LimitedReader
    let sinceMs: UInt64
    let patients, records: Int
}

/// Counts what each reader opens, and suspends one that passes the member's limit. It follows the
/// audit log, so every way of reading counts.
final class AccessLimits: Sendable {
    private struct Stored: Codable, Sendable {
        var limits = DailyLimits()
        var suspensions: [Suspension] = []
        /// When a suspension was last lifted, by `LimitedReader.id`. Counting begins again then.
        var liftedMs: [String: UInt64] = [:]
        /// Those of the last month.
        var alarms: [ReadingAlarm]?
    }

    private struct Tally {
        let fromMs: UInt64
        var patients: Set<Identifier> = []
        var records = 0
        /// A replica cannot store a suspension, so there this is all that holds it.
        var isOver = false
    }

    static let declaration = StoreDeclaration("access-limits")

    /// Reads by the patient, in an emergency, under a legal duty or for an order are not counted.
    private static let exempt = Set([AccessStep.own, .emergency, .duty, .order].map(\.rawValue))
    /// A relationship may rest on no more than a reason that the reader gave.
    private static let watched = Set([AccessStep.ownCare, .relationship].map(\.rawValue))
    private static let counted = Set([AccessNote.Kind.opening, .export].map(\.rawValue))
    /// Recalls are routine work, so the officer hears of each person's once a week.
    private static let recallNoticeMs = Duration.days(7).ms

    private let access: AccessControl
    private let store: FeatureStore<Stored>
    private let cache = Mutex<(revision: UInt64?, value: Stored)>((nil, Stored()))
    private let tallies = Mutex<[LimitedReader: Tally]>([:])
    private let readings: ReadingTallies

    init(_ context: NodeContext) throws {
        access = context.access
        readings = ReadingTallies(context.access)
        store = try FeatureStore(Self.declaration, context)
        access.log.watcher.withLock {
            $0 = AuditWatcher { [weak self] events in
                guard let self else { return }
                FailureLog.attempt("counting reads") {
                    if stored.limits != DailyLimits() {
                        for event in events { try count(event.receipt) }
                    }
                    for event in events where !isRepeat(event) { try watch(event.receipt) }
                }
            }
        }
    }

    /// If the file cannot be read, its last content holds: damage must not lock all staff out.
    private var stored: Stored {
        cache.withLock { cache in
            let revision = store.revision
            if cache.revision != revision {
                FailureLog.attempt("reading the access limits") {
                    cache.value = try store.read(access.member) ?? Stored()
                }
                cache.revision = revision
            }
            return cache.value
        }
    }

    var limits: DailyLimits { get throws { try store.read(access.member)?.limits ?? .init() } }
    var suspensions: [Suspension] {
        get throws { try store.read(access.member)?.suspensions ?? [] }
    }

    var alarms: [ReadingAlarm] { stored.alarms ?? [] }

    func change(_ changes: DailyLimits) throws {
        try update { $0.limits = try $0.limits.applying(changes) }
    }

    func lift(_ id: String, by officer: Identifier) throws {
        let nowMs = access.clock()
        try update { stored in
            guard let found = stored.suspensions.first(where: { $0.reader.id == id }) else {
                throw NodeError(.notFound, "there is no suspension with this id")
            }
            guard found.reader != LimitedReader(kind: .person, name: "\(officer)") else {
                throw NodeError(
                    .forbidden, "you may not lift your own suspension",
                    hint: "ask another privacy officer; an administrator can appoint one")
            }
            stored.suspensions.removeAll { $0.reader.id == id }
            stored.liftedMs = stored.liftedMs.filter { $0.value + Duration.days(1).ms > nowMs }
            stored.liftedMs[id] = nowMs
        }
    }

    private func update(_ body: (inout Stored) throws -> Void) throws {
        try store.update(access.member) { value in
            var stored = value ?? Stored()
            try body(&stored)
            value = stored
        }
    }

    private func count(_ event: WireAccessReceipt) throws {
        guard Self.counted.contains(event.kind), !Self.exempt.contains(event.rule),
            let patient = Identifier(event.subject),
            let (reader, patientsMax, recordsMax) = try limited(event, about: patient)
        else { return }
        let stored = stored
        let passed: Tally? = tallies.withLock { tallies in
            var tally =
                current(tallies[reader], of: reader, stored) ?? Tally(fromMs: access.clock())
            if !tally.isOver { tally.patients.insert(patient) }
            tally.records += event.records.count
            let wasOver = tally.isOver
            tally.isOver =
                tally.patients.count > patientsMax ?? .max || tally.records > recordsMax ?? .max
            tallies[reader] = tally
            return tally.isOver && !wasOver ? tally : nil
        }
        guard let passed else { return }
        try update { stored in
            guard !stored.suspensions.contains(where: { $0.reader == reader }) else { return }
            stored.suspensions.append(
                Suspension(
                    reader: reader, sinceMs: access.clock(), patients: passed.patients.count,
                    records: passed.records))
        }
    }

    /// Whether an event can raise no alarm, since it is of ordinary records of a patient who counts
    /// already. Watching it would look up each of its records.
    private func isRepeat(_ event: NewEvent) -> Bool {
        guard let (person, note) = event.origin, note.isOrdinary, let patient = note.subject
        else { return false }
        let reason = OpeningReason(basis: note.source)
        return reason != .joined && reason != .recall && readings.hasCounted(patient, by: person)
    }

    /// Interfaces and applications are not watched, nor reads that a consent, an order or waiting
    /// work explains.
    private func watch(_ event: WireAccessReceipt) throws {
        let reason = OpeningReason(event)
        guard Self.watched.contains(event.rule), !WaitingWork.explains(event),
            Self.counted.contains(event.kind),
            !event.hasTold, event.client.isEmpty || reason == .joined,
            Digest(event.evidence) != .zero,
            let patient = Identifier(event.subject), let person = Identifier(event.person)
        else { return }
        let roles = event.roles.compactMap(Role.init(rawValue:))
        let isAlarm = try readings.count(
            event.records.compactMap { Identifier($0) }, of: patient, by: person,
            isJoining: reason == .joined, treats: { try treats(person, $0, holding: roles) })
        let alarm = ReadingAlarm(person: "\(person)", atMs: access.clock())
        if isAlarm { try raise(alarm) }
        guard reason == .recall else { return }
        let isTold = alarms.contains {
            $0.isRecall == true && $0.person == alarm.person
                && $0.atMs + Self.recallNoticeMs > alarm.atMs
        }
        guard !isTold else { return }
        try raise(ReadingAlarm(person: alarm.person, atMs: alarm.atMs, isRecall: true))
    }

    private func raise(_ alarm: ReadingAlarm) throws {
        try update { stored in
            let recent = stored.alarms?.filter { $0.atMs + Duration.days(31).ms > alarm.atMs } ?? []
            stored.alarms = recent + [alarm]
        }
    }

    /// To whom an event counts, with their limits on patients and records.
    private func limited(_ event: WireAccessReceipt, about patient: Identifier) throws
        -> (LimitedReader, Int?, Int?)?
    {
        let limits = stored.limits
        if event.hasTold {
            guard limits.shareRecords != nil, let share = Digest(event.basis),
                try access.state.share(share)?.grantee == event.member
            else { return nil }
            return (LimitedReader(kind: .share, name: "\(share)"), nil, limits.shareRecords)
        }
        if !event.client.isEmpty {
            guard limits.applicationPatients ?? limits.applicationRecords != nil else { return nil }
            let reader = LimitedReader(kind: .application, name: event.client)
            return (reader, limits.applicationPatients, limits.applicationRecords)
        }
        // Without evidence, the node read on their behalf, as for an interface.
        guard limits.personPatients ?? limits.personRecords != nil, Digest(event.evidence) != .zero,
            Identifier(event.member) == access.member, let person = Identifier(event.person),
            try !treats(person, patient, holding: event.roles.compactMap(Role.init(rawValue:)))
        else { return nil }
        let reader = LimitedReader(kind: .person, name: "\(person)")
        return (reader, limits.personPatients, limits.personRecords)
    }

    /// A visit that names nobody does not count, since it would excuse all staff for a month.
    private func treats(_ person: Identifier, _ patient: Identifier, holding roles: [Role]) throws
        -> Bool
    {
        if try access.hasOnlyJoined(person, teamOf: patient) { return false }
        let index = access.records.index
        let nowMs = Int64(clamping: access.clock())
        let afterMs = Int64(clamping: try access.treatmentMs)
        func isTreated(_ subject: Identifier) throws -> Bool {
            try index.treatment(
                of: subject, by: person, holding: roles.map(\.rawValue), atMs: nowMs,
                afterMs: afterMs, isNamed: true) != nil
                || index.duty(for: subject, of: person, holding: roles, atMs: nowMs) != nil
                || index.registration(
                    of: subject, with: person, atMs: nowMs, afterMs: afterMs, isNamed: true) != nil
        }
        if try isTreated(patient) { return true }
        // A chart also shows linked Patients, such as other members' copies.
        guard let reader = try access.listener(person, .treat) else { return false }
        let query = IndexQuery(type: "Patient", clauses: [.subject(anyOf: [patient])], limit: 1)
        return try index.rows(query, in: .whole).contains {
            try reader.combined($0.row.record).subjects.contains(where: isTreated)
        }
    }

    /// A tally, unless a day has passed or its suspension was lifted since it began.
    private func current(_ tally: Tally?, of reader: LimitedReader, _ stored: Stored) -> Tally? {
        guard let tally, tally.fromMs + Duration.days(1).ms > access.clock(),
            tally.fromMs > stored.liftedMs[reader.id] ?? 0
        else { return nil }
        return tally
    }

    private func isSuspended(_ kind: LimitedReader.Kind, _ name: @autoclosure () -> String) -> Bool
    {
        let stored = stored
        guard !stored.suspensions.isEmpty || stored.limits != DailyLimits() else { return false }
        let reader = LimitedReader(kind: kind, name: name())
        return stored.suspensions.contains { $0.reader == reader }
            || current(tallies.withLock { $0[reader] }, of: reader, stored)?.isOver == true
    }
}

extension AccessLimits: AccessRuleSource, ReceiverPolicy, ShareSuspender {
    func hold(on person: Identifier) -> NodeError? {
        guard isSuspended(.person, "\(person)") else { return nil }
        return NodeError(
            .forbidden, "your access is suspended: you have read more than this member's limit",
            hint: "ask a privacy officer to review it; break-glass access still works")
    }

    func refusal(of receiver: Receiver) -> NodeError? {
        guard receiver.kind == .application, isSuspended(.application, receiver.name) else {
            return nil
        }
        return NodeError(
            .forbidden, "this application is suspended: it has read more than this member's limit",
            hint: "ask a privacy officer to review it")
    }

    func isTreatment(_ receiver: Receiver) -> Bool { false }
    func treatmentSystems() -> [String] { [] }

    var suspendedShares: Set<Digest> {
        Set(
            stored.suspensions.filter { $0.reader.kind == .share }
                .compactMap { Digest(hex: $0.reader.name) })
    }
}
