extension FeatureRoutes {
    static let medications = FeatureRoutes(
        permissions: ["medicine", "stop", "hold", "resume", "vaccination", "death"].flatMap {
            form in
            ["GET", "POST"].map {
                ("\($0) /care/patients/{id}/\(form)", form == "death" ? "D" : "DN")
            }
        } + [("GET /care/patients/{id}/medicines", "DNPG")],
        questions: ["medicine", "stop", "hold", "resume", "vaccination"].flatMap { form in
            ["GET", "POST"].map { Question($0, "/care/patients/parent/\(form)") }
        } + [Question("GET", "/care/patients/parent/medicines")],
        // For doctors alone. They find the patient as the other forms do.
        apart: ["deathForm", "deathFormSubmit"])
}
