extension FeatureRoutes {
    static let clinicalDocuments = FeatureRoutes(
        permissions: [("GET /patients/{id}/documents/{rid}", "pc")],
        // It needs a stored document: ImportTests asks about a hidden and an absent one.
        apart: ["clinicalDocumentPage"])
}
