import CairnKit
import Terminology

/// A Task that asks a patient to fill in a questionnaire.
///
/// The ledger takes records from staff only, so the node files the answers on behalf of the
/// clinician who wrote the Task, as it does a device's readings.
struct PatientRequest {
    let stored: StoredVersion
    let json: JSONView

    static let system = "http://hl7.org/fhir/uv/sdc/CodeSystem/temp"
    static let code = "complete-questionnaire"
    static let criterion = (name: "code", value: "\(system)|\(code)")

    init(_ stored: StoredVersion) throws {
        self.stored = stored
        json = try stored.parsed()
    }

    static func path(_ id: String) -> String { "/questionnaire-requests/\(id)" }

    var path: String { Self.path(stored.row.fhirID) }
    var title: String { json["description"]?.filled ?? localized("Questionnaire") }
    var patientID: String { json.reference("for")?.id(ofType: "Patient") ?? "" }
    /// The canonical in SDC's input, or else the reference in `focus`, as older Tasks have it.
    var form: String {
        json.items("input").first { $0.codes("type", in: Self.system).contains("questionnaire") }?[
            "valueCanonical"]?.string
            ?? "Questionnaire/\(json.reference("focus")?.id(ofType: "Questionnaire") ?? "")"
    }
    var isOpen: Bool { json["status"]?.string == "requested" }
    var state: String {
        [
            "requested": localized("Not answered yet"), "rejected": localized("Declined"),
            "cancelled": localized("Withdrawn"),
        ][
            json["status"]?.string ?? ""]
            ?? localized("Closed")
    }
    var byline: String {
        let name = json.reference("requester")?.display ?? localized("the care team")
        return localized("Asked by \(name)")
            + (json["authoredOn"]?.string.map { ", " + Local.date($0) } ?? "")
    }
    var workItem: WorkItem { WorkItem(title, path: path, detail: byline, badge: state) }

    /// The entry for its next version, which fails if another came first.
    func changing(_ members: KeyValuePairs<String, (any JSONWritable)?>) -> JSONObject {
        .updating(stored.row.reference, with: json.setting(members), etag: stored.row.etag)
    }
}

extension QuestionnaireHandler {
    func requests(_ status: String, of patient: String?) async throws -> [PatientRequest] {
        let criteria =
            [PatientRequest.criterion, ("status", status)]
            + (patient.map { [("patient", $0)] } ?? [])
        return try await search("Task", criteria).map(PatientRequest.init)
    }

    /// Asks the patient, unless they were asked already.
    func ask() async throws -> Response {
        let values = try await FormValues(call)
        let patient = try await patient(call.resourceID(0))
        let form = try await questionnaire(call.resourceID(1), reader)
        let id = patient.row.fhirID
        guard try !node.access.isDeceased(patient.row.record) else {
            throw NodeError(.conflict, "this patient has died", hint: "check the patient")
        }
        let accounts = [("patient", id), ("identifier", Records.personSystem + "|")]
        guard
            try !records.accounts(of: patient.row).isEmpty
                || !QuestionnaireHandler.own("RelatedPerson", accounts, atMost: 1, reader).isEmpty
        else {
            throw NodeError(
                .conflict, "neither this patient nor a guardian has an account",
                hint: "fill in the questionnaire with them, or have them enrolled")
        }
        let open = try await requests("requested", of: id)
        if !open.contains(where: { [form.canonical, form.row.reference].contains($0.form) }) {
            // Two Questionnaires may share a canonical, and the patient must get this one.
            let named = try await DefinitionResolver(reader).definition(
                "Questionnaire", form.canonical, in: form.json)
            let input = JSONObject([
                "type": JSONObject.concept(PatientRequest.system, "questionnaire"),
                "valueCanonical": named?["id"]?.string == form.row.fhirID
                    ? form.canonical : form.row.reference,
            ])
            // The title alone may not show what the questionnaire is about.
            let topic = try JSONObject(["coding": form.json["code"]]).parsed()
            let classes = SensitivityLabel(of: topic, by: records.sensitivity).codes
            let labels =
                form.json.labels.map { JSONObject(copying: $0) } + JSONObject.labels(classes)
            let task = JSONObject([
                "meta": JSONObject(["security": labels]),
                "status": "requested", "intent": "order",
                "code": JSONObject.concept(
                    PatientRequest.system, PatientRequest.code, "Complete Questionnaire"),
                "description": form.json.title, "input": [input],
                "for": JSONObject.reference(patient.row.reference), "authoredOn": now,
                "requester": try await author(),
            ])
            try await save([.creating("Task", task)], values)
        }
        return .saved(next: Self.path(patient: id))
    }

