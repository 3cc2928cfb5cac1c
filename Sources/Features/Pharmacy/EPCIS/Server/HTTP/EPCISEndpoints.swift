package import CairnKit

extension EPCISFeature: EndpointProvider {
    package static let standardAPI: StandardAPI? = StandardAPI(root: "/epcis") {
        EPCISProblem.response($0, $1, isCapture: $2 == .post)
    }

    package static let endpoints = capturing + querying + byField + discovery

    private static let staff = Permissions.Rule.roles(roles)

    private static let capturing: [Endpoint] = [
        Endpoint(
            .post, "/epcis/capture", name: "captureEvents", permission: staff, traits: .onRecords,
            documentation: epcis(
                "Captures an EPCIS document, and returns its job.", job, status: 202, hasBody: true)
        ) { try await EPCISExchange($0).capture() },
        Endpoint(
            .get, "/epcis/capture", name: "captureJobs", permission: staff, traits: .onRecords,
            documentation: epcis("Capture jobs, newest first.", APISchema.list(job), query: paging)
        ) { try await EPCISExchange($0).jobs() },
        Endpoint(
            .get, "/epcis/capture/{captureID}", name: "captureJob", permission: staff,
            traits: .onRecords,
            documentation: epcis("One capture job.", job)
        ) { try await EPCISExchange($0).job() },
        Endpoint(
            .post, "/epcis/events", name: "captureEvent", permission: staff, traits: .onRecords,
            documentation: epcis(
                "Captures one EPCIS event, and returns it.", status: 201, hasBody: true)
        ) { try await EPCISExchange($0).captureEvent() },
    ]

    private static let querying: [Endpoint] = [
        Endpoint(
            .get, "/epcis/events", name: "epcisEvents", permission: staff, traits: .onRecords,
            documentation: epcis(
                "Events that match a SimpleEventQuery (docs/guides/epcis.md).", query: paging)
        ) { try await EPCISExchange($0).events() },
        Endpoint(
            .get, "/epcis/events/{eventID}", name: "epcisEvent", permission: staff,
            traits: .onRecords,
            documentation: epcis("The events with one ID.")
        ) {
            try await EPCISExchange($0).events(by: EventField.named["EQ_eventID"], isRequired: true)
        },
    ]

    private static let byField = [
        "epc", "eventType", "bizStep", "disposition", "readPoint", "bizLocation",
    ].map { name in
        let field =
            name == "epc"
            ? EventField.anyObject : EventField.named[name == "eventType" ? name : "EQ_" + name]
        return Endpoint(
            .get, "/epcis/\(name)s/{\(name)}/events", name: "\(name)Events", permission: staff,
            traits: .onRecords,
            documentation: epcis(
                "Events with one \(name); takes the same query as /epcis/events.", query: paging)
        ) { try await EPCISExchange($0).events(by: field) }
    }

    private static let discovery = [
        ("capture", "epcisCaptureOptions"), ("events", "epcisEventsOptions"),
    ].map { path, name in
        Endpoint(
            .options, "/epcis/" + path, name: name, permission: staff, traits: .onRecords,
            documentation: epcis("Versions and limits, as GS1 headers.", status: 204)
        ) { try EPCISExchange($0).discovery(allowing: "GET, HEAD, OPTIONS, POST") }
    }

    private static let paging: [APIOperation.Parameter] = [
        .init(name: "perPage", summary: "The most results on a page.", schema: APISchema.count),
        .init(name: "nextPageToken", summary: "From the Link header.", schema: APISchema.string),
    ]

    private static let document = APISchema.standard(
        "EPCIS 2.0", "https://ref.gs1.org/standards/epcis/")
    private static let job = APISchema.of(CaptureJob.Document.self)
    private static let problem = APISchema.standard(
        "Problem details", "https://www.rfc-editor.org/rfc/rfc9457")

    private static func epcis(
        _ summary: String, _ schema: JSONSchema = document, status: Int = 200,
        query: [APIOperation.Parameter] = [], hasBody: Bool = false
    ) -> APIOperation {
        let types = [APIOperation.json, "application/ld+json"]
        let problems = [400, 401, 403, 404, 406, 413, 429, 503, 507] + (hasBody ? [409, 415] : [])
        return APIOperation(
            summary: summary, query: query, body: hasBody ? types.map { ($0, document) } : [],
            answers: [(status, status == 204 ? [] : types.map { ($0, schema) })]
                + problems.map { ($0, [("application/problem+json", problem)]) })
    }
}

/// Failures under `/epcis` as problem details (RFC 9457), with the exception types of EPCIS 2.0.
enum EPCISProblem {
    /// - Parameter plain: the response that the error gets elsewhere, for its status and headers.
    static func response(_ error: any Error, _ plain: Response, isCapture: Bool) -> Response {
        let status = plain.status
        let error = error as? NodeError
        let exception =
            switch status.code {
            case 400: isCapture ? "Validation" : "QueryParameter"
            case 401, 403: "Security"
            case 404: "NoSuchName"
            case 406: "NotAcceptable"
            case 413: isCapture ? "CaptureLimitExceeded" : "QueryTooLarge"
            case 415: "UnsupportedMediaType"
            default: "Implementation"
            }
        let detail = error?.message ?? status.reasonPhrase.lowercased()
        let code = error?.code.rawValue ?? "http-\(status.code)"
        let problem = JSONObject([
            "type": "epcisException:\(exception)Exception", "title": status.reasonPhrase,
            "status": status.code, "detail": detail,
            // An extension member, which Cairn's own clients read.
            "error": JSONObject(["code": code, "message": detail, "hint": error?.hint]),
        ])
        var headers = plain.headers
        headers[.contentLength] = nil
        return .bytes(
            problem.bytes, mediaType: "application/problem+json", status: status, headers: headers)
    }
}
