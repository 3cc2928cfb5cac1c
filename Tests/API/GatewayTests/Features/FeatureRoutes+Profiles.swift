extension FeatureRoutes {
    static let profiles = FeatureRoutes(
        permissions: [
            ("GET /api/v1/profiles", "+"), ("GET /api/v1/profiles/available", "+"),
            ("POST /api/v1/profiles/require", "a"), ("POST /api/v1/profiles/unrequire", "a"),
            ("POST /api/v1/packages", "a"), ("POST /api/v1/packages/uninstall", "a"),
        ],
        // Reference data: they read no patient's record.
        apart: [
            "profileSettings", "profiles", "requireProfiles", "unrequireProfiles", "installPackage",
            "uninstallPackage",
        ])
}
