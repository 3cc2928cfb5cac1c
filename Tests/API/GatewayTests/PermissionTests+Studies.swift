extension PermissionTests {
    static let studyRoutes: [(route: String, who: String)] = [
        ("GET /api/v1/studies", "h"),
        ("POST /api/v1/studies", "E"),
        ("GET /api/v1/studies/{id}", "h"),
        ("POST /api/v1/study-actions", "aoE"),
        ("GET /api/v1/research-policy", "h"),
        ("POST /api/v1/research-policy", "a"),
        ("GET /api/v1/patients/{id}/research", "pcoG"),
        ("POST /api/v1/patients/{id}/research", "pcoG"),
        ("POST /api/v1/research-forms", "pco"),
        ("GET /studies", "aouE"),
        ("GET /studies/{id}", "h"),
        ("POST /studies/{id}", "aoE"),
        ("GET /new-study", "E"),
        ("POST /new-study", "E"),
        ("POST /research-policy", "a"),
        ("GET /research", "G"),
        ("GET /patients/{id}/research", "pcoG"),
        ("POST /patients/{id}/research", "G"),
        ("GET /patients/{id}/research-form", "pco"),
        ("POST /patients/{id}/research-form", "pco"),
    ]
}