    /// The patient's form; for staff, and afterwards, what has become of the request.
    func requestPage() async throws -> Response {
        let request = try await namedRequest()
        if call.head.method == .post { try requireOpen(request) }
        if let id = request.json["output"]?.first?.reference("valueReference")?.id(
            ofType: "QuestionnaireResponse"),
            let found = try reader.referenced(type: "QuestionnaireResponse", id: id),
            found.data.subject == request.stored.sidecar.patient, !request.isOpen
        {
            return try await page(of: reader.read(type: found.row.type, id: id))
        }
        if request.isOpen, try isOwn(request) { try await requireSpeaker(request) }
        guard request.isOpen, try isOwn(request) else {
            return await page(title: request.title) { html in
                html.element("p", "\(request.byline). \(request.state).")
                if request.isOpen {
                    html.postButton("Withdraw the request", action: request.path + "/close")
                }
            }
        }
        let clinician = try clinician(of: request)
        let patient = try await patient(request.patientID)
        var filling = Filling(
            handler: self, questionnaire: try await questionnaire(of: request, clinician),
            patient: patient,
            author: try informant(patient), isStaff: false, action: request.path)
        filling.introduction = { html in
            html.element(
                "p",
                localized(
                    """
                    \(request.byline). Your answers become part of the medical record. They may \
                    not be read at once, so call your care team if you need help now.
                    """
                )
            )
            html.postButton(localized("Decline to answer"), action: request.path + "/close")
        }
        return try await filling.answer { result, _ in
            let output = JSONObject([
                "type": JSONObject.concept(PatientRequest.system, "questionnaire-response"),
                "valueReference": JSONObject.reference(Extraction.url(0)),
            ])
            let done = request.changing([
                "status": "completed", "priority": result.isCritical ? "stat" : nil,
                "output": [output],
            ])
            try await write(result.entries + [done], as: clinician)
            try await node.access.note(
                .questionnaire, by: caller.person, for: request.stored.sidecar.patient)
            return .saved(next: request.path)
        }
    }

    /// The patient declines, or staff withdraw the request.
    func close() async throws -> Response {
        _ = try await FormValues(call)
        let request = try await namedRequest()
        try requireOpen(request)
        if try isOwn(request) {
            try await requireSpeaker(request)
            try await write([request.changing(["status": "rejected"])], as: clinician(of: request))
            try await node.access.note(
                .questionnaire, by: caller.person, for: request.stored.sidecar.patient)
        } else {
            try await write([request.changing(["status": "cancelled"])], as: reader)
        }
        return .saved(next: request.path)
    }

    private func questionnaire(of request: PatientRequest, _ clinician: RecordReader) async throws
        -> Questionnaire
    {
        let named = try await DefinitionResolver(clinician).definition(
            "Questionnaire", request.form, in: request.json)
        if let named, let id = named["id"]?.string {
            // A Questionnaire from a package may have the same id as a different stored one.
            let form = try await questionnaire(id, clinician)
            if Canonical(of: form.json) == Canonical(of: named) { return form }
        }
        throw NodeError(
            .notFound, "the requested questionnaire is not stored here",
            hint: translatable("ask your care team to withdraw this request and send a new one"))
    }

    private func namedRequest() async throws -> PatientRequest {
        try requireNoQuery()
        let request = try PatientRequest(await reader.read(type: "Task", id: call.resourceID(0)))
        guard request.json.codes("code", in: PatientRequest.system).contains(PatientRequest.code),
            request.stored.sidecar.origin == nil, try isClinician || isOwn(request)
        else { throw NodeError(.notFound, "there is no such request for a questionnaire") }
        return request
    }

    private func isOwn(_ request: PatientRequest) throws -> Bool {
        try request.stored.sidecar.patient.map(reader.request.own.contains) == true
    }

    private func requireSpeaker(_ request: PatientRequest) async throws {
        if let subject = request.stored.sidecar.patient,
            let speaker = try await records.authority.speaker(caller.person, for: subject),
            speaker.capacity != .witnessed
        {
            return
        }
        throw NodeError(
            .forbidden, translatable("you may not answer for this patient"),
            hint: translatable("only the patient can, or a guardian who decides for them"))
    }

    private func requireOpen(_ request: PatientRequest) throws {
        guard !request.isOpen else { return }
        throw NodeError(
            .conflict,
            translatable("this questionnaire was already answered, declined or withdrawn"),
            hint: translatable("reload the page to see what was saved"))
    }

    /// A reader for the clinician who made the request, if they could still see the answers.
    private func clinician(of request: PatientRequest) throws -> RecordReader {
        let author = try reader.access.listener(request.stored.sidecar.author, .treat)
        guard let clinician = author?.beyondTreatingTeam,
            !QuestionnairesFeature.clinicians.isDisjoint(with: clinician.request.caller.roles),
            let found = try records.index.found(record: request.stored.row.record),
            try clinician.judge(found, .write).decision.isPermitted
        else {
            throw NodeError(
                .conflict,
                translatable("the clinician who asked can no longer see this record"),
                hint: translatable("ask your care team to withdraw this request and send a new one")
            )
        }
        return clinician
    }

    /// A Reference to the patient, or to the guardian who answers for them.
    private func informant(_ patient: StoredVersion) throws -> JSONObject {
        let person = try caller.person
        if try records.patients(ofPerson: person).contains(where: {
            $0.record == patient.row.record
        }) {
            return .reference(patient.row.reference)
        }
        return JSONObject([
            "type": "RelatedPerson", "display": "a guardian",
            "identifier": JSONObject.identifier(Records.personSystem, "\(person)"),
        ])
    }

    private func write(_ entries: [JSONObject], as writer: RecordReader) async throws {
        let request = WriteRequest(caller: writer.request.caller, reader: writer)
        try await BundleProcessor(records, request).write(entries)
    }
}
