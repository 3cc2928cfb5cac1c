extension PermissionTests {
    /// The rows of the clinical forms, each with GET and POST, and of their lists.
    static let careRoutes: [(route: String, who: String)] =
        careForms.flatMap { path, who in [("GET \(path)", who), ("POST \(path)", who)] } + [
            ("POST /care/requests/{id}/close", "D"), ("GET /care/requests", "D"),
            ("GET /care/schedule", "DNc"), ("GET /care/book", "DNc"), ("GET /care/queue", "DNc"),
            ("GET /care/invoices", "DNc"), ("GET /care/cash-book.csv", "DNc"),
            ("POST /care/visits/{id}/undo", "DNc"),
            ("POST /care/sessions/{id}", "DNc"), ("POST /care/appointments/{id}/check-in", "DNc"),
            ("POST /care/visits/{id}/start", "D"),
            ("POST /care/visits/{id}/draft", "D"), ("POST /care/visits/{id}/consultation", "D"),
            ("POST /care/patients/{id}/draft", "DN"),
            ("POST /care/patients/{id}/consultation", "DN"),
            ("GET /care/visits/{id}/summary", "DN"),
            ("GET /care/documents/{id}", "DN"), ("GET /care/patients/{id}/prevention", "DN"),
            ("GET /care/ward", "DN"), ("GET /care/round", "DN"),
            ("POST /patients/{id}/appointments/{appointment}", "G"),
        ]

    private static let careForms: [(String, String)] = [
        ("/care/register", "DNc"), ("/care/sessions", "DNc"), ("/care/prices", "DNc"),
        ("/care/invoices/{id}", "DNc"), ("/care/cash-book", "DNc"), ("/setup/profile", "a"),
        ("/care/patients/{id}/move", "DNc"), ("/care/patients/{id}/details", "DNc"),
        ("/care/patients/{id}/invoice", "DNc"), ("/care/no-shows/{id}", "DNc"),
        ("/care/beds", "DN"), ("/care/patients/{id}/bed", "DN"),
        ("/care/patients/{id}/round", "DN"), ("/care/stays/{id}", "DN"),
        ("/care/patients/{id}/reconcile", "DN"), ("/care/patients/{id}/omitted", "D"),
        ("/care/recalls", "DN"), ("/care/recalls/{id}", "DN"), ("/care/vaccine-schedule", "D"),
        ("/care/patients/{id}/certificate", "D"),
        ("/patients/{id}/appointments", "G"), ("/patients/{id}/new-message", "DN"),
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

extension Question {
    /// For doctors or patients, or about visits and invoices, of which the family has none.
    /// PromiseTests reads them as excluded staff.
    static let clinicDay =
        [
            "closeCareSession", "checkIn", "careQueue", "callIn", "saveConsultationDraft",
            "signConsultation", "visitSummary", "printNote", "cashDesk", "ward", "wardRound",
            "cancelOwnAppointment", "undoCheckIn", "monthlyReportFile",
        ]
        + [
            "careSessions", "priceList", "cashInvoice", "beds", "vaccineSchedule", "recallLists",
            "recallList", "ownAppointments", "certificateForm", "recordNoShow", "discharge",
            "cashBook", "clinicProfile", "reconcileForm", "omittedForm",
        ].flatMap { [$0, $0 + "Submit"] }
}
