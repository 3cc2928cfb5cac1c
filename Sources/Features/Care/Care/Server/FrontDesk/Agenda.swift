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

    /// The booked slots, including appointments that the patient missed.
    private(set) var booked: [Slot] = []
    private(set) var sessions: [Slot] = []
    /// Those that still take up time.
    private var taken: [Identifier?: [Slot]] = [:]

    /// Reads a day more at both ends, which covers every time zone.
    init(fromMs: Int64, days: Int, _ handler: CareReader) async throws {
        let dayMs = Duration.days(1).signedMs
        try await self.init(fromMs - dayMs...fromMs + Int64(days + 1) * dayMs, handler)
    }

    /// - Parameters:
    ///   - span: when the appointments begin.
    ///   - person: if given, other clinicians may be left out.
    init(_ span: ClosedRange<Int64>, of person: Identifier? = nil, _ handler: CareReader)
        async throws
    {
        let named = try person.map { [try Self.naming($0, handler)] } ?? []
        let appointments = try await handler.unaudited(
            "Appointment", named + Self.isBooked(in: span))
        booked = try Self.slots(appointments.map { ($0, $0.json, $0.clinician) }, handler)
        taken = Dictionary(
            grouping: booked.filter { $0.record.reading.state != "noshow" }, by: \.clinician)
        sessions = try await Self.sessions(in: span, named, handler)
    }

    /// When a person's appointments within a span begin. None is opened.
    static func starts(in span: ClosedRange<Int64>, of person: Identifier, _ handler: CareReader)
        throws -> [Int64]
    {
        let clauses = [try naming(person, handler)] + isBooked(in: span)
        return try handler.records.index.ownRecords("Appointment", clauses).map(\.data.dataMs)
    }

    private static func isBooked(in span: ClosedRange<Int64>) -> [IndexClause] {
        let start = DateMatch(.equal, lowMs: span.lowerBound, highMs: span.upperBound)
        return [.date(parameter: "date", anyOf: [start]), .status(kept + ["noshow"])]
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
