extension FeatureRoutes {
    static let bulkImport = FeatureRoutes(
        permissions: [
            ("POST /fhir/$import", "pc"), ("GET /fhir/_import/{id}", "pc"),
            ("DELETE /fhir/_import/{id}", "pc"), ("GET /fhir/_import/{id}/errors", "pc"),
        ],
        // Each of an import's writes is a request to the routes that are asked here.
        apart: ["bulkImport", "bulkImportStatus", "cancelBulkImport", "bulkImportErrors"])
}
