extension FeatureRoutes {
    static let publicHealth = FeatureRoutes(
        permissions: [
            ("GET /api/v1/public-health/reporting", "o"),
            ("POST /api/v1/public-health/reporting", "o"),
            ("GET /api/v1/public-health/conditions", "h"),
            ("GET /api/v1/public-health/cases", "p"),
            ("GET /api/v1/public-health/cases/{id}", "p"),
            ("GET /api/v1/public-health/counts", "p"),
            ("GET /api/v1/public-health/questions", "Do"),
            ("POST /api/v1/public-health/questions/{id}", "D"),
            ("GET /possible-cases", "Do"),
            ("POST /possible-cases/decide", "D"),
            ("GET /surveillance", "p"),
            ("GET /case-reports", "p"),
            ("GET /case-reports/{id}", "p"),
            ("GET /case-reporting", "o"),
            ("POST /case-reporting", "o"),
            ("POST /case-reporting/stop", "o"),
        ],
        apart: [
            // Settings, about no patient.
            "reportingStatus", "prepareReporting", "notifiableConditions", "reportingForm",
            "reportingFormSubmit", "stopReportingButton",
            // A queue that counts what it withholds, without naming a patient.
            "listCaseQuestions", "decideCaseQuestion", "caseQuestionsPage", "decideCaseButton",
            // What other members reported under a legal duty; no record of this member's.
            "listCaseReports", "readCaseReport", "syndromeCounts", "surveillancePage",
            "caseReportsPage", "caseReportPage",
        ])
}
