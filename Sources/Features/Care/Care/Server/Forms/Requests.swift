import CairnKit
import Orders
import Sharing

/// What a doctor asks of others. Both kinds are orders, so the sharing feature delivers them to
/// another member with their attachments, and brings the answers back. A referral to a hospital
/// outside the network goes on paper.
enum RequestKind: String, CaseIterable {
    /// The raw value is the SNOMED CT code in `ServiceRequest.category`.
    case referral = "3457005"
    case opinion = "11429006"

    init?(_ request: CareRecord) {
        let kind = Self.allCases.first { request.json["category"]?.hasCode([$0.rawValue]) == true }
        guard let kind, request.type == "ServiceRequest" else { return nil }
        self = kind
    }

    /// The note of a request without a summary.
    static let nothingAttached =
        "Allergies and medicines are withheld, unless they are attached: ask the patient."

    /// The note's sentence for a kind of record, such as "problems".
    static func notAttached(_ kind: String) -> String {
        "Some \(kind) are not attached: ask the patient."
    }

    var label: String {
        self == .referral ? translatable("Referral") : translatable("Opinion request")
    }

    /// The search criteria for open requests.
    static func open(_ kinds: [RequestKind] = allCases) -> [(name: String, value: String)] {
        let codes = kinds.map { "\(Systems.snomed)|\($0.rawValue)" }.joined(separator: ",")
        return [("category", codes), ("status", "active"), ("_sort", "-authored")]
    }
}

/// A member, and perhaps one of its doctors.
private struct Recipient {
    let member: Identifier
    let memberName: String
    var doctor: (id: Identifier, name: String)?
    var specialties: [String] = []

    var option: Field.Option {
        let specialty = specialties.isEmpty ? nil : specialties.joined(separator: ", ")
        return ("\(doctor?.id ?? member)", line(doctor?.name, specialty, memberName))
    }
}

extension EntryForm {
    /// Enough for a tumour board, and few enough to read side by side.
    private static let specialistsMax = 12

    fileprivate static let deliveryHint = translatable(
        """
        Clinical staff at the receiving member can read the request, the patient's \
        details and the attachments. Answers come back only to you.
        """
    )

    static let referral = request(.referral)
    static let opinion = request(.opinion)

    private static func request(_ kind: RequestKind) -> EntryForm {
        let isReferral = kind == .referral
        return EntryForm(
            name: isReferral ? "referral" : "opinion",
            label: isReferral ? translatable("Refer") : translatable("Ask for opinions"),
            title: isReferral
                ? translatable("Refer the patient")
                : translatable("Ask specialists for an opinion"),
            button: isReferral ? translatable("Refer") : translatable("Send"),
            hint: isReferral ? nil : deliveryHint,
            roles: CareRoles.doctors,
            fields: { chart in
                let options = try await chart.recipients(kind).map { $0.option }
                let attachable = try await chart.attachable()
                let attachments = Field(
                    "attachments", localized("Attachments"), .checkboxes(attachable),
                    hint: isReferral
                        ? ""
                        : localized(
                            "The latest records kept here. Name any medication in the text above."))
                let summary = Field(
                    "withoutSummary", localized("Leave out allergies, medicines and problems"),
                    .checkbox,
                    hint: localized(
                        """
                        Otherwise the current ones are sent, except sensitive records and other \
                        members' records.
                        """))
                let extras =
                    (isReferral ? [summary] : []) + (attachable.isEmpty ? [] : [attachments])
                let who =
                    isReferral ? try chart.destinationFields(options) : [specialistsField(options)]
                return who + [
                    Field(
                        "topic", localized("Subject", context: "topic"), isRequired: true,
                        hint: localized("Such as the specialty.")),
                    Field(
                        "question", isReferral ? localized("Reason") : localized("Question"),
                        .lines, isRequired: true),
                    Field("urgent", localized("Urgent"), .checkbox),
                ] + extras
            },
            entries: { chart, values in
                guard values.list("to").count <= specialistsMax else {
                    throw FormError("to", localized("Choose at most \(specialistsMax)."))
                }
                if isReferral, (values["to"] == nil) == (values["hospital"] == nil) {
                    throw FormError("hospital", localized("Name exactly one hospital."))
                }
                return try await chart.requests(kind, values)
            })
    }

    private static func specialistsField(_ doctors: [Field.Option]) -> Field {
        Field(
            "to", localized("Specialists"), .checkboxes(doctors), isRequired: true,
            hint: doctors.isEmpty
                ? localized("The directory lists no other doctor.")
                : localized(
                    """
                    A colleague of your own organisation reads the chart, and their answer \
                    becomes part of it.
                    """))
    }
}

