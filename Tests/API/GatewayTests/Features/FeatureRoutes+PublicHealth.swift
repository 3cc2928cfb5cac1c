extension FeatureRoutes {
    static let publicHealth = FeatureRoutes(
        permissions: [
            ("GET /api/v1/public-health/reporting", "o"),
            ("POST /api/v1/public-health/reporting", "o"),
            ("GET /api/v1/public-health/conditions", "h"),
            ("GET /api/v1/public-health/cases", "p"),
            ("GET /api/v1/public-health/cases/{id}", "p"),
            ("GET /api/v1/public-health/counts", "p"),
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
            // What other members reported under a legal duty; no record of this member's.
            "listCaseReports", "readCaseReport", "syndromeCounts", "surveillancePage",
            "caseReportsPage", "caseReportPage",
        ])
}
