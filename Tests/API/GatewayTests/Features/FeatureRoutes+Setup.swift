extension FeatureRoutes {
    static let setup = FeatureRoutes(
        permissions: [
            ("GET /api/v1/checks", "a"), ("GET /setup", "a"), ("GET /setup/checks", "a"),
            ("GET /setup/name", "a"), ("POST /setup/name", "a"),
        ],
        // They read no record. The checklist says only whether the node has any patient.
        apart: ["checks", "checklist", "checksPage", "nameMember", "nameMemberSubmit"])
}