extension Chart {
    /// The types that can be attached, and how many of the latest are offered.
    private static let attachableTypes = [
        ("Condition", 10), ("AllergyIntolerance", 10), ("DocumentReference", 8),
        ("DiagnosticReport", 6), ("ImagingStudy", 4), ("Observation", 8),
    ]

    /// The profile's hospitals. Each value follows from the name, so that editing the list cannot
    /// change what an open form has chosen.
    private func outsideHospitals() throws -> [Field.Option] {
        try handler.profile.hospitals.map { ("\(Digest.sha256(Array($0.utf8)))", $0) }
    }

    /// A choice among members and the profile's hospitals, and a line for any other.
    fileprivate func destinationFields(_ members: [Field.Option]) throws -> [Field] {
        let options =
            try members + outsideHospitals().map { ($0.value, localized("\($0.label) (on paper)")) }
        let choice = Field(
            "to", localized("Refer to"), .select(options),
            hint: members.isEmpty ? "" : localized(key: EntryForm.deliveryHint))
        let other = Field(
            "hospital", options.isEmpty ? localized("Refer to") : localized("Or another hospital"),
            isRequired: options.isEmpty,
            hint: localized("Its name and address. You print the letter for the patient."))
        return options.isEmpty ? [other] : [choice, other]
    }

    fileprivate func recipients(_ kind: RequestKind) async throws -> [Recipient] {
        let performers = try Performers(handler.node.people)
        let members = try handler.node.peers.members()
            .filter { $0.until == nil && performers.treats($0.id) }
        guard kind == .opinion else {
            return members.filter { $0.id != handler.caller.member }
                .map { Recipient(member: $0.id, memberName: $0.name) }
        }
        return try await handler.staff.people(holding: CareRoles.doctors).compactMap {
            person, name in
            members.first { $0.id == person.member && person.id != handler.caller.person }.map {
                Recipient(
                    member: $0.id, memberName: $0.name, doctor: (person.id, name),
                    specialties: person.attributes)
            }
        }
    }

    /// The records that can be attached. An order cannot carry copies or other orders, such as
    /// prescriptions.
    fileprivate func attachable() async throws -> [Field.Option] {
        var options: [Field.Option] = []
        for (type, limit) in Self.attachableTypes {
            let found = try await newest(type, atMost: limit)
            // An order carries the records of one Patient.
            options += found.filter { $0.json.counts && $0.patientID == patient.id }.map {
                (
                    $0.reference,
                    line(
                        $0.summary, $0.type == "Observation" ? $0.reading.finding : nil,
                        $0.stored.sidecar.sensitivity.isEmpty ? nil : localized("sensitive"))
                )
            }
        }
        return options
    }

    /// This member's records that changed last; of the many Observations, the latest ones.
    private func newest(_ type: String, atMost limit: Int) async throws -> [CareRecord] {
        guard type == "Observation" else {
            return try await handler.ownRecords(
                type, of: patient, [("_sort", "-_lastUpdated")], atMost: limit)
        }
        // A wearable's readings would fill the list within minutes.
        let manual = IndexClause.token(
            parameter: "code", anyOf: [.system("urn:cairn:senml")], negated: true)
        let reader = handler.reader
        let latest = try reader.compartment(patient.stored.row.record).latest(
            types: [type], where: [CodeFilter(manual), .counted(type)], atMost: limit)
        let (versions, unread) = try await reader.readable(latest.rows)
        guard unread == 0 else { throw CareReader.unreadable }
        return try versions.map { try CareRecord($0, for: reader) }.filter { !$0.isCopy }
    }

    /// The current allergies, problems and medicines at all members.
    private func summary() async throws -> [StoredVersion] {
        let history = PatientHistory(of: patient.stored.row.record, handler.reader)
        let found = try await [history.allergies(), history.problems()]
        let list = try await MedicationList(of: patient.stored.row.record, in: handler.reader)
        guard (list.unread + found.flatMap(\.unread)).isEmpty else { throw CareReader.unreadable }
        return found.flatMap(\.versions) + (list.current + list.prohibited).map(\.stored)
    }

