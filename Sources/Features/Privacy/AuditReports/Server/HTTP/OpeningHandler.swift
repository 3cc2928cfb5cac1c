package import CairnKit

/// A clinician's request to open one chart.
struct ChartOpening: Codable {
    /// The Patient's id.
    let patient: String
    let reason: OpeningReason
}

extension OpeningReason {
    /// As the clinician chooses it, and as the patient and the privacy officer read it.
    package var words: String {
        switch self {
        case .care: localized("About to treat the patient")
        case .prescribing: localized("Checking a medicine against the chart")
        case .cover: localized("Covering for a colleague")
        case .advice: localized("Advising a colleague")
        case .followUp: localized("Following up a result or a prescription")
        case .enquiry: localized("Answering the patient's enquiry")
        case .review: localized("Reviewing the quality of care")
        case .joined: localized("Joined the treating team by their own entry")
        case .recall: localized("Working through a recall list")
        }
    }

    /// The same as a sentence in an access log.
    package var sentence: String { localized("Reason given: \(words).") }
}

/// The route and the page by which a clinician opens the chart of a patient whom they do not treat.
struct OpeningHandler: RouteHandler {
    static let open = Route<ChartOpening, ChartOpening>(.post, "/api/v1/chart-openings")

    private static let clinicians = Permissions.Rule.roles(
        Permissions.authors.subtracting([.registrationClerk]))

    static let endpoints: [Endpoint] =
        [
            .json(
                open, name: "openChart", permission: clinicians, traits: [.onRecords],
                summary: "Opens one patient's chart to the caller for twelve hours.",
                problems: [404, 410]
            ) { context, opening in
                try context.reader.openChart(ofPatient: opening.patient, because: opening.reason)
                return opening
            }
        ]
        + Endpoint.form(
            path("{id}"), name: "openingForm", permission: clinicians,
            summary: "Asks for the reason to open a patient's chart."
        ) { try await OpeningHandler(context: $0).openingPage() }.translated

    static func path(_ patient: String) -> String { "/chart-openings/\(patient)" }

    let context: RouteContext

    private func openingPage() async throws -> Response {
        try requireNoQuery()
        let id = try call.resourceID(0)
        let reader = try reader
        // The page's banner names the patient who was read.
        _ = try await reader.forFinding().read(type: "Patient", id: id)
        let options = OpeningReason.choices.map { (value: $0.rawValue, label: $0.words) }
        let form = Form(
            localized("Open the chart"), action: Self.path(id),
            fields: [Field("reason", localized("Your reason"), .radio(options), isRequired: true)],
            button: localized("Open the chart"), cancel: "/patients"
        ) { html in
            html.paragraph(
                localized(
                    """
                    You are not named in this patient's care. A reason opens the chart to you for \
                    twelve hours, and the patient and the privacy officer see it.
                    """), style: "lead")
        }
        return try await answer(form: form) { values in
            guard let reason = values["reason"].flatMap(OpeningReason.init(rawValue:)) else {
                throw FormError("reason", localized("Choose a reason."))
            }
            try reader.openChart(ofPatient: id, because: reason)
            return .saved(next: "/patients/\(id)")
        }
    }
}

extension AuditReportsFeature: ChartContributor {
    package static func actions(for patient: StoredVersion, _ context: RouteContext)
        -> [PatientAction]
    { [] }

    /// Says what the reader may lack, whether or not the patient has any such record.
    package static func layout(for patient: StoredVersion, _ context: RouteContext) throws
        -> ChartLayout
    {
        guard let closure = try context.reader.closure(of: patient.row) else {
            return ChartLayout()
        }
        let path = OpeningHandler.path(patient.row.fhirID)
        var layout = ChartLayout()
        let sentence =
            switch closure {
            case .whole: localized("You do not treat this patient, so most records are not shown.")
            case .sensitive:
                localized(
                    """
                    You are not named in this patient's care, so sensitive records, if there are \
                    any, may be missing.
                    """)
            }
        layout.alerts.append { html in
            html.element("ul", [("class", "missing")]) { html in
                html.element("li") { html in
                    html.element("span", sentence)
                    html.linkButton(localized("Open the chart with a reason"), path)
                }
            }
        }
        return layout
    }
}
