import CairnKit
import Orders
import Terminology

/// The pages on which staff choose and fill in a questionnaire, and anybody reads the answers.
struct QuestionnaireHandler: RouteHandler {
    let context: RouteContext

    var present: EntryTime { EntryTime(nowMs: Int64(clamping: clock())) }
    var now: String { present.text }
    var isClinician: Bool {
        !QuestionnairesFeature.clinicians.isDisjoint(with: call.caller?.roles ?? [])
    }

    static func path(patient: String) -> String { "/care/patients/\(patient)/questionnaires" }
    static func path(response: String) -> String { "/questionnaire-responses/\(response)" }

    func search(_ type: String, _ criteria: SearchQuery.Pairs, atMost limit: Int = .max)
        async throws -> [StoredVersion]
    {
        try await reader.opened(all: Self.own(type, criteria, atMost: limit, reader))
    }

    /// A Patient for whom this member may record something.
    func patient(_ id: String) async throws -> StoredVersion {
        let patient = try await reader.read(type: "Patient", id: id)
        guard patient.sidecar.origin == nil,
            try !patient.parsed().isReplaced
        else {
            throw NodeError(
                .conflict, "this patient record belongs to another member, or was replaced",
                hint: "use the patient's current record at this member")
        }
        return patient
    }

    func questionnaire(_ id: String, _ reader: RecordReader) async throws -> Questionnaire {
        try await Questionnaire(reader.read(type: "Questionnaire", id: id), reader)
    }

    func listPage() async throws -> Response {
        try requireOnlyPages()
        let id = try await patient(call.resourceID(0)).row.fhirID
        let offered = try await list(
            "offered", of: "Questionnaire", [("status", "active"), ("_sort", "title")]
        ) { try await offer($0, toPatient: id) }
        let requests = try await requests("requested,rejected", of: id).map(\.workItem)
        let answered = try await list(
            "answered", of: "QuestionnaireResponse", [("patient", id), ("_sort", "-authored")]
        ) { stored in
            let reading = Reading(resource: try stored.parsed())
            return WorkItem(
                reading.title, path: Self.path(response: stored.row.fhirID),
                detail: Self.byline(reading.resource), badge: reading.mistake)
        }
        return await page(title: "Questionnaires") { html in
            html.section("Fill in, or ask the patient", id: "offered") {
                $0.worklist(offered, empty: "Active Questionnaire resources appear here.")
            }
            html.section("Asked of the patient", id: "asked") {
                $0.worklist(requests, empty: "No open requests.")
            }
            html.section("Answered", id: "answered") {
                $0.worklist(answered, empty: "No answers yet.")
            }
        }
    }

    /// The requested page of a search. Only its records are opened.
    private func list(
        _ name: String, of type: String, _ criteria: SearchQuery.Pairs,
        line: (StoredVersion) async throws -> WorkItem
    ) async throws -> WorkPage {
        let all = try Self.own(type, criteria, atMost: .max, reader)
        return try await workPage(of: all, name) { found in
            guard let stored = try await reader.opened(all: [found]).first else { return nil }
            return try await line(stored)
        }
    }

    private func offer(_ stored: StoredVersion, toPatient id: String) async throws -> WorkItem {
        let json = try stored.parsed()
        do {
            _ = try await Questionnaire(stored, reader)
            return WorkItem(
                json.title, path: "\(Self.path(patient: id))/\(stored.row.fhirID)",
                detail: json["description"]?.string ?? "",
                badge: json["version"]?.string.map { "Version \($0)" })
        } catch let error as NodeError where error.code == .unprocessable {
            return WorkItem(
                json.title, path: nil, detail: error.message, badge: "Not usable", isUrgent: true)
        }
    }

    func staffForm() async throws -> Response {
        try parameters.requireOnly(["from"])
        let patient = try await patient(call.resourceID(0))
        let questionnaire = try await questionnaire(call.resourceID(1), reader)
        let path = "\(Self.path(patient: patient.row.fhirID))/\(questionnaire.row.fhirID)"
        var filling = Filling(
            handler: self, questionnaire: questionnaire, patient: patient,
            author: try await author(), isStaff: true, action: path)
        filling.visit = try await reader.visitTime(of: patient.row, nowMs: present.ms)
        if let id = try parameters.value("from") {
            let row = try reader.compartment(patient.row.record).row(
                type: "QuestionnaireResponse", id: id)
            filling.earlier = try await reader.opened(row).parsed()
            guard filling.earlier?["questionnaire"]?.string == questionnaire.canonical else {
                throw NodeError(
                    .conflict, "these answers are to another questionnaire, or another version")
            }
        } else {
            filling.introduction = {
                $0.postButton("Ask the patient to fill this in", action: path + "/request")
            }
        }
        return try await filling.answer { result, values in
            .saved(
                next: Self.path(
                    response: try await save(result.entries, values).first?.row?.fhirID ?? ""))
        }
    }

