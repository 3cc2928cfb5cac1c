import CairnKit

/// The sessions and bookings of this member's clinicians. They are read with the node's own rights,
/// because an appointment that is hidden from the caller still takes up time.
struct Agenda {
    /// A part of a clinician's time.
    struct Slot {
        let clinician: Identifier?
        let start: LocalTime
        let endMs: Int64
        /// The Appointment, or the Schedule of a free slot. The caller may not be allowed to read
        /// it.
        let record: CareRecord

        var minutes: Int { Duration.milliseconds(endMs - start.ms).wholeMinutes }
    }

    /// Extensions of a Schedule.
    static let slotMinutes = "urn:cairn:slot-minutes"
    static let online = "urn:cairn:online-booking"
    static let slotLengths = 5...480
    /// The statuses of an Appointment that takes up time.
    private static let kept = StatusChange.appointment.states + ["fulfilled", "pending"]
    private static let dayMs = Duration.days(1).signedMs
    /// How long before a slot the calendar looks for what lasts into it: beyond `slotLengths`.
    private static let reachMs = Duration.hours(10).signedMs

    /// The booked slots, including appointments that the patient missed.
    private(set) var booked: [Slot] = []
    private(set) var sessions: [Slot] = []
    /// Those that still take up time.
    private var taken: [Identifier?: [Slot]] = [:]

    /// Reads a day more at both ends, which covers every time zone.
    init(fromMs: Int64, days: Int, _ handler: CareReader) async throws {
        let span = fromMs - Self.dayMs...fromMs + Int64(days + 1) * Self.dayMs
        sessions = try await Self.sessions(in: span, [], handler)
        try await add([Self.begins(span.lowerBound, span.upperBound)], handler)
    }

    /// The sessions during a period, and what a clinician or a patient may have booked in it.
    init(
        during span: ClosedRange<Int64>, clinician: Identifier?, patient: CareRecord,
        _ handler: CareReader
    ) async throws {
        let ids = try handler.ids(of: patient).compactMap { $0 }
        var people = [
            IndexClause.reference(
                parameter: "actor", anyOf: ids.map { ReferenceMatch(type: "Patient", id: $0) })
        ]
        if let clinician { people.append(try Self.naming(clinician, handler)) }
        sessions = try await Self.sessions(in: span, [], handler)
        try await add(
            [Self.begins(span.lowerBound - Self.dayMs, span.upperBound), .any(people)], handler)
    }

    /// The appointments of some days, and of other days only those that may overlap a slot which
    /// is open or free.
    ///
    /// - Parameters:
    ///   - span: the days, in the page's zone or else in UTC.
    ///   - person: if given, other clinicians may be left out.
    init(
        days: [LocalTime], _ span: ClosedRange<Int64>, of person: Identifier?, _ handler: CareReader
    ) async throws {
        let named = try person.map { [try Self.naming($0, handler)] } ?? []
        // The clocks may change during the days. Without a zone, each time has its own offset.
        let spareMs = handler.zone.isKnown ? Duration.hours(2).signedMs : 0
        let isShown = Self.begins(
            span.lowerBound - spareMs, span.upperBound + spareMs,
            isWallClock: !handler.zone.isKnown)
        let around = span.lowerBound - Self.dayMs...span.upperBound + Self.dayMs
        sessions = try await Self.sessions(in: around, named, handler)
        try await add([isShown] + named, handler)
        let open = booked.filter { StatusChange.appointment.applies(to: $0.record) }
        let contested = (open + freeSlots(afterMs: handler.nowMs)).filter { slot in
            days.contains { $0.date == slot.start.date }
        }
        guard let first = contested.map(\.start.ms).min(), let last = contested.map(\.endMs).max()
        else { return }
        let isNear = Self.begins(first - Self.reachMs, min(last, around.upperBound))
        try await add([isNear, .not(isShown)] + named, handler)
    }

    private mutating func add(_ clauses: [IndexClause], _ handler: CareReader) async throws {
        let appointments = try await handler.unaudited("Appointment", clauses + [Self.isBooked])
        booked += try Self.slots(appointments.map { ($0, $0.json, $0.clinician) }, handler)
        taken = Dictionary(
            grouping: booked.filter { $0.record.reading.state != "noshow" }, by: \.clinician)
    }

    /// When a person's appointments within a span begin. None is opened.
    static func starts(in span: ClosedRange<Int64>, of person: Identifier, _ handler: CareReader)
        throws -> [Int64]
    {
        let clauses = [
            begins(span.lowerBound, span.upperBound), try naming(person, handler), isBooked,
            CopyMark.absent,
        ]
        let query = IndexQuery(type: "Appointment", clauses: clauses)
        var starts = [Int64]()
        try handler.records.index.scan(query, chains: .whole) { starts.append($0.dataMs) }
        return starts
    }

    private static var isBooked: IndexClause { .status(kept + ["noshow"]) }

