extension FeatureRoutes {
    static let models = FeatureRoutes(
        permissions: [
            ("POST /api/v1/models", "E"), ("GET /api/v1/models", "pE"),
            ("GET /api/v1/models/{id}", "pE"), ("POST /api/v1/predictions", "p"),
            ("POST /api/v1/image-readings", "p"), ("GET /models", "pE"), ("GET /models/{id}", "pE"),
            ("GET /new-model", "E"), ("POST /new-model", "E"), ("GET /second-opinions/{id}", "p"),
            ("POST /second-opinions/{id}", "p"),
        ],
        // Neither writes: there is no such model, and an Observation is no image.
        questions: [
            ("/api/v1/predictions", #"{"model":"none","patient":"parent"}"#),
            (
                "/api/v1/image-readings",
                #"{"image":"Observation/parent-sugar","program":"a","version":"1","finding":"b"}"#
            ),
        ].map { path, body in
            var question = Question("POST", path, body: body)
            question.type = "application/json"
            return question
        } + ["GET", "POST"].map { Question($0, "/second-opinions/parent") },
        // Models hold noisy statistics, and no record: see ModelsTests.
        apart: [
            "fitModel", "listModels", "readModel", "modelsPage", "modelPage", "modelForm",
            "modelFormSubmit",
        ])
}
