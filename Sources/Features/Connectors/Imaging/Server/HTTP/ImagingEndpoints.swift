package import CairnKit

extension ImagingFeature: EndpointProvider {
    package static let standardAPI: StandardAPI? = StandardAPI(
        root: "/dicomweb", allowsApplicationOrigins: true)

    package static let endpoints: [Endpoint] = storing + searching + retrieving + parts + [viewer]

    private static let root = "/dicomweb"
    private static let study = root + "/studies/{study}"
    private static let series = study + "/series/{series}"
    private static let instance = series + "/instances/{instance}"

    private static let readers = Permissions.Rule.roles(Permissions.readers)
    private static let reading: Endpoint.Traits = [.onRecords, .forApplications, .inEmergencies]
    private static let jsonTypes = [DICOMwebExchange.json, APIOperation.json]
    private static let dataSet = APISchema.standard(
        "DICOM JSON Model",
        "https://dicom.nema.org/medical/dicom/current/output/chtml/part18/chapter_F.html")

    private static let storing = [
        (root + "/studies", "storeInstances"), (study, "storeStudyInstances"),
    ]
    .map { path, name in
        Endpoint(
            .post, path, name: name, permission: .roles(Permissions.authors),
            traits: [.onRecords, .forApplications],
            documentation: APIOperation(
                summary:
                    "STOW-RS: stores DICOM files. 202: some failed or are queued; 409: all failed.",
                body: ["multipart/related", InstanceFile.mediaType].map { ($0, APISchema.binary) },
                answers: [200, 202, 409].map { ($0, jsonTypes.map { ($0, dataSet) }) },
                problems: [404, 406, 413, 415, 429, 503, 507])
        ) { try await DICOMwebExchange($0).store() }
    }

    private static let searching = [
        (root + "/studies", "searchDICOMStudies", AttributeQuery.Level.study),
        (root + "/series", "searchDICOMSeries", .series),
        (root + "/instances", "searchDICOMInstances", .instance),
        (study + "/series", "searchStudySeries", .series),
        (study + "/instances", "searchStudyInstances", .instance),
        (series + "/instances", "searchSeriesInstances", .instance),
    ].map { path, name, level in
        Endpoint(
            .get, path, name: name, permission: readers, traits: reading, documentation: qido(level)
        ) { try await DICOMwebExchange($0).search(level) }
    }

    private static let retrieving = [(study, "Study"), (series, "Series"), (instance, "Instance")]
        .flatMap { path, name in
            [
                Endpoint(
                    .get, path, name: "retrieve\(name)", permission: readers, traits: reading,
                    documentation: wado("DICOM files", [InstanceFile.mediaType])
                ) { try await DICOMwebExchange($0).retrieve() },
                Endpoint(
                    .get, path + "/metadata", name: "retrieve\(name)Metadata", permission: readers,
                    traits: reading,
                    documentation: dicom("WADO-RS: metadata.", jsonTypes, APISchema.list(dataSet))
                ) { try await DICOMwebExchange($0).metadata() },
            ]
        }

    private static let parts: [Endpoint] =
        [
            Endpoint(
                .get, instance + "/frames/{frames}", name: "retrieveFrames", permission: readers,
                traits: reading,
                documentation: wado("frames, such as 1,2", [Response.octets, "image/*"])
            ) { try await DICOMwebExchange($0).frames() },
            Endpoint(
                .get, instance + "/bulk/{path...}", name: "retrieveBulkData", permission: readers,
                traits: reading,
                documentation: wado(
                    "the value behind a BulkDataURI", [Response.octets, "image/*", "video/*"])
            ) { try await DICOMwebExchange($0).bulkData() },
        ] + rendering

    private static let rendering = [
        (instance, "renderInstance"), (instance + "/frames/{frames}", "renderFrame"),
    ]
    .map { path, name in
        Endpoint(
            .get, path + "/rendered", name: name, permission: readers, traits: reading,
            documentation: rendered
        ) { try await DICOMwebExchange($0).rendered() }
    }

    private static let viewer = Endpoint.page(
        "/patients/{id}/imaging/{study}", name: "imageViewer",
        permission: .rolesOrOwnRecord(Permissions.authors), traits: [.onRecords, .inEmergencies],
        summary: "Shows the images of a study beside its report.", problems: [404]
    ) { try await ViewerPage($0).response() }.translated

    private static func dicom(
        _ summary: String, _ types: [String], _ schema: JSONSchema,
        query: [APIOperation.Parameter] = []
    ) -> APIOperation {
        APIOperation(
            summary: summary, query: query, answers: [(200, types.map { ($0, schema) })],
            problems: [404, 406, 409, 410, 413, 422, 429, 503, 507])
    }

    private static func qido(_ level: AttributeQuery.Level) -> APIOperation {
        var operation = dicom(
            "QIDO-RS: searches at the \(level) level, by attributes' keywords or tags.", jsonTypes,
            APISchema.list(dataSet),
            query: [
                .init(name: "limit", summary: "The most results.", schema: APISchema.count),
                .init(name: "offset", summary: "Results to skip.", schema: APISchema.count),
                .init(name: "includefield", summary: "More attributes.", schema: APISchema.string),
                .init(
                    name: "fuzzymatching", summary: "Match names by word.", schema: APISchema.flag),
            ])
        operation.answers.append((204, []))
        return operation
    }

    private static func wado(_ what: String, _ single: [String]) -> APIOperation {
        dicom("WADO-RS: \(what).", ["multipart/related"] + single, APISchema.binary)
    }

    private static let rendered = dicom(
        "WADO-RS: one frame as a picture.", ["image/jpeg", "image/png"], APISchema.binary,
        query: [
            .init(name: "window", summary: "center,width,function", schema: APISchema.string),
            .init(name: "viewport", summary: "width,height", schema: APISchema.string),
            .init(name: "quality", summary: "Of a JPEG.", schema: APISchema.number(1, 100)),
        ])
}
