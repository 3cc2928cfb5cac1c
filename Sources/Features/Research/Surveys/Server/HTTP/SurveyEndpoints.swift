package import CairnKit

extension SurveysFeature: EndpointProvider {
    private static let patients = Permissions.Rule.roles([.patient, .guardian])
    /// The longest list of side effects, escaped.
    private static let bodyBytesMax = 64 * 1_024

    /// The server reads no credentials on an open route, and writes no audit event.
    package static let endpoints: [Endpoint] = [
        .json(
            SurveyRoutes.list, name: "listSurveys", permission: .open,
            summary: "This member's surveys, with their keys and published results."
        ) { SurveyList(surveys: try SurveyHandler($0).service.all()) },
        .json(
            SurveyRoutes.create, name: "createSurvey", permission: .roles([.administrator]),
            summary: "Opens a survey.", problems: [409, 422, 503, 507], bodyBytesMax: bodyBytesMax
        ) { try await SurveyHandler($0).create($1) }.needingNetwork,
        .json(
            SurveyRoutes.close, name: "closeSurvey", permission: .roles([.administrator]),
            summary: "Closes a survey, and deletes its unpublished answers.",
            problems: [404, 422, 503, 507]
        ) { try SurveyHandler($0).service.close($1.survey) },
        // Not open, because a proof lists the network's people.
        .json(
            SurveyRoutes.prove, name: "proveSurvey", permission: patients,
            summary: "A proof that the ledger has a survey's key under its number.",
            problems: [404, 422, 503]
        ) { try await SurveyHandler($0).proof(of: $1.survey) },
        .json(
            SurveyRoutes.issue, name: "issueSurveyToken", permission: patients,
            traits: [.onRecords], summary: "Signs your one blinded token. Safe to repeat.",
            problems: [404, 409, 410, 422, 429, 503, 507]
        ) { try await SurveyHandler($0).issue($1) }.needingNetwork,
        .json(
            SurveyRoutes.answer, name: "answerSurvey", permission: .open,
            summary: "Spends a token on an answer. Safe to repeat.",
            problems: [404, 410, 422, 503, 507], bodyBytesMax: bodyBytesMax
        ) { try SurveyHandler($0).service.count($1) },
        .page(
            "/surveys", name: "surveyTokensPage", permission: patients,
            summary: "The surveys for which you can get a token."
        ) { try await SurveyHandler($0).tokensPage() }.translated,
        .page(
            "/surveys/public", name: "surveysPage", permission: .open, traits: [],
            summary: "Results, and answering with a token.", problems: []
        ) { try await SurveyHandler($0).publicPage() }.translated,
    ]
}
