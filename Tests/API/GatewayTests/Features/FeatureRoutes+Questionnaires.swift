extension FeatureRoutes {
    static let questionnaires = FeatureRoutes(
        permissions: [
            ("GET /care/patients/{id}/questionnaires", "DN"),
            ("GET /care/patients/{id}/questionnaires/{name}", "DN"),
            ("POST /care/patients/{id}/questionnaires/{name}", "DN"),
            ("POST /care/patients/{id}/questionnaires/{name}/request", "DN"),
            ("GET /questionnaire-requests/{id}", "DNG"),
            ("POST /questionnaire-requests/{id}", "DNG"),
            ("POST /questionnaire-requests/{id}/close", "DNG"),
            ("GET /questionnaire-responses/{id}", "DNG"),
            ("GET /fhir/QuestionnaireResponse/{id}/$extract", "pcr"),
            ("POST /fhir/QuestionnaireResponse/{id}/$extract", "pcr"),
            ("POST /fhir/QuestionnaireResponse/$extract", "pcr"),
        ],
        questions: [Question("GET", "/care/patients/parent/questionnaires")],
        // They need a Questionnaire. QuestionnairesTests and PromiseTests ask for hidden answers.
        apart: [
            "questionnaireForm", "questionnaireFormSubmit", "requestQuestionnaire",
            "questionnaireRequest", "questionnaireRequestSubmit", "closeQuestionnaireRequest",
            "questionnaireAnswers", "extractAnswers", "extractAnswersByPost",
            "extractPostedAnswers",
        ])
}
