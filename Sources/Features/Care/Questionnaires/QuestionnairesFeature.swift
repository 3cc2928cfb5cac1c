package import CairnKit

/// Stored Questionnaires as forms for staff and patients, and their answers as Observations. All
/// its state is in ordinary FHIR records.
package enum QuestionnairesFeature: NodeFeature, NoticeKindProvider {
    package static let extensionPoints: [Any.Type] = [
        (any ChartContributor.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any NoticeKindProvider.Type).self,
        (any PageContributor.Type).self,
    ]

    static let clinicians: Set<Role> = [.practitioner, .nurse]
    package static let noticeKinds = RequestNotices.kinds

    package static func open(_ context: NodeContext) {
        context.services.add(
            RequestNotices(), as: (any RecordNoticeSource).self, (any UrgentNoticeSource).self)
    }
}

extension QuestionnairesFeature: EndpointProvider {
    private static let everybody = Permissions.Rule.roles(clinicians.union([.patient, .guardian]))
    private static let list = QuestionnaireHandler.path(patient: "{id}")
    private static let extraction = "The Observations in a response's answers, as a transaction."

    package static let endpoints: [Endpoint] = [
        Endpoint.form(
            list + "/{name}", name: "questionnaireForm", permission: .roles(clinicians),
            summary: "A questionnaire for staff to fill in."
        ) { try await QuestionnaireHandler($0).staffForm() },
        Endpoint.form(
            PatientRequest.path("{id}"), name: "questionnaireRequest", permission: everybody,
            summary: "A questionnaire that a patient was asked to fill in."
        ) { try await QuestionnaireHandler($0).requestPage() }.translatedForPatients,
        Endpoint.fhirOperation(
            "/fhir/QuestionnaireResponse/{id}/$extract", name: "extractAnswers", summary: extraction
        ) { try await ExtractOperation(RouteContext($0, $1)).stored($2) }, others,
    ].flatMap { $0 }

    private static let others = [
        Endpoint.page(
            list, name: "questionnaires", permission: .roles(clinicians),
            summary: "The active questionnaires, and a patient's requests and answers."
        ) { try await QuestionnaireHandler($0).listPage() },
        Endpoint.post(
            list + "/{name}/request", name: "requestQuestionnaire", permission: .roles(clinicians),
            summary: "Asks a patient to fill in a questionnaire."
        ) { try await QuestionnaireHandler($0).ask() },
        Endpoint.post(
            PatientRequest.path("{id}/close"), name: "closeQuestionnaireRequest",
            permission: everybody, summary: "Declines or withdraws a request for a questionnaire."
        ) { try await QuestionnaireHandler($0).close() }.translatedForPatients,
        Endpoint.page(
            QuestionnaireHandler.path(response: "{id}"), name: "questionnaireAnswers",
            permission: everybody, summary: "The answers to a questionnaire."
        ) { try await QuestionnaireHandler($0).responsePage() }.translatedForPatients,
        Endpoint.fhirOperation(
            .post, "/fhir/QuestionnaireResponse/$extract", name: "extractPostedAnswers",
            summary: extraction
        ) { try await ExtractOperation(RouteContext($0, $1)).posted($2) },
    ]
}

extension QuestionnairesFeature: PageContributor, ChartContributor {
    package static let assets = [
        "questionnaire.css": Asset.File(
            PackageResources.questionnaire_css, "text/css; charset=utf-8"),
        "questionnaire.js": Asset.File(
            PackageResources.questionnaire_js, "text/javascript; charset=utf-8"),
    ]

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard let caller = call.caller else { return nil }
        let handler = try QuestionnaireHandler(RouteContext(handlers, call))
        let isPatient = caller.holds(.patient) || caller.holds(.guardian)
        var patient: String?
        switch slot {
        case .record(let stored, _) where stored.row.type == "QuestionnaireResponse":
            guard isPatient || handler.isClinician, stored.sidecar.origin == nil else { return nil }
            let path = QuestionnaireHandler.path(response: stored.row.fhirID)
            return { $0.element("p") { $0.linkButton(localized("Open the answers"), path) } }
        case .patient(let stored) where isPatient: patient = stored.row.fhirID
        case .home where isPatient && Permissions.authors.isDisjoint(with: caller.roles): break
        default: return nil
        }
        let open = try await handler.requests("requested", of: patient).map(\.workItem)
        guard !open.isEmpty else { return nil }
        return {
            $0.section(localized("Questionnaires to fill in"), id: "questionnaires") {
                $0.worklist(open, empty: "")
            }
        }
    }

    package static func actions(for patient: StoredVersion, _ context: RouteContext) throws
        -> [PatientAction]
    {
        guard try QuestionnaireHandler(context).isClinician, patient.sidecar.origin == nil,
            try !QuestionnaireHandler.own("Questionnaire", [], atMost: 1, context.reader).isEmpty
        else { return [] }
        return [
            PatientAction(
                localized("Questionnaires"), QuestionnaireHandler.path(patient: patient.row.fhirID),
                group: .record)
        ]
    }
}
