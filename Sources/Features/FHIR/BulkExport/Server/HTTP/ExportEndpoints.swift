package import CairnKit

extension BulkExportFeature: EndpointProvider {
    package static let endpoints = kickOffs + jobs

    private static let kickOffs = [
        ("/fhir/$export", "systemExport", ExportLevel.system),
        ("/fhir/Patient/$export", "patientExport", .patient),
        ("/fhir/Group/{id}/$export", "groupExport", .group),
    ].flatMap { path, name, level in
        [HTTPRequest.Method.get, .post].map { method in
            Endpoint(
                method, path, name: method == .post ? name + "ByPost" : name,
                permission: .roles(Permissions.readers), traits: [.forApplications, .onRecords],
                documentation: level.documentation(hasBody: method == .post)
            ) { try await ExportHandler($0).kickOff(level) }
        }
    }

    private static let jobs = [
        Endpoint(
            .get, "/fhir/_export/{id}", name: "exportStatus",
            permission: .roles(Permissions.readers), traits: [.forApplications, .onRecords],
            documentation: APIOperation(
                summary:
                    "The progress of the caller's export, or its manifest once it is complete.",
                answers: [
                    (200, [(APIOperation.json, APISchema.of(ExportManifest.self))]), (202, []),
                ],
                problems: [404, 410, 500], form: .outcome)
        ) { try ExportHandler($0).exportStatus() },
        Endpoint(
            .delete, "/fhir/_export/{id}", name: "cancelExport",
            permission: .roles(Permissions.readers), traits: [.forApplications],
            documentation: APIOperation(
                summary: "Cancels the caller's export and deletes its files.", answers: [(202, [])],
                problems: [404], form: .outcome)
        ) { try await ExportHandler($0).cancelExport() },
        Endpoint(
            .get, "/fhir/_export/{id}/{name}", name: "exportFile",
            permission: .roles(Permissions.readers), traits: [.forApplications, .onRecords],
            documentation: .one(
                "A file of the caller's export.", ExportFile.mediaType, APISchema.string,
                problems: [404, 410, 500], form: .outcome)
        ) { try await ExportHandler($0).exportFile() },
    ]
}

/// What a kick-off route exports; the raw value says it in the API's documentation.
enum ExportLevel: String {
    case system = "all records"
    case patient = "all patients' records"
    case group = "the records of a Group's members"

    fileprivate func documentation(hasBody: Bool) -> APIOperation {
        let query = [
            ("_type", "Resource types, separated by commas; all by default."),
            ("_typeFilter", "A search such as Condition?clinical-status=active; may be repeated."),
            ("_since", "An instant; only resources changed after it are exported."),
            ("_outputFormat", "application/fhir+ndjson, which is the default."),
        ]
        return APIOperation(
            summary: "Starts a bulk export of \(rawValue); Content-Location is its status.",
            query: query.map { .init(name: $0, summary: $1, schema: APISchema.string) },
            headers: [
                .init(
                    name: "Prefer",
                    summary: "respond-async; handling=lenient ignores unsupported parameters.",
                    schema: APISchema.string)
            ], body: hasBody ? [("application/fhir+json", APISchema.named("Resource"))] : [],
            bodyIsRequired: false, answers: [(202, [])],
            problems: (self == .group ? [404, 410, 422] : []) + (hasBody ? [413, 415] : []),
            form: .outcome)
    }
}
