extension PermissionTests {
    /// The rows of the clinical forms, each with GET and POST, and of their lists.
    static let careRoutes: [(route: String, who: String)] =
        careForms.flatMap { path, who in [("GET \(path)", who), ("POST \(path)", who)] } + [
            ("POST /care/requests/{id}/close", "D"), ("GET /care/requests", "D"),
            ("GET /care/schedule", "DNc"),
        ]

    private static let careForms: [(String, String)] = [
        ("/care/register", "DNc"),
        ("/care/patients/{id}/appointment", "DNc"), ("/care/appointments/{id}", "DNc"),
        ("/care/patients/{id}/visit", "DNc"), ("/care/visits/{id}", "DNc"),
        ("/care/patients/{id}/document", "DNc"), ("/care/patients/{id}/note", "DN"),
        ("/care/patients/{id}/vitals", "DN"), ("/care/patients/{id}/score", "DN"),
        ("/care/patients/{id}/allergy", "DN"), ("/care/allergies/{id}", "D"),
        ("/care/patients/{id}/plan", "DN"), ("/care/plans/{id}", "DN"),
        ("/care/patients/{id}/problem", "D"), ("/care/problems/{id}", "D"),
        ("/care/patients/{id}/referral", "D"), ("/care/patients/{id}/opinion", "D"),
        ("/care/requests/{id}", "D"),
    ]
}
