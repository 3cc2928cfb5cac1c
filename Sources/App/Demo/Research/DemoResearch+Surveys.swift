import CairnKit

extension DemoResearch {
    /// Two surveys that the main patient can answer anonymously, one of them with results.
    func setUpSurveys() async throws {
        try await layout.step("surveys") {
            let client = try layout.client(.hospital)
            let stay = try await client.send(
                .post, "/api/v1/surveys",
                #"{"title":"Your hospital stay","effects":[],"batch":5}"#.utf8,
                as: "application/json")
            try await client.post(
                "surveys",
                [
                    "title": "Side effects of atorvastatin",
                    "medicine": "http://www.whocc.no/atc|\(DemoProduct.atorvastatin.atc)",
                    "effects": ["Muscle pain", "Headache", "Nausea", "Something else"], "batch": 5,
                ])
            let number = stay["number"]?.numberText ?? ""
            try await concurrently(Array(Self.respondents.indices)) {
                try await answer(number, as: $0)
            }
        }
    }

    /// Just enough for one batch.
    private static let respondents = [
        ("Ilse Brandvold", "1949-02-11", 5), ("Kwame Oduya", "1957-06-23", 4),
        ("Petra Lindqvist", "1964-10-02", 4), ("Yusuf Karaman", "1972-01-19", 2),
        ("Noemi Farkas", "1980-08-07", 5), ("Dario Pellegrin", "1988-12-28", 3),
        ("Hana Mizuno", "1995-04-15", 4),
    ]

    private func answer(_ survey: String, as position: Int) async throws {
        let (name, born, rating) = Self.respondents[position]
        let user = DemoUser(name, "patient", at: .hospital, label: "respondent-\(position + 1)")
        try await DemoPeople(layout: layout).enrol(user)
        try await layout.client(.hospital).put(
            "Patient", user.label,
            JSONObject([
                "identifier": [user.identifier], "name": [JSONObject(["text": name])],
                "birthDate": born,
            ]))
        let token = "\(layout.people)/\(user.label).token"
        try await layout.run(["survey", "token", survey, "--out", token], as: user)
        try await layout.run(["survey", "answer", token, "\(rating)"], as: user)
    }
}
