import Identity
import AccessPolicy
import FHIR
import FHIRSearch
package import HTTPKit
import HTTPTypes
package import Hummingbird
import NodeSupport
import RecordStore

/// Searches by GET, and by POST to keep criteria out of URLs.
extension FHIRHandler {
    /// Passes the query of a GET, or the query and form of a POST, to `search`.
    func withQuery(_ search: (_ query: String) async throws -> Response) async throws -> Response {
        if call.endpoint.method == .post { return try await handlers.searchForm(call, search) }
        try call.body.requireNone()
        return try await search(call.query ?? "")
    }

    func searchType() async throws -> Response {
        try await services.awaitAddenda(to: call.argument(0))
        return try await withQuery { query in
            if call.caller?.scope != nil { try reader.requireScope(.search, call.resourceType()) }
            if let response = try await computed?.search(context, query: query) { return response }
            return try await handlers.search(call, query: query)
        }
    }

    /// GET /fhir, POST /fhir/_search
    func searchSystem() async throws -> Response {
        try await withQuery { try await searchSystem(query: $0) }
    }

    private func searchSystem(query: String) async throws -> Response {
        try await handlers.search(call, query: query, path: "") { parameters, known, isLenient in
            try SearchQuery.across(
                type: nil, in: nil, parameters: parameters, base: call.serverBase, known: known,
                isLenient: isLenient)
        }
    }

    /// GET /fhir/{type}/{id}/{member}, where `*` stands for all types.
    func searchCompartment(member: String) async throws -> Response {
        try await withQuery { try await searchCompartment(member: member, query: $0) }
    }

    private func searchCompartment(member: String, query: String) async throws -> Response {
        let type = try call.resourceType()
        let id = try call.resourceID(1)
        let isAll = ["*", "%2A", "%2a"].contains(member)
        guard let compartment = SearchQuery.Compartment(type: type, id: id),
            isAll || FHIRDefinitions.shared.isResourceType(member)
        else {
            throw NodeError(
                .notFound, "there is no such compartment",
                hint: "a compartment search looks like Patient/ID/Observation or Patient/ID/*")
        }
        let path = "/\(type)/\(id)/\(member)"
        return try await handlers.search(call, query: query, path: path) {
            parameters, known, isLenient in
            try SearchQuery.across(
                type: isAll ? nil : member, in: compartment, parameters: parameters,
                base: call.serverBase, known: known, isLenient: isLenient)
        }
    }
}

extension Handlers {
    /// Combines the URL query and form body of a POST search, and passes them to `search`.
    package func searchForm(
        _ call: Call, _ search: (_ query: String) async throws -> Response
    ) async throws -> Response {
        let type = call.header(.contentType).flatMap { MediaRange.list($0).first }?.type
        guard !call.body.isAnnounced || type == "application/x-www-form-urlencoded" else {
            throw NodeError(
                .unsupportedMediaType, "a POST search requires a form-encoded body",
                hint: "send Content-Type: application/x-www-form-urlencoded")
        }
        return try await call.body.collect(limitBytes: GatewayLimits.formBodyBytesMax) { form in
            guard let form = String(validating: form, as: UTF8.self) else {
                throw NodeError(.badRequest, "the form is not valid UTF-8")
            }
            let parts = [call.query ?? "", form].filter { !$0.isEmpty }
            return try await search(parts.joined(separator: "&"))
        }
    }

    package func search(_ call: Call, query: String) async throws -> Response {
        let type = try call.resourceType()
        return try await search(call, query: query, path: "/" + type) {
            parameters, known, isLenient in
            [
                try SearchQuery(
                    type: type, parameters: parameters, base: call.serverBase, known: known,
                    isLenient: isLenient)
            ]
        }
    }

    /// - Parameter path: below the FHIR base, for the page's links.
    fileprivate func search(
        _ call: Call, query: String, path: String,
        _ parse: (SearchQuery.Pairs, SearchParameters, _ isLenient: Bool) throws -> [SearchQuery]
    ) async throws -> Response {
        let reader = try reader(call)
        let queries = try reader.records.index.parsing { known in
            let parameters = FHIRParameters(try QueryString.pairs(query))
            try ContentNegotiation.requireJSON(call, format: parameters.format)
            let isLenient = call.preferences.contains("handling=lenient")
            return try parse(SearchQuery.withoutEmpty(parameters.rest), known, isLenient)
        }
        let page = try await reader.search(queries)
        let links = SearchLinks(
            base: call.fhirBase + path, query: query, without: queries.first?.ignored ?? []
        ).paged(next: page.nextCursor, for: RouteContext(self, call))
        return Response.json(
            try SearchBundle.json(page, base: call.fhirBase, links: links), isFHIR: true)
    }
}

/// A page of matches as a Bundle.
enum SearchBundle {
    static func json(_ page: SearchPage, base: String, links: SearchLinks?) throws -> [UInt8] {
        var writer = BundleWriter(
            .searchset, total: page.total, selfLink: links?.own, previousLink: links?.previous,
            nextLink: page.nextCursor.flatMap { links?.next($0) }, capacityBytes: 64 << 10)
        let parts: [([StoredVersion], BundleWriter.SearchMode)] = [
            (page.versions, .match), (page.included, .include),
        ]
        for (versions, mode) in parts {
            let subset = ResourceSubset(summary: page.summary, elements: page.elements, mode: mode)
            for version in versions {
                writer.append(
                    BundleWriter.Entry(
                        fullUrl: "\(base)/\(version.row.type)/\(version.row.fhirID)",
                        resource: try ResourceResponse.json(version, subset: subset),
                        searchMode: mode))
            }
        }
        if let withheld = page.withheld {
            writer.append(
                BundleWriter.Entry(
                    resource: OperationOutcome.json(withheld.issues), searchMode: .outcome))
        }
        if page.isOfOwnPatients {
            let issue = Issue(
                .suppressed, severity: .information,
                "this search covers only the patients whom you treat or were given access to")
            writer.append(
                BundleWriter.Entry(
                    resource: OperationOutcome.json([issue]), searchMode: .outcome))
        }
        if !page.unread.isEmpty {
            let issue = Issue(
                .exception, severity: .warning,
                "these resources match but cannot be read at the moment: "
                    + page.unread.map(\.reference).joined(separator: ", "))
            writer.append(
                BundleWriter.Entry(
                    resource: OperationOutcome.json([issue]), searchMode: .outcome))
        }
        if page.sealedDocuments > 0 {
            writer.append(
                BundleWriter.Entry(
                    resource: OperationOutcome.json([unread(page.sealedDocuments)]),
                    searchMode: .outcome))
        }
        return writer.finish()
    }

    /// The notice that some of the patient's documents are encrypted and cannot be searched.
    private static func unread(_ documents: Int) -> Issue {
        Issue(
            .suppressed, severity: .information,
            documents == 1
                ? "1 document is end-to-end encrypted: its content is not searchable"
                : "\(documents) documents are end-to-end encrypted: their content is not "
                    + "searchable")
    }
}
