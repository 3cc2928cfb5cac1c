package import CairnKit

extension BulkImportFeature: EndpointProvider {
    package static let endpoints = [
        Endpoint(
            .post, "/fhir/$import", name: "bulkImport", permission: .roles(Permissions.authors),
            traits: [.forApplications, .onRecords],
            documentation: APIOperation(
                summary: "Starts an import of NDJSON files; Content-Location is its status.",
                body: [("application/fhir+json", APISchema.named("Resource"))],
                answers: [(202, [])], problems: [413, 415], form: .outcome)
        ) { try await BulkImportHandler($0).kickOff() },
        Endpoint(
            .get, "/fhir/_import/{id}", name: "bulkImportStatus",
            permission: .roles(Permissions.authors), traits: [.forApplications],
            documentation: APIOperation(
                summary: "The progress of the caller's import, or its counts once it is complete.",
                answers: [
                    (200, [(APIOperation.json, APISchema.of(BulkImportResult.self))]), (202, []),
                ],
                problems: [404, 413, 422, 500], form: .outcome)
        ) { try BulkImportHandler($0).status() },
        Endpoint(
            .delete, "/fhir/_import/{id}", name: "cancelBulkImport",
            permission: .roles(Permissions.authors), traits: [.forApplications],
            documentation: APIOperation(
                summary: "Stops the caller's import. What it has stored stays.",
                answers: [(202, [])], problems: [404], form: .outcome)
        ) { try BulkImportHandler($0).cancel() },
        Endpoint(
            .get, "/fhir/_import/{id}/errors", name: "bulkImportErrors",
            permission: .roles(Permissions.authors), traits: [.forApplications],
            documentation: .one(
                "What the caller's import refused, as one OperationOutcome a line.",
                BulkImportHandler.ndjson, APISchema.string, problems: [404], form: .outcome)
        ) { try BulkImportHandler($0).errors() },
    ]
}
