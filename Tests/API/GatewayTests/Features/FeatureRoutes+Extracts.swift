extension FeatureRoutes {
    static let extracts = FeatureRoutes(
        permissions: [
            ("POST /api/v1/extracts", "E"), ("POST /api/v1/extract-permits", "ao"),
            ("GET /api/v1/extract-signers/{id}", "h"), ("GET /studies/{id}/extracts", "h"),
            ("POST /studies/{id}/extracts", "ao"), ("GET /studies/{id}/extract.zip", "E"),
        ],
        apart: [
            // Patients' choices decide, not the caller's access: see ExtractsTests.
            "makeExtract", "downloadExtract",
            // About studies and keys, not records.
            "permitExtracts", "extractsPage", "extractPermitButton", "readExtractSigner",
        ])
}
