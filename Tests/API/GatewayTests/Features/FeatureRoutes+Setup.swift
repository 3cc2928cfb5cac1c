extension FeatureRoutes {
    static let setup = FeatureRoutes(
        permissions: [
            ("GET /api/v1/checks", "au"), ("GET /setup", "a"), ("GET /setup/checks", "au"),
            ("GET /setup/name", "a"), ("POST /setup/name", "a"),
            ("GET /setup/introduction", "a"), ("POST /setup/introduction", "a"),
        ],
        // They read no patient's record. The checklist says only whether there is any.
        apart: [
            "checks", "checklist", "checksPage", "nameMember", "nameMemberSubmit", "nameFounder",
            "nameFounderSubmit",
        ])
}
