extension FeatureRoutes {
    static let surveys = FeatureRoutes(
        permissions: [
            ("GET /api/v1/surveys", "*"), ("POST /api/v1/surveys", "a"),
            ("POST /api/v1/surveys/tokens", "G"), ("POST /api/v1/surveys/answers", "*"),
            ("POST /api/v1/surveys/closures", "a"), ("POST /api/v1/surveys/proofs", "G"),
            ("GET /surveys", "G"), ("GET /surveys/public", "*"),
        ],
        // They read the caller's own records, or none.
        apart: [
            "listSurveys", "createSurvey", "issueSurveyToken", "answerSurvey", "surveyTokensPage",
            "surveysPage", "closeSurvey", "proveSurvey",
        ])
}
