extension FeatureRoutes {
    static let patientHome = FeatureRoutes(
        permissions: [
            ("GET /patients/{id}/medicines", "G"), ("GET /patients/{id}/summary", "G"),
            ("GET /patients/{id}/medicines/{prescription}/refill", "G"),
            ("POST /patients/{id}/medicines/{prescription}/refill", "G"),
            ("GET /patients/{id}/test-results", "G"),
            ("GET /patients/{id}/test-results/Observation/{result}", "G"),
            ("GET /patients/{id}/messages", "G"), ("POST /patients/{id}/messages", "G"),
            ("GET /patient-messages", "DN"), ("GET /patient-messages/{id}", "DNG"),
            ("POST /patient-messages/{id}", "DNG"),
        ],
        // PatientHomeTests compares a guardian's pages, and asks for others' conversations.
        apart: [
            "ownMedicines", "ownResults", "ownResult", "ownSummary", "ownMessages",
            "ownMessagesSubmit", "requestRefill", "requestRefillSubmit",
            "patientMessages", "patientConversation", "patientConversationSubmit",
        ])
}
