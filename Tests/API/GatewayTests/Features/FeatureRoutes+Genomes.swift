extension FeatureRoutes {
    static let genomes = FeatureRoutes(
        permissions: [
            ("POST /api/v1/patients/{id}/genomes", "p"),
            ("GET /api/v1/patients/{id}/variants", "pG"),
            ("GET /patients/{id}/variants", "p"), ("GET /new-genome/{id}", "p"),
            ("POST /new-genome/{id}", "p"), ("GET /api/v1/beacon/g_variants", "E"),
            ("POST /api/v1/beacon/g_variants", "E"), ("GET /carriers", "E"),
            ("POST /carriers", "E"),
            ("GET /api/v1/beacon", "*"), ("GET /api/v1/beacon/info", "*"),
            ("GET /api/v1/beacon/service-info", "*"), ("GET /api/v1/beacon/configuration", "*"),
            ("GET /api/v1/beacon/entry_types", "*"), ("GET /api/v1/beacon/map", "*"),
            ("GET /api/v1/beacon/filtering_terms", "*"),
        ],
        questions: [
            Question("POST", "/api/v1/patients/parent/genomes"),
            Question("GET", "/api/v1/patients/parent/variants"),
            Question("GET", "/patients/parent/variants"), Question("GET", "/new-genome/parent"),
            Question("POST", "/new-genome/parent"),
        ],
        apart: [
            // Counts for researchers alone: see GenomesTests.
            "beaconVariants", "beaconVariantsByPost", "carriersForm", "carriersFormSubmit",
            // They read no record.
            "beaconRoot", "beaconInfo", "beaconServiceInfo", "beaconConfiguration",
            "beaconEntryTypes", "beaconMap", "beaconFilteringTerms",
        ])
}
