import ConsoleKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import Identity

extension ImagingFeature: EndpointProvider {
    package static let standardAPI: StandardAPI? = StandardAPI(
        root: "/dicomweb", allowsApplicationOrigins: true)

    package static let endpoints: [Endpoint] = [storing, searching, retrieving, [viewer]].flatMap {
        $0
    }

    private static let study = "studies/{study}"
    private static let series = study + "/series/{series}"
    private static let instance = series + "/instances/{instance}"

    private static let storing = [("studies", "storeInstances"), (study, "storeStudyInstances")].map
    {
        path, name in
        let json = [(DICOMwebExchange.json, APISchema.any), (APIOperation.json, APISchema.any)]
        return Endpoint(
            .post, "/dicomweb/" + path, name: name, permission: .roles(Permissions.authors),
            traits: [.onRecords, .forApplications],
            documentation: APIOperation(
                summary:
                    "STOW-RS: stores DICOM files. 202: some failed or are queued; 409: all failed.",
                body: ["multipart/related", InstanceFile.mediaType].map { ($0, APISchema.binary) },
                answers: [200, 202, 409].map { ($0, json) },
                problems: [404, 406, 413, 415, 429, 503, 507])
        ) { try await DICOMwebExchange($0, $1).store() }
    }

    private static let searching = [
        search("studies", "searchDICOMStudies", .study),
        search("series", "searchDICOMSeries", .series),
        search("instances", "searchDICOMInstances", .instance),
        search(study + "/series", "searchStudySeries", .series),
        search(study + "/instances", "searchStudyInstances", .instance),
        search(series + "/instances", "searchSeriesInstances", .instance),
    ]

    private static let retrieving =
        [(study, "Study"), (series, "Series"), (instance, "Instance")].flatMap { path, name in
            [
                get(path, "retrieve\(name)", .wado("DICOM files", [InstanceFile.mediaType])) {
                    try await $0.retrieve()
                },
                get(path + "/metadata", "retrieve\(name)Metadata", .json("WADO-RS: metadata.")) {
                    try await $0.metadata()
                },
            ]
        } + [
            get(
                instance + "/frames/{frames}", "retrieveFrames",
                .wado("frames, such as 1,2", [Response.octets, "image/*"])
            ) { try await $0.frames() },
            get(
                instance + "/bulk/{path...}", "retrieveBulkData",
                .wado("the value behind a BulkDataURI", [Response.octets])
            ) { try await $0.bulkData() },
            get(instance + "/rendered", "renderInstance", .rendered) { try await $0.rendered() },
            get(instance + "/frames/{frames}/rendered", "renderFrame", .rendered) {
                try await $0.rendered()
            },
        ]

    private static let viewer = Endpoint(
        .get, "/patients/{id}/imaging/{study}", name: "imageViewer",
        permission: .rolesOrOwnRecord(Permissions.authors),
        traits: [.page, .onRecords, .inEmergencies],
        documentation: .page("Shows the images of a study beside its report.")
    ) { try await $0.viewerPage($1) }

    private static func search(_ path: String, _ name: String, _ level: AttributeQuery.Level)
        -> Endpoint
    {
        var documentation = APIOperation.json(
            "QIDO-RS: searches at the \(level) level, by attributes' keywords or tags."
        )
        documentation.answers.append((204, []))
        documentation.query = [
            .init(name: "limit", summary: "The most results.", schema: APISchema.count),
            .init(name: "offset", summary: "Results to skip.", schema: APISchema.count),
            .init(
                name: "includefield", summary: "More attributes.", schema: APISchema.string),
            .init(name: "fuzzymatching", summary: "Match names by word.", schema: APISchema.flag),
        ]
        return get(path, name, documentation) { try await $0.search(level) }
    }

    private static func get(
        _ path: String, _ name: String, _ documentation: APIOperation,
        _ answer: @escaping @Sendable (DICOMwebExchange) async throws -> Response
    ) -> Endpoint {
        Endpoint(
            .get, "/dicomweb/" + path, name: name, permission: .roles(Permissions.readers),
            traits: [.onRecords, .forApplications, .inEmergencies], documentation: documentation
        ) { try await answer(try DICOMwebExchange($0, $1)) }
    }
}

extension APIOperation {
    private static func dicom(_ summary: String, _ types: [String], _ schema: JSONTree) -> Self {
        APIOperation(
            summary: summary, answers: [(200, types.map { ($0, schema) })],
            problems: [404, 406, 409, 410, 413, 422, 429, 503, 507])
    }

    fileprivate static func json(_ summary: String) -> Self {
        dicom(summary, [DICOMwebExchange.json, json], APISchema.list(APISchema.any))
    }

    fileprivate static func wado(_ what: String, _ single: [String]) -> Self {
        dicom("WADO-RS: \(what).", ["multipart/related"] + single, APISchema.binary)
    }

    fileprivate static var rendered: Self {
        var operation = dicom(
            "WADO-RS: one frame as a picture.", ["image/jpeg", "image/png"], APISchema.binary)
        operation.query = [
            .init(name: "window", summary: "center,width,function", schema: APISchema.string),
            .init(name: "viewport", summary: "width,height", schema: APISchema.string),
            .init(name: "quality", summary: "Of a JPEG.", schema: APISchema.number(1, 100)),
        ]
        return operation
    }
}