    /// Put it first: the index then estimates the other clauses no further than this one.
    private static func begins(_ fromMs: Int64, _ untilMs: Int64, isWallClock: Bool = false)
        -> IndexClause
    {
        let start = DateMatch(.equal, lowMs: fromMs, highMs: untilMs, isWallClock: isWallClock)
        return .date(parameter: "date", anyOf: [start])
    }

    /// The sessions that touch a span of time, the earliest first.
    static func sessions(in span: ClosedRange<Int64>, _ more: [IndexClause], _ handler: CareReader)
        async throws -> [Slot]
    {
        let low = span.lowerBound
        let high = span.upperBound
        let within: [IndexClause] = [
            .date(parameter: "date", anyOf: [DateMatch(.greaterOrEqual, lowMs: low, highMs: low)]),
            .date(parameter: "date", anyOf: [DateMatch(.lessOrEqual, lowMs: high, highMs: high)]),
        ]
        let active = try await handler.unaudited("Schedule", within + more).filter {
            $0.json["active"]?.bool != false
        }
        return try slots(
            active.map { ($0, $0.json["planningHorizon"], $0.json.references("actor").first) },
            handler
        ).sorted { $0.start.ms < $1.start.ms }
    }

    /// Matches what has a person, their Practitioner or one of its roles as an actor.
    private static func naming(_ person: Identifier, _ handler: CareReader) throws -> IndexClause {
        func references(_ type: String, _ clause: IndexClause) throws -> [ReferenceMatch] {
            try handler.records.index.ownRecords(type, [clause]).map {
                ReferenceMatch(type: type, id: $0.row.fhirID)
            }
        }
        let codes = ["\(person)", "\(person)".uppercased()].map(TokenMatch.anySystem)
        let own = try references("Practitioner", .token(parameter: "identifier", anyOf: codes))
        let roles = try references(
            "PractitionerRole", .reference(parameter: "practitioner", anyOf: own))
        return .any([
            .token(parameter: "actor:identifier", anyOf: codes),
            .reference(parameter: "actor", anyOf: own + roles),
        ])
    }

    private static func slots(
        _ all: [(record: CareRecord, period: JSONView?, actor: ReferenceView?)],
        _ handler: CareReader
    ) throws -> [Slot] {
        let zone = handler.zone
        var people = [String?: Identifier?]()
        return try all.compactMap { record, period, actor in
            guard let start = LocalTime(period?["start"]?.string),
                let end = LocalTime(period?["end"]?.string)
            else { return nil }
            var clinician = actor?.identifier?.person
            if clinician == nil {
                clinician = try people[actor?.literal] ?? handler.staff.person(actor)
                people[actor?.literal] = .some(clinician)
            }
            return Slot(
                clinician: clinician, start: zone.local(start), endMs: end.ms, record: record)
        }
    }

    /// What takes up a clinician's time during a slot.
    func overlapping(_ slot: Slot) -> [Slot] {
        taken[slot.clinician, default: []].filter {
            $0.start.ms < slot.endMs && slot.start.ms < $0.endMs
        }
    }

    func overlapping(_ startMs: Int64, _ endMs: Int64) -> [Slot] {
        booked.filter {
            $0.start.ms < endMs && startMs < $0.endMs && $0.record.reading.state != "noshow"
        }
    }

    /// Whether a clinician's sessions cover all of a period.
    func isInSession(_ clinician: String?, _ startMs: Int64, _ endMs: Int64) -> Bool {
        let own = sessions.filter { $0.clinician?.description == clinician }
        return own.reduce(startMs) { $1.start.ms <= $0 ? max($0, $1.endMs) : $0 } >= endMs
    }

    /// Whether this member has ever planned a session.
    static func usesSessions(_ handler: CareReader) throws -> Bool {
        let query = IndexQuery(type: "Schedule", clauses: [CopyMark.absent], limit: 1)
        return try !handler.records.index.rows(query, in: .whole).isEmpty
    }

    func freeSlots(afterMs: Int64) -> [Slot] {
        sessions.flatMap { session -> [Slot] in
            guard
                let minutes = session.record.json.extensions(Self.slotMinutes).first?[
                    "valueInteger"]?.integer,
                Self.slotLengths.contains(minutes),
                session.minutes <= Duration.days(1).wholeMinutes, session.clinician != nil
            else { return [] }
            let lengthMs = Duration.minutes(minutes).signedMs
            let taken = overlapping(session)
            return stride(
                from: session.start.ms, through: session.endMs - lengthMs, by: Int(lengthMs)
            ).filter { ms in
                ms >= afterMs && !taken.contains { $0.start.ms < ms + lengthMs && ms < $0.endMs }
            }.map {
                Slot(
                    clinician: session.clinician, start: session.start.at($0), endMs: $0 + lengthMs,
                    record: session.record)
            }
        }.sorted { $0.start.ms < $1.start.ms }
    }
}
