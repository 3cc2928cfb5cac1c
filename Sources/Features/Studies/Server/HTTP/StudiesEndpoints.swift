import FHIR
import FHIRAPI
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport
import StudiesContract

extension StudiesFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = studyRoutes + patientRoutes + StudyPages.endpoints

    static let officers: Set<Role> = [.administrator, .privacyOfficer]
    static let recorders = Set(PatientChoices.recorders)
    static let choosers: Set<Role> = [.patient, .guardian]

    /// A thousand ids of 64 characters, with room.
    private static let bodyBytesMax = 128 * 1_024
    private static let toSign = " Answers with the command to sign."

    private static let studyRoutes = [
        route(.get, "studies", "listStudies", .ownPeople, "All studies, the newest first.") {
            try $0.service.requireActive()
            return JSONObject(["studies": JSONList(try $0.service.all().map($0.json))])
        },
        route(
            .post, "studies", "prepareStudy", .roles([.researcher]), "Checks a proposal." + toSign,
            fields: [
                "title", "purpose", "budget", "types", "sensitive", "start", "end", "members",
                "protocol",
            ]
        ) { try $0.service.statement(proposing: try $0.service.terms(of: try $0.proposal)).json },
        route(.get, "studies/{id}", "readStudy", .ownPeople, "A study, its approvals and budget.") {
            try $0.json(try $0.service.study(named: $0.call.studyName))
        },
        route(
            .post, "study-actions", "prepareStudyAction", .roles(officers.union([.researcher])),
            "Prepares to approve, decline or close a study." + toSign, fields: ["study", "action"]
        ) {
            let study = try $0.service.study(named: try $0.text("study") ?? "")
            return try $0.service.statement(try $0.word("action"), study, by: $0.caller).json
        },
        route(.get, "research-policy", "readResearchPolicy", .ownPeople, "The research policy.") {
            try $0.service.policy().json
        },
        route(
            .post, "research-policy", "prepareResearchVote", .roles([.administrator]),
            "Prepares this member's vote for opt-in or opt-out, or for a yearly budget." + toSign,
            fields: ["policy", "yearlyBudget"]
        ) {
            guard let budget = try $0.text("yearlyBudget") else {
                return try $0.service.statement(voting: try $0.word("policy")).json
            }
            guard try $0.text("policy") == nil else {
                throw NodeError(.badRequest, "a vote is on policy or on yearlyBudget, not on both")
            }
            return try $0.service.statement(votingForYearlyBudget: budget).json
        },
    ]

    private static let patientRoutes = [
        route(
            .get, "patients/{id}/research", "readResearchChoices",
            .roles(choosers.union(recorders)),
            "A patient's choices, and the studies that used their data.", traits: [.onRecords]
        ) { try $0.service.standing(of: try await $0.patient($0.call.resourceID(0))).json },
        route(
            .post, "patients/{id}/research", "prepareResearchChoice",
            .roles(choosers.union(recorders)),
            "Prepares a patient's choice: in, out, default, enrol or withdraw." + toSign,
            fields: ["answer", "study"], traits: [.onRecords]
        ) {
            let patient = try await $0.patient($0.call.resourceID(0))
            return try $0.service.statement(try $0.word("answer"), patient, try $0.study).json
        },
        route(
            .post, "research-forms", "recordResearchForms", .roles(recorders),
            "Records one answer from the signed paper forms of up to 1,000 patients.",
            fields: ["patients", "answer", "study"], traits: [.onRecords]
        ) { try await $0.recordForms() },
    ]

    private static func route(
        _ method: HTTPRequest.Method, _ path: String, _ name: String,
        _ permission: Permissions.Rule, _ summary: String, fields: [String] = [],
        traits: Endpoint.Traits = [],
        _ handler: @escaping @Sendable (StudyRequest) async throws -> JSONObject
    ) -> Endpoint {
        let json = [(type: APIOperation.json, schema: APISchema.any)]
        let named = fields.isEmpty ? "" : " Fields: \(fields.joined(separator: ", "))."
        return Endpoint(
            method, "/api/v1/" + path, name: name, permission: permission, traits: traits,
            documentation: APIOperation(
                summary: summary + named, body: method == .post ? json : [], answers: [(200, json)],
                problems: [404, 409, 410, 413, 422, 503, 507])
        ) { handlers, call in
            try handlers.requireNoQuery(call)
            let answer = try await call.body.collect(limitBytes: bodyBytesMax) { body in
                try await handler(try StudyRequest(handlers, call, body: body, fields: fields))
                    .bytes
            }
            return Response.json(answer, isFHIR: false)
        }
    }
}
