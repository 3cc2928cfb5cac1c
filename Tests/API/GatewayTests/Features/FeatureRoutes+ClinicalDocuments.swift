extension FeatureRoutes {
    static let clinicalDocuments = FeatureRoutes(
        permissions: [
            ("GET /patients/{id}/documents/{rid}", "pc"),
            ("GET /patients/{id}/documents/{rid}/files/{n}", "pc"),
        ],
        // They need a stored document: ImportTests asks about a hidden and an absent one.
        apart: ["clinicalDocumentPage", "clinicalDocumentFile"])
}
