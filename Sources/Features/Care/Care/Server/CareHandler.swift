import CairnKit
import Directory

/// A record that the caller may read.
struct CareRecord {
    let stored: StoredVersion
    let json: JSONView

    /// What the front desk needs of an appointment or a visit.
    private static let scheduling: Set<String> = [
        "class", "end", "extension", "location", "participant", "period", "resourceType",
        "serviceType",
        "start", "status", "subject", "type",
    ]

    init(_ stored: StoredVersion) throws {
        self.stored = stored
        json = try stored.parsed()
    }

    /// Without its reasons, if the reader's roles do not reach them.
    init(_ stored: StoredVersion, for reader: RecordReader) throws {
        self.stored = stored
        let whole = try stored.parsed()
        guard try reader.hidesReasons(of: stored) else {
            json = whole
            return
        }
        var shown = JSONObject()
        for name in Self.scheduling { shown.add(name, whole[name]) }
        json = try shown.parsed()
    }

    var id: String { stored.row.fhirID }
    var type: String { stored.row.type }
    var reference: String { stored.row.reference }
    var isCopy: Bool { stored.sidecar.origin != nil }
    var isSensitive: Bool { !stored.sidecar.sensitivity.isEmpty }
    var chartPath: String? { patientID.map { "/patients/\($0)" } }
    var reading: Reading { Reading(resource: json) }
    /// Of a Patient.
    var name: String { json["name"]?.humanName ?? "No name" }
    var nameAndBirth: String {
        line(name, json["birthDate"]?.string.map { localized("born \(Local.date($0))") })
    }
    var isDeceased: Bool {
        json["deceasedDateTime"] != nil || json["deceasedBoolean"]?.bool == true
    }

    /// The FHIR id of the Patient whom it is about.
    var patientID: String? {
        guard let text = PatientCompartment.subject(of: json),
            case .relative("Patient", let id, _) = ReferenceTarget(text)
        else { return nil }
        return id
    }

    /// The transaction entry that merges members into this version.
    func changing(_ members: JSONObject) throws -> JSONObject {
        let merged = JSONMergePatch.apply(try members.parsed(), to: try stored.parsed())
        return .updating(reference, with: JSONValue.raw(merged[...]), etag: stored.row.etag)
    }
}

/// One request to a page of this feature.
struct CareHandler: RouteHandler {
    let context: RouteContext
    let caller: Caller
    let reader: RecordReader
    let nowMs: Int64

    /// Records in one list. More than a ward's day, and few enough to open while somebody waits.
    static let listMax = 200
    /// As many as a member's directory listing can name.
    private static let staffMax = 10_000

    static let unreadable = NodeError(
        .unavailable, "some records cannot be read at the moment",
        hint: "try again; if it persists, ask the node's operator to check the storage")

    init(context: RouteContext) throws {
        self.context = context
        caller = try context.caller
        reader = try context.reader.forReception()
        nowMs = Int64(clamping: context.clock())
    }

    var zone: ReaderZone { ReaderZone(call) }
    var service: CareService { services[CareService.self] }

    /// This member's records, whoever may read them. Nothing about a patient may be shown of them.
    func unaudited(_ type: String, _ clauses: [IndexClause]) async throws -> [CareRecord] {
        let query = IndexQuery(type: type, clauses: clauses + [CopyMark.absent], limit: .max)
        return try await records.open(
            records.index.rows(query, in: .whole).map(\.row), isDecided: true
        ).map { try CareRecord($0) }
    }

    /// An `unaudited` record as the caller may read it, audited; `nil` if it is hidden.
    func shown(_ record: CareRecord) throws -> CareRecord? {
        guard let found = try records.index.found(record: record.stored.row.record),
            try reader.mayRead(found), try reader.note(.opening, found)
        else { return nil }
        return try CareRecord(record.stored, for: reader)
    }

    func person(_ reference: ReferenceView?) throws -> Identifier? {
        try reference?.identifier?.person
            ?? reference?.literal.flatMap { try records.index.people(behind: $0).first }
    }