    /// What a request to one member attaches, and the note that says what it does not.
    ///
    /// - Parameter summary: `nil` if the doctor has left it out.
    private func attachments(_ chosen: [String], _ summary: [StoredVersion]?, to member: Identifier)
        async throws -> (references: [String], note: String)
    {
        guard let summary else { return (chosen, RequestKind.nothingAttached) }
        let disclosures = handler.services[ShareExchange.self].disclosures
        let staff = AccessCaller(
            person: member, member: member, roles: [.practitioner], attributes: [])
        // An order carries only this member's records of this Patient, and no sensitive one.
        let sent = try summary.filter { stored in
            guard let found = try handler.records.index.found(record: stored.row.record) else {
                return false
            }
            return try found.data.share == nil && found.data.sensitivity.isEmpty
                && CareRecord(stored).patientID == patient.id
                && !disclosures.objects(to: staff, getting: found, for: .treat)
        }.map(\.row)
        let withheld = Set(summary.map(\.row).filter { !sent.contains($0) }.map(\.type))
        let kinds = [
            ("allergies", ["AllergyIntolerance"]), ("medicines", MedicationList.types),
            ("problems", ["Condition"]),
        ]
        var sentences = kinds.map { name, types in
            if !withheld.isDisjoint(with: types) {
                return RequestKind.notAttached(name)
            }
            return sent.contains { types.contains($0.type) }
                ? "The recorded \(name) are attached." : "No \(name) are recorded."
        }
        let waits = try await handler.reader.waits(among: sent)
        if waits.values.contains(where: { $0.caveat != nil }) {
            sentences.append("An attached prescription awaits a prescriber's review.")
        }
        if try await !handler.reader.missing.members(asking: patient.stored.row.record).isEmpty {
            sentences.append("Other members may hold more.")
        }
        sentences.append("This covers only the records that the writer may read.")
        let references = sent.map(\.reference).filter { !chosen.contains($0) }
        return (chosen + references, sentences.joined(separator: " "))
    }

    /// One ServiceRequest for each recipient, so that no other member learns of another's answer.
    fileprivate func requests(_ kind: RequestKind, _ values: FormValues) async throws
        -> [JSONObject]
    {
        var random = SystemRandomNumberGenerator()
        let requisition = JSONObject.identifier(
            "urn:cairn:requisition", "\(Identifier(using: &random))")
        let hasSummary = kind == .referral && values["withoutSummary"] == nil
        let summary = hasSummary ? try await summary() : nil
        func request(to performers: [JSONObject], _ references: [String], note: String?)
            -> JSONObject
        {
            creating(
                "ServiceRequest",
                [
                    "requisition": requisition, "status": "active", "intent": "order",
                    "category": [JSONObject.coded(Systems.snomed, kind.rawValue, text: kind.label)],
                    "priority": values["urgent"] == nil ? "routine" : "urgent",
                    "code": JSONObject.text(values["topic"]), "authoredOn": time.text,
                    "requester": author, "performer": performers,
                    "reasonCode": JSONObject.texts(values["question"]),
                    "supportingInfo": references.map { JSONObject.reference($0) },
                    "note": JSONObject.texts(note),
                ])
        }
        if kind == .referral,
            let name = try values["hospital"] ?? outsideHospitals().label(of: values["to"])
        {
            // It is no member, so the patient's objections to everybody apply.
            let attached = try await attachments(values.list("attachments"), summary, to: .random())
            let hospital = JSONObject(["type": "Organization", "display": name])
            return [request(to: [hospital], attached.references, note: attached.note)]
        }
        var entries: [JSONObject] = []
        var organizations: [Identifier: JSONObject] = [:]
        for to in try await recipients(kind) where values.list("to").contains(to.option.value) {
            // Naming this member's Organization would open the chart to all its staff.
            let isColleague = to.member == handler.caller.member
            if !isColleague, organizations[to.member] == nil {
                organizations[to.member] = try await organization(to, &entries)
            }
            let attached = try await attachments(values.list("attachments"), summary, to: to.member)
            let doctor = to.doctor.map { id, name in
                JSONObject([
                    "type": "Practitioner",
                    "identifier": JSONObject.identifier(Records.personSystem, "\(id)"),
                    "display": name,
                ])
            }
            entries.append(
                request(
                    to: [doctor, organizations[to.member]].compactMap(\.self), attached.references,
                    note: isColleague ? nil : attached.note))
        }
        return entries
    }

    /// A Reference to the Organization that stands for a member, which is created if there is none.
    /// The recipient cannot read that record, and recognises itself by the identifier.
    private func organization(_ to: Recipient, _ entries: inout [JSONObject]) async throws
        -> JSONObject
    {
        let identifier = JSONObject.identifier(Systems.member, "\(to.member)")
        let token = "\(Systems.member)|\(to.member)"
        let known = try await handler.search("Organization", [("identifier", token)]).first {
            !$0.isCopy
        }
        let target = known?.reference ?? JSONObject.entryURL(entries.count)
        if known == nil {
            let members = JSONObject(["identifier": [identifier], "name": to.memberName])
            entries.append(
                .creating(
                    "Organization", members, fullURL: target, ifNoneExist: "identifier=\(token)"))
        }
        return JSONObject(["reference": target, "identifier": identifier, "display": to.memberName])
    }
}
