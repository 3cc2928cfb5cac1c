package import CairnKit
import StudiesContract

extension StudiesFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = studyRoutes + patientRoutes + pages.joined()

    static let officers: Set<Role> = [.administrator, .privacyOfficer]
    static let viewers = officers.union([.researcher, .auditor])
    static let recorders = Set(PatientChoices.recorders)
    static let choosers: Set<Role> = [.patient, .guardian]

    /// A thousand ids of 64 characters, with room.
    private static let bodyBytesMax = 128 * 1_024
    private static let toSign = " Answers with the command to sign."

    private static let problems = [404, 409, 410, 422, 503, 507]
    private static let forChoices = Permissions.Rule.roles(choosers.union(recorders))
    private static let forActions = Permissions.Rule.roles(officers.union([.researcher]))

    private static let studyRoutes: [Endpoint] = [
        .json(
            StudyRoutes.list, name: "listStudies", permission: .ownPeople,
            summary: "All studies, the newest first.", problems: problems
        ) { try StudyHandler($0).list() },
        .json(
            StudyRoutes.propose, name: "prepareStudy", permission: .roles([.researcher]),
            summary: "Checks a proposal." + toSign, problems: problems, bodyBytesMax: bodyBytesMax
        ) { try StudyHandler($0).propose($1) },
        .json(
            StudyRoutes.read, name: "readStudy", permission: .ownPeople,
            summary: "A study, its approvals and budget.", problems: problems
        ) { try StudyHandler($0).read() },
        .json(
            StudyRoutes.act, name: "prepareStudyAction", permission: forActions,
            summary: "Prepares to approve, decline or close a study." + toSign, problems: problems,
            bodyBytesMax: bodyBytesMax
        ) { try StudyHandler($0).act($1) },
        .json(
            StudyRoutes.policy, name: "readResearchPolicy", permission: .ownPeople,
            summary: "The research policy.", problems: problems
        ) { try StudyHandler($0).policy() },
        .json(
            StudyRoutes.vote, name: "prepareResearchVote", permission: .roles([.administrator]),
            summary: "Prepares this member's vote for opt-in or opt-out, or for a yearly budget."
                + toSign, problems: problems, bodyBytesMax: bodyBytesMax
        ) { try StudyHandler($0).vote($1) },
    ]

    private static let patientRoutes: [Endpoint] = [
        .json(
            StudyRoutes.choices, name: "readResearchChoices", permission: forChoices,
            traits: [.onRecords],
            summary: "A patient's choices, and the studies that used their data.",
            problems: problems
        ) { try await StudyHandler($0).choices() },
        .json(
            StudyRoutes.choose, name: "prepareResearchChoice", permission: forChoices,
            traits: [.onRecords],
            summary: "Prepares a patient's choice: in, out, default, enrol or withdraw." + toSign,
            problems: problems, bodyBytesMax: bodyBytesMax
        ) { try await StudyHandler($0).choose($1) },
        .json(
            StudyRoutes.forms, name: "recordResearchForms", permission: .roles(recorders),
            traits: [.onRecords],
            summary: "Records one answer from the signed paper forms of up to 1,000 patients.",
            problems: problems, bodyBytesMax: bodyBytesMax
        ) { try await StudyHandler($0).record($1) },
    ]

    private static let pages: [[Endpoint]] = [
        [
            .page(
                "/studies", name: "studiesPage", permission: .roles(viewers), traits: [],
                summary: "Studies, and those to decide on."
            ) { try await StudyHandler($0).studiesPage() },
            .page(
                "/studies/{id}", name: "studyPage", permission: .ownPeople, traits: [],
                summary: "A study, its approvals and budget."
            ) { try await StudyHandler($0).studyPage() }.translatedForPatients,
            .post(
                "/studies/{id}", name: "studyButton", permission: forActions, traits: [],
                summary: "Approve, decline or close a study."
            ) { try await StudyHandler($0).actionButton() },
            .post(
                "/research-policy", name: "researchPolicyButton",
                permission: .roles([.administrator]), traits: [],
                summary: "Vote on the research policy."
            ) { try await StudyHandler($0).voteButton() },
            .page(
                "/research", name: "ownResearchPage", permission: .roles(choosers),
                summary: "The caller's research choices, or their wards'."
            ) { try await StudyHandler($0).ownResearchPage() }.translatedForPatients,
            .page(
                "/patients/{id}/research", name: "researchPage", permission: forChoices,
                summary: "A patient's choices, and the studies that used their data."
            ) { try await StudyHandler($0).researchPage() }.translatedForPatients,
            .post(
                "/patients/{id}/research", name: "researchChoiceButton",
                permission: .roles(choosers), summary: "Sign a research choice."
            ) { try await StudyHandler($0).choiceButton() }.translatedForPatients,
        ],
        Endpoint.form(
            "/new-study", name: "studyForm", permission: .roles([.researcher]), traits: [],
            summary: "Propose a study."
        ) { try await StudyHandler($0).proposalForm() },
        Endpoint.form(
            "/patients/{id}/research-form", name: "researchPaperForm",
            permission: .roles(recorders), summary: "Record a signed paper form."
        ) { try await StudyHandler($0).paperForm() },
    ]
}