    func patientName(_ record: CareRecord) async throws -> String {
        try await patient(of: record)?.name ?? "Patient not available"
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

    func patient(of record: CareRecord) async throws -> CareRecord? {
        try await resolve(record.patientID.map { "Patient/\($0)" })
    }

    func search(
        _ type: String, _ parameters: [(name: String, value: String)], atMost limit: Int = listMax
    ) async throws -> [CareRecord] {
        let page = try await searchPage(type, parameters, atMost: limit)
        // A list with a gap would pass for the whole.
        guard page.unread.isEmpty else { throw Self.unreadable }
        return try page.versions.map { try CareRecord($0, for: reader) }
    }

    func searchPage(
        _ type: String, _ parameters: [(name: String, value: String)], atMost limit: Int = listMax
    ) async throws -> SearchPage {
        let query = try SearchQuery(
            type: type, parameters: parameters + [("_count", "\(limit)"), ("_total", "none")])
        return try await reader.search(query)
    }

    /// This member's records of exactly this Patient: a search also finds those of linked ones.
    func ownRecords(
        _ type: String, of patient: CareRecord, _ parameters: [(name: String, value: String)],
        atMost limit: Int = listMax
    ) async throws -> [CareRecord] {
        try await search(type, [("patient", patient.id)] + parameters, atMost: limit)
            .filter { !$0.isCopy && $0.patientID == patient.id }
    }

    /// The search criterion for records whose reference `parameter` names the caller.
    func namingCaller(_ parameter: String) throws -> (name: String, value: String) {
        let own = try records.resources("Practitioner", ofPerson: caller.person)
        return own.isEmpty
            ? ("\(parameter):identifier", "\(Records.personSystem)|\(caller.person)")
            : (parameter, own.map(\.reference).joined(separator: ","))
    }

    func memberName(_ member: Identifier?) throws -> String? {
        try node.peers.members().first { $0.id == member }?.name
    }

    /// The people of the directory who hold one of these roles.
    func staff(_ roles: Set<Role>) async throws -> [(person: PeopleDirectory.Person, name: String)]
    {
        try await node.access.careDirectory.choices(atMost: Self.staffMax).compactMap { choice in
            let parts = choice.value.split(separator: ":")
            guard parts.first == "person", let id = Identifier(hex: String(parts[1])),
                let person = try node.people.person(id), !person.knownRoles.isDisjoint(with: roles)
            else { return nil }
            return (person, choice.name)
        }
    }

    /// A choice among this member's doctors and nurses, which starts at the caller if they are one.
    func clinicianField(_ label: String) async throws -> Field {
        var options: [Field.Option] = try await staff(CareRoles.clinicians)
            .filter { $0.person.member == caller.member }.map { ("\($0.person.id)", $0.name) }
        // Nobody has a Practitioner yet, and a clerk must still be able to choose.
        if options.isEmpty, !may(CareRoles.clinicians) {
            options = try node.people.staff(and: []).filter {
                $0.member == caller.member && !$0.knownRoles.isDisjoint(with: CareRoles.clinicians)
            }.map { ("\($0.id)", "Person " + "\($0.id)".prefix(8)) }
        }
        let own = may(CareRoles.clinicians) ? "\(caller.person)" : ""
        if !own.isEmpty, !options.contains(where: { $0.value == own }) {
            options.insert((own, localized("Me")), at: 0)
        }
        return Field("clinician", label, .select(options), isRequired: true, initial: own)
    }

    /// A Reference to the person chosen in `clinicianField`.
    func clinician(_ values: FormValues) async throws -> JSONObject? {
        guard let person = values["clinician"].flatMap({ Identifier(hex: $0) }) else { return nil }
        return JSONObject([
            "reference": try records.resources("Practitioner", ofPerson: person).first?
                .reference,
            "identifier": JSONObject.identifier(Records.personSystem, "\(person)"),
            "display": await name(of: person, isOwn: false),
        ])
    }
}
