extension FeatureRoutes {
    static let setup = FeatureRoutes(
        permissions: [
            ("GET /api/v1/checks", "au"), ("GET /setup", "a"), ("GET /setup/checks", "au"),
            ("GET /setup/name", "a"), ("POST /setup/name", "a"),
            ("GET /setup/introduction", "a"), ("POST /setup/introduction", "a"),
            ("GET /setup/sensitive", "ao"), ("POST /setup/sensitive", "ao"),
            ("GET /setup/sign-in", "a"), ("POST /setup/sign-in", "a"),
            ("GET /setup/recovery", "a"), ("POST /setup/recovery", "a"),
            ("GET /setup/backup", "a"), ("POST /setup/backup", "a"),
        ],
        // They read no patient's record. The checklist says only whether there is any.
        apart: [
            "checks", "checklist", "checksPage", "nameMember", "nameMemberSubmit", "nameFounder",
            "nameFounderSubmit", "chooseReaders", "chooseReadersSubmit", "chooseSignIn",
            "chooseSignInSubmit", "saveRecoverySheet", "saveRecoverySheetSubmit", "chooseBackup",
            "chooseBackupSubmit",
        ])
}

extension FeatureRoutes {
    static let stolenKeys = FeatureRoutes(
        permissions: [
            ("POST /api/v1/stolen-keys/{key}", "h"), ("GET /stolen-keys", "h"),
            ("POST /stolen-keys", "h"),
        ],
        // They name transactions, and no patient.
        apart: ["reportStolenKey", "stolenKeyPage", "stolenKeyPageSubmit"])
}
