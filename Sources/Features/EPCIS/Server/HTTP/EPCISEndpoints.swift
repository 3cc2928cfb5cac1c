package import HTTPKit
import HTTPTypes
import Hummingbird

extension EPCISFeature: EndpointProvider {
    package static let standardAPI: StandardAPI? = StandardAPI(root: "/epcis") {
        EPCISProblem.response($0, $1, isCapture: $2 == .post)
    }

    package static let endpoints: [Endpoint] =
        [
            endpoint(
                .post, "capture", "captureEvents",
                .epcis(
                    "Captures an EPCIS document, and returns its job.", status: 202, hasBody: true)
            ) { try await $0.capture() },
            endpoint(
                .get, "capture", "captureJobs",
                .epcis("Capture jobs, newest first.", APISchema.list(APISchema.any), query: paging)
            ) { try await $0.jobs() },
            endpoint(.get, "capture/{captureID}", "captureJob", .epcis("One capture job.")) {
                try await $0.job()
            },
            endpoint(
                .post, "events", "captureEvent",
                .epcis("Captures one EPCIS event, and returns it.", status: 201, hasBody: true)
            ) { try await $0.captureEvent() },
            endpoint(
                .get, "events", "epcisEvents",
                .epcis(
                    "Events that match a SimpleEventQuery (docs/guides/epcis.md).", query: paging)
            ) { try await $0.events() },
            endpoint(.get, "events/{eventID}", "epcisEvent", .epcis("The events with one ID.")) {
                try await $0.events(by: EventField.named["EQ_eventID"], isRequired: true)
            },
            events(of: "epc", .anyObject),
            events(of: "eventType", EventField.named["eventType"]),
        ]
        + ["bizStep", "disposition", "readPoint", "bizLocation"].map {
            events(of: $0, EventField.named["EQ_" + $0])
        } + [
            discovery("capture", "epcisCaptureOptions"), discovery("events", "epcisEventsOptions"),
        ]

    private static let paging: [APIOperation.Parameter] = [
        .init(name: "perPage", summary: "The most results on a page.", schema: APISchema.count),
        .init(name: "nextPageToken", summary: "From the Link header.", schema: APISchema.string),
    ]

    private static func events(of name: String, _ field: EventField?) -> Endpoint {
        endpoint(
            .get, "\(name)s/{\(name)}/events", "\(name)Events",
            .epcis("Events with one \(name); takes the same query as /epcis/events.", query: paging)
        ) { try await $0.events(by: field) }
    }

    private static func discovery(_ path: String, _ name: String) -> Endpoint {
        endpoint(.options, path, name, .epcis("Versions and limits, as GS1 headers.", status: 204))
        {
            $0.discovery(allowing: "GET, HEAD, OPTIONS, POST")
        }
    }

    private static func endpoint(
        _ method: HTTPRequest.Method, _ path: String, _ name: String, _ documentation: APIOperation,
        _ answer: @escaping @Sendable (EPCISExchange) async throws -> Response
    ) -> Endpoint {
        Endpoint(
            method, "/epcis/" + path, name: name, permission: .roles(roles), traits: [.onRecords],
            documentation: documentation
        ) { try await answer(try EPCISExchange($0, $1)) }
    }
}

extension APIOperation {
    fileprivate static func epcis(
        _ summary: String, _ schema: JSONTree = APISchema.any, status: Int = 200,
        query: [Parameter] = [], hasBody: Bool = false
    ) -> APIOperation {
        let types = [json, "application/ld+json"]
        let problems = [400, 401, 403, 404, 406, 413, 429, 503, 507] + (hasBody ? [409, 415] : [])
        return APIOperation(
            summary: summary, query: query, body: hasBody ? types.map { ($0, APISchema.any) } : [],
            answers: [(status, status == 204 ? [] : types.map { ($0, schema) })]
                + problems.map { ($0, [("application/problem+json", APISchema.any)]) })
    }
}
