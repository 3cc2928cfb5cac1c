extension FeatureRoutes {
    static let abroad = FeatureRoutes(
        permissions: [
            ("GET /api/v1/travel-passes", "Go"), ("POST /api/v1/travel-passes/{id}", "Gk"),
            ("POST /api/v1/travel-passes/{id}/identity", "Gk"),
            ("DELETE /api/v1/travel-passes/{id}", "Go"),
            ("GET /api/v1/travel-passes/{id}/receipt", "Go"), ("GET /travel", "G"),
            ("POST /travel", "G"), ("POST /api/v1/visitors", "DN"),
            ("GET /api/v1/visitors/{id}", "DN"), ("POST /api/v1/visitors/{id}/notes", "DN"),
            ("GET /api/v1/visitors/{id}/proofs/{record}", "DN"), ("GET /visitors", "DN"),
            ("POST /visitors", "DN"), ("GET /visitors/{id}", "DN"), ("POST /visitors/{id}", "DN"),
        ],
        // They need a second network, which AbroadTests has.
        apart: [
            "listTravelPasses", "issueTravelPass", "withdrawTravelPass", "travelPassReceipt",
            "admitVisitor", "readVisitor", "proveVisitorRecord", "sendVisitNote", "travelPage",
            "travelPageSubmit", "visitorsPage", "visitorsPageSubmit", "visitorPage",
            "visitorPageSubmit", "confirmTravelIdentity",
        ])
}
