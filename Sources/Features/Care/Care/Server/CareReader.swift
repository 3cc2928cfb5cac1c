import CairnKit

/// Reads records for one request, as its caller may see them.
struct CareReader: RouteHandler {
    let context: RouteContext
    let caller: Caller
    var reader: RecordReader
    let nowMs: Int64

    /// The records in one page of a search: few enough to open while the user waits.
    static let listMax = 200

    static let unreadable = NodeError(
        .unavailable, "some records cannot be read at the moment",
        hint: "try again; if it persists, ask the node's operator to check the storage")

    init(context: RouteContext) throws {
        self.context = context
        caller = try context.caller
        reader = try context.reader.forReception()
        nowMs = Int64(clamping: context.clock())
    }

    var zone: ReaderZone { ReaderZone() }
    var staff: CareStaff { CareStaff(care: self) }
    var service: CareService { services[CareService.self] }

    /// Reads this member's records without an access check or an audit event. No patient data from
    /// the result may be shown.
    func unaudited(_ type: String, _ clauses: [IndexClause]) async throws -> [CareRecord] {
        let query = IndexQuery(type: type, clauses: clauses + [CopyMark.absent], limit: .max)
        return try await records.open(
            records.index.rows(query, in: .whole).map(\.row), for: .rule, isDecided: true
        ).map { try CareRecord($0) }
    }

    /// An `unaudited` record as the caller may read it, audited; `nil` if it is hidden.
    func shown(_ record: CareRecord) throws -> CareRecord? {
        guard let found = try records.index.found(record: record.stored.row.record),
            try reader.mayRead(found), try reader.authorize(.opening, found)
        else { return nil }
        return try CareRecord(record.stored, for: reader)
    }

    func patientName(_ record: CareRecord) async throws -> String {
        guard let patient = try await patient(of: record) else { return "Patient not available" }
        return patient.isDeceased ? "\(patient.name) (\(localized("deceased")))" : patient.name
    }

    func may(_ roles: Set<Role>) -> Bool { !roles.isDisjoint(with: caller.roles) }

    func read(_ type: String, _ id: String) async throws -> CareRecord {
        try CareRecord(try await reader.read(type: type, id: id), for: reader)
    }

    /// What a reference names; `nil` if it is not here, or hidden from the caller.
    func resolve(_ reference: String?) async throws -> CareRecord? {
        guard let reference, case .relative(let type, let id, _) = ReferenceTarget(reference)
        else { return nil }
        do {
            return try await read(type, id)
        } catch let error as NodeError where [.notFound, .gone, .unavailable].contains(error.code) {
            return nil
        }
    }

    /// The Patient that a record names, or the one into which that was merged.
    func patient(of record: CareRecord) async throws -> CareRecord? {
        guard let named = try await resolve(record.patientID.map { "Patient/\($0)" }) else {
            return nil
        }
        return try await named.isReplaced ? localPatient(for: named) ?? named : named
    }

    /// All matches, unless the caller asks for only the first ones.
    func search(
        _ type: String, _ parameters: [(name: String, value: String)], atMost limit: Int = .max
    ) async throws -> [CareRecord] {
        let pages =
            limit == .max
            ? try await searchPages(type, parameters)
            : [try await searchPage(type, parameters, atMost: limit)]
        // Fail, because an incomplete list would be mistaken for a complete one.
        guard pages.allSatisfy(\.unread.isEmpty) else { throw Self.unreadable }
        return try pages.flatMap(\.versions).map { try CareRecord($0, for: reader) }
    }

    /// All pages of a search.
    func searchPages(_ type: String, _ parameters: [(name: String, value: String)]) async throws
        -> [SearchPage]
    {
        var pages = [try await searchPage(type, parameters)]
        while let cursor = pages.last?.nextCursor {
            pages.append(try await searchPage(type, parameters + [("_cursor", cursor)]))
        }
        return pages
    }

    private func searchPage(
        _ type: String, _ parameters: [(name: String, value: String)], atMost limit: Int = listMax
    ) async throws -> SearchPage {
        let query = try SearchQuery(
            type: type, parameters: parameters + [("_count", "\(limit)"), ("_total", "none")])
        return try await reader.search(query)
    }

    /// The FHIR ids of a Patient and those merged with it.
    func ids(of patient: CareRecord) throws -> [String?] {
        try [patient.id] + records.index.merged(with: patient.stored.row).map(\.row.fhirID)
    }

    /// This member's records of this Patient and those merged with it. A search also finds copies.
    func ownRecords(
        _ type: String, of patient: CareRecord, _ parameters: [(name: String, value: String)],
        atMost limit: Int = .max
    ) async throws -> [CareRecord] {
        let ids = try ids(of: patient)
        return try await search(type, [("patient", patient.id)] + parameters, atMost: limit)
            .filter { !$0.isCopy && ids.contains($0.patientID) }
    }

    /// With the clinic's offset. A chart's entries take `Chart.time` instead.
    var now: String { zone.local(LocalTime(ms: nowMs)).text }

    /// The value of a date or dateTime field that must not lie in the future.
    func past(_ name: String, _ values: FormValues) throws -> String? {
        guard let text = values[name], let time = LocalTime(text) else { return nil }
        // In an unknown zone, a day begins up to 14 hours before the same day in UTC.
        let ahead: Duration = Local.zone.map { .minutes($0.offsetMinutes(nowMs)) } ?? .hours(14)
        let slackMs = text.contains("T") ? LocalTime.toleranceMs : ahead.signedMs
        guard time.ms <= nowMs + slackMs else {
            throw FormError(name, localized("This must not be in the future."))
        }
        return text
    }

    /// The date in the page's time zone, or else in that of the nearest appointment.
    func today() async throws -> String {
        if zone.isKnown { return zone.local(LocalTime(ms: nowMs)).day }
        let since = Instant.format(nowMs - Duration.days(1).signedMs)
        let nearest = try await search(
            "Appointment", [("date", "ge\(since)"), ("status", "booked"), ("_sort", "date")],
            atMost: 1)
        return (LocalTime(nearest.first?.json["start"]?.string)?.at(nowMs) ?? LocalTime(ms: nowMs))
            .day
    }

    /// The patient's open visit; the newest one if other systems have left several open.
    func openVisit(of patient: CareRecord) async throws -> CareRecord? {
        try await ownRecords(
            "Encounter", of: patient,
            [("status", StatusChange.visit.states.joined(separator: ",")), ("_sort", "-date")]
        ).first
    }

    /// This member's current record of a patient: the one given, or one that is linked to it.
    func localPatient(for patient: CareRecord) async throws -> CareRecord? {
        if !patient.isCopy, !patient.isReplaced { return patient }
        let first = try reader.combined(patient.stored.row.record).patients.first
        return try await resolve(first?.row.reference).flatMap {
            $0.isCopy || $0.isReplaced ? nil : $0
        }
    }
}