    func responsePage() async throws -> Response {
        try requireNoQuery()
        return try await page(
            of: reader.read(type: "QuestionnaireResponse", id: call.resourceID(0)))
    }

    func page(of stored: StoredVersion) async throws -> Response {
        let json = try stored.parsed()
        let name = stored.row.reference
        let reading = Reading(resource: json)
        let id = json.reference("subject")?.id(ofType: "Patient") ?? ""
        let isKnown = try reader.referenced(type: "Patient", id: id) != nil
        let patient = isKnown ? try await reader.read(type: "Patient", id: id).parsed() : nil
        let plausibility = try Plausibility(reader.access, patient: patient)
        let values = try await search(
            "Observation", [("derived-from", name), ("patient", isKnown ? id : "-")]
        )
        .map { Reading(resource: try $0.parsed()) }
        func lines(_ values: [Reading]) -> String {
            values.map { "\($0.title) \($0.mistake ?? $0.finding ?? "")" }.joined(separator: "; ")
        }
        let critical = lines(
            values.filter { $0.mistake == nil && plausibility.isCritical($0.resource) })
        let changed = lines(values.filter { $0.state != "final" })
        var links = isKnown ? [(localized("Back to the record"), "/patients/\(id)")] : []
        if !isClinician {
            if reading.mistake == nil {
                links.append((localized("Request a correction"), "/corrections/\(name)/request"))
            }
        } else if reading.mistake == nil {
            links += [
                ("Mark as entered in error", "/corrections/\(name)/error"),
                ("Move to another patient", "/corrections/\(name)/move"),
            ]
        } else if let form = try await DefinitionResolver(reader).definition(
            "Questionnaire", json["questionnaire"]?.string ?? "", in: json)?["id"]?.string
        {
            links.append(
                ("Enter again", "\(Self.path(patient: id))/\(form)?from=\(stored.row.fhirID)"))
        }
        return await page(title: reading.title) { html in
            html.styleSheet("questionnaire.css")
            html.paragraph(Self.byline(json), style: "quiet")
            if reading.mistake != nil {
                html.paragraph(localized("These answers were entered in error."), style: "alert")
            } else if !changed.isEmpty {
                html.paragraph(
                    localized("Corrected in the record since: \(changed)."), style: "alert")
            }
            if !critical.isEmpty {
                let advice =
                    localized(
                        """
                        This may need urgent care. Unless your care team knows already, call them \
                        or the emergency number now.
                        """
                    )
                html.paragraph(
                    isClinician ? "Critical: \(critical)." : "\(critical). \(advice)",
                    style: "alert")
            }
            html.facts(Self.answers(json, in: nil), style: "facts answers")
            html.element("p", [("class", "buttons")]) { html in
                for (label, path) in links { html.linkButton(label, path) }
            }
        }
    }

    private static func byline(_ response: JSONView) -> String {
        let isReported = (response["source"] ?? response["author"]).map(Extraction.isLayperson)
        return [
            response["authored"]?.string.map(Local.date),
            isReported == true ? localized("Patient-reported") : nil,
            response.reference("author")?.display.map { localized("Entered by \($0)") },
        ].compactMap(\.self).joined(separator: " · ")
    }

    private static func answers(_ parent: JSONView, in group: String?) -> [(String, String?)] {
        parent.items("item").flatMap { item -> [(String, String?)] in
            let given = item.items("answer")
            let text = item["text"]?.filled
            let unit = item.setting(Sheet.unitURL).map { " " + QuantityView.plain($0.words) } ?? ""
            let words = given.compactMap {
                $0.choiceValue.map {
                    $0.value.bool == nil ? $0.value.words + unit : localized(key: $0.value.words)
                }
            }
            let label = [group, text ?? item["linkId"]?.string].compactMap(\.self).joined(
                separator: " · ")
            return [(label, words.joined(separator: "; "))]
                + given.flatMap { answers($0, in: group) }
                + answers(item, in: text ?? group)
        }
    }

    /// This member's visible matches of a search, unopened and so without an audit event.
    static func own(
        _ type: String, _ criteria: SearchQuery.Pairs, atMost limit: Int, _ reader: RecordReader
    ) throws -> [FoundRecord] {
        let search = try SearchQuery(type: type, parameters: criteria).indexQuery
        var clauses = search.clauses + [CopyMark.absent]
        if Permissions.authors.isDisjoint(with: reader.request.caller.roles) {
            clauses.append(.subject(anyOf: reader.request.own.sorted()))
        }
        return try reader.find(type, clauses, sort: search.sort, limit: limit)
    }
}
