import CairnKit

/// Second opinions on a patient's page.
extension ModelHandler {
    /// Of each type. Older ones are on the timeline.
    private static let opinionsMax = 10

    func secondOpinions(in slot: ContentSlot) async throws -> PageSection? {
        guard let caller = call.caller else { return nil }
        switch slot {
        case .patientActions(let patient):
            guard !Permissions.treating.isDisjoint(with: caller.roles),
                patient.sidecar.origin == nil,
                try !node.models.studies(of: caller).isEmpty
            else { return nil }
            return {
                $0.linkButton(localized("Ask a model"), "/second-opinions/\(patient.row.fhirID)")
            }
        case .patient(let patient): return try await section(of: patient)
        case .record(let stored, _):
            let resource = try stored.parsed()
            let tags = resource["meta"]?.items("tag") ?? []
            guard tags.contains(where: { $0["system"]?.string == SecondOpinion.system }) else {
                return nil
            }
            return { $0.paragraph(translated(SecondOpinion.notice), style: "alert") }
        default: return nil
        }
    }

    private func section(of patient: StoredVersion) async throws -> PageSection? {
        var opinions: [StoredVersion] = []
        for type in ["RiskAssessment", "Observation"] {
            let parameters = [
                ("patient", patient.row.fhirID),
                ("_tag", "\(SecondOpinion.system)|\(SecondOpinion.tag)"),
                ("_sort", "-_lastUpdated"), ("_count", "\(Self.opinionsMax)"), ("_total", "none"),
            ]
            opinions += try await reader.search(
                SearchQuery(type: type, parameters: parameters)
            ).versions
        }
        let items = try opinions.sorted { $0.row.lastUpdatedMs > $1.row.lastUpdatedMs }.compactMap(
            Self.item)
        guard !items.isEmpty else { return nil }
        return { html in
            html.section(localized("Second opinions by software"), id: "second-opinions") { html in
                html.paragraph(localized("These are not a clinician's findings."), style: "quiet")
                html.worklist(items, empty: "")
            }
        }
    }

    private static func item(_ stored: StoredVersion) throws -> WorkItem? {
        let resource = try stored.parsed()
        let reading = Reading(resource: resource)
        guard reading.mistake == nil else { return nil }
        let author = (resource["device"] ?? resource["performer"])?["display"]?.string
        let detail = [
            resource["note"]?.first?["text"]?.string, author.map { localized("By \($0)") },
            Local.day(stored.row.lastUpdatedMs),
        ]
        return WorkItem(
            reading.title, path: "#\(stored.row.reference)",
            detail: detail.compactMap(\.self).joined(separator: " · "), badge: localized("Software")
        )
    }

    /// GET and POST /second-opinions/{id}
    func predictionForm() async throws -> Response {
        let patient = try await ownPatient(try call.resourceID(0))
        let name = try patient.parsed()["name"]?.humanName ?? "No name"
        let listing = try await node.models.list(for: caller)
        let options = listing.models.filter(\.predicts).map {
            ($0.id, "\($0.title) (\($0.studyTitle), \($0.created.prefix(10)))")
        }
        let back = "/patients/\(patient.row.fhirID)"
        let form = Form(
            localized("Ask a model"), action: "/second-opinions/\(patient.row.fhirID)",
            fields: [Field("model", "Model", .radio(options), isRequired: true)],
            button: "Record prediction", cancel: back
        ) { html in
            html.paragraph(name, style: "lead")
            html.missing(listing)
            html.element("p", [("class", "quiet")]) { html in
                html.text(
                    options.isEmpty
                        ? "No study has fitted a model that gives predictions yet. "
                        : "The prediction is added to the record as a second opinion by software. "
                            + "Research models are not validated for clinical decisions. ")
                html.element("a", [("href", "/models")], "See all models")
            }
        }
        return try await answer(form: form) { values in
            let opinion = try await prediction(of: values["model"] ?? "", for: patient)
            try await save(opinion.entries(by: author(), nowMs: Int64(clock())), values)
            return .saved(next: back)
        }
    }
}
