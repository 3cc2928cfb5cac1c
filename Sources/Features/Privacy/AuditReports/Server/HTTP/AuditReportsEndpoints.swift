package import CairnKit

extension AuditReportsFeature: EndpointProvider {
    package static let endpoints = reports + LimitHandler.endpoints + OpeningHandler.endpoints

    private static let reports: [Endpoint] = [
        .page(
            "/patients/{id}/access", name: "patientAccess",
            permission: .rolesOrOwnRecord(Permissions.tracers),
            traits: [.onRecords, .actingOfficer],
            summary: "The page that shows who accessed a patient's records.", problems: [404, 410]
        ) { try await AccessLogHandler($0).patientAccess() }.translated,
        Endpoint(
            .get, "/patients/{id}/access/list", name: "accessList",
            permission: .rolesOrOwnRecord(Permissions.tracers), traits: [.onRecords],
            documentation: .one(
                "A patient's audit events as a file, with a proof of completeness.",
                Response.octets, APISchema.binary, problems: [404, 410])
        ) { try await AccessLogHandler($0).accessList() },
        .json(
            ReadReport.route, name: "accessReport", permission: .roles(Permissions.tracers),
            traits: [.onRecords, .actingOfficer],
            summary: "Suspicious reads for review, with the reasons (docs/guides/audit-log.md).",
            query: [days, openings]
        ) { try await AccessLogHandler($0).accessReport() },
        Endpoint(
            .get, "/access-report", name: "insiderPage", permission: .roles(Permissions.tracers),
            traits: [.page, .onRecords, .actingOfficer],
            documentation: .one(
                "The insider report in sentences.", "text/html", APISchema.string, query: [days],
                problems: [404], form: .page)
        ) { try await AccessLogHandler($0).insiderPage() },
        // Whose receipts they are is asked where the patient is named.
        Endpoint(
            .get, "/fhir/AuditEvent", name: "accessEvents", permission: .roles(Set(Role.allCases)),
            traits: [.forApplications, .onRecords],
            documentation: .one(
                "Who read a patient's records, the newest first (docs/guides/audit-log.md).",
                "application/fhir+json", APISchema.named("Resource"), query: eventFilters,
                problems: [406, 404, 410], form: .outcome)
        ) { try await AccessLogHandler($0).accessEvents() },
        Endpoint(
            .post, "/fhir/AuditEvent/_search", name: "accessEventsForm",
            permission: .roles(Set(Role.allCases)), traits: [.forApplications, .onRecords],
            documentation: searchForm
        ) { try await AccessLogHandler($0).accessEventsForm() },
    ]

    private static let days = APIOperation.Parameter(
        name: "days", summary: "The number of days to cover; 7 by default.",
        schema: APISchema.number(1, 31))
    private static let openings = APIOperation.Parameter(
        name: "openings", summary: "How many of the newest chart openings to list; 50 by default.",
        schema: APISchema.number(0, Int(Int32.max)))

    private static let eventFilters: [APIOperation.Parameter] = [
        .init(name: "patient", summary: "The patient's id.", schema: APISchema.string),
        .init(
            name: "date", summary: "A date filter such as ge2026-03-01; may be given twice.",
            schema: APISchema.string),
        .init(
            name: "_count", summary: "The maximum number of audit events, capped at 500.",
            schema: APISchema.number(1, Int(Int32.max))),
        .init(
            name: "_cursor", summary: "The cursor from the next-page link.",
            schema: APISchema.string),
    ]

    private static var searchForm: APIOperation {
        var search = APIOperation.searchForm
        search.problems.append(410)
        return search
    }
}
