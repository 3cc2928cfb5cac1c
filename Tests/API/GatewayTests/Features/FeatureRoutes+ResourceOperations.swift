extension FeatureRoutes {
    static let resourceOperations = FeatureRoutes(
        permissions: [
            "$meta", "{type}/$meta", "{type}/{id}/$meta", "{type}/{id}/_history/{vid}/$meta",
            "Composition/$document", "Composition/{id}/$document",
        ].flatMap { (path: String) in [("GET /fhir/\(path)", "pcr"), ("POST /fhir/\(path)", "pcr")]
        }
            + [
                ("POST /fhir/{type}/{id}/$meta-add", "pco"),
                ("POST /fhir/{type}/{id}/$meta-delete", "pco"),
            ],
        questions: ["GET", "POST"].flatMap { (method: String) in
            ["", "/_history/1"].map {
                Question(method, "/fhir/Observation/parent-sugar\($0)/$meta")
            }
        },
        // They need tags or a Composition: ResourceOperationTests asks as a nurse who is refused.
        apart: [
            "systemMeta", "systemMetaByPost", "typeMeta", "typeMetaByPost", "addMeta", "deleteMeta",
            "compositionDocument", "compositionDocumentByPost", "namedCompositionDocument",
            "namedCompositionDocumentByPost",
        ])
}
