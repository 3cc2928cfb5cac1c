import CairnKit

/// Whom records can be given to, as IHE's mCSD asks for it. What clients stored of the same types
/// is below /fhir.
struct DirectoryHandler: RouteHandler {
    let context: RouteContext

    /// GET /directory/{type}: a search, or what the directory can do.
    func directory() async throws -> Response {
        if call.argument(0) == "metadata" { return try directoryCapabilities() }
        return try await searchDirectory(query: call.query ?? "")
    }

    /// POST /directory/{type}/_search
    func directoryForm() async throws -> Response {
        try await handlers.searchForm(call) { try await searchDirectory(query: $0) }
    }

    /// GET /directory/{type}/{id}
    func directoryEntry() async throws -> Response {
        let subset = try call.fhirParameters().subsetOfRead()
        let page = try await findInDirectory([("_id", try call.resourceID())]).page
        guard let entry = page.entries.first else {
            throw NodeError(
                .notFound, "the directory has no \(try call.resourceType()) with this id")
        }
        return Response.json(try subset?.apply(to: entry.json) ?? entry.json, isFHIR: true)
    }

    /// GET /directory/{type}, and POST /directory/{type}/_search
    private func searchDirectory(query: String) async throws -> Response {
        let parameters: FHIRParameters
        do {
            parameters = FHIRParameters(try QueryString.pairs(query))
        } catch { throw NodeError(.badRequest, error.description) }
        try ContentNegotiation.requireJSON(call, format: parameters.format)
        let (search, page) = try await findInDirectory(parameters.rest)
        let base = call.origin + "/directory"
        let links = SearchLinks(
            base: "\(base)/\(search.type)", query: query, without: search.ignored)
        var writer = BundleWriter(
            .searchset, lastUpdatedMs: Int64(clamping: page.timeMs), total: page.total,
            selfLink: links.own, nextLink: page.nextCursor.map(links.next),
            capacityBytes: 16 << 10)
        let parts: [([CareDirectory.Entry], BundleWriter.SearchMode)] = [
            (page.entries, .match), (page.included, .include),
        ]
        for (entries, mode) in parts {
            let subset = ResourceSubset(
                summary: search.summary, elements: search.elements, mode: mode)
            for entry in entries {
                writer.append(
                    BundleWriter.Entry(
                        fullUrl: "\(base)/\(entry.reference)",
                        resource: try subset?.apply(to: entry.json) ?? entry.json, searchMode: mode)
                )
            }
        }
        return Response.json(writer.finish(), isFHIR: true)
    }

    private func findInDirectory(
        _ parameters: SearchQuery.Pairs
    ) async throws -> (query: SearchQuery, page: CareDirectory.Page) {
        let type = try call.resourceType()
        guard CareDirectory.types.contains(type) else {
            throw NodeError(
                .notFound, "the directory has no resources of type \(type)",
                hint: "supported types: " + CareDirectory.types.joined(separator: ", "))
        }
        let scope = try caller.scope
        let readable = try CareDirectory.types.filter { try scope?.allows($0, .reading) ?? true }
        guard readable.contains(type) else {
            throw NodeError.insufficientScope(
                "the application may not read the directory's \(type)",
                hint: "request a scope that covers this type, such as system/\(type).read")
        }
        var query: SearchQuery
        do throws(SearchError) {
            query = try SearchQuery(
                type: type, parameters: SearchQuery.withoutEmpty(parameters),
                base: ServerBase(call.origin + "/directory"),
                isLenient: call.preferences.contains("handling=lenient"))
        } catch {
            throw NodeError(.badRequest, error.diagnostics, issues: [error.issue])
        }
        if !query.codeSets.isEmpty { query = try await reader.resolved([query])[0] }
        let page = try await node.access.careDirectory.search(
            query, address: call.fhirBase, readable: readable)
        return (query, page)
    }

    /// GET /directory/metadata: what can be asked of it, which clients look at first.
    private func directoryCapabilities() throws -> Response {
        try handlers.capabilityResponse(call) {
            CapabilityStatement.json(
                directory: CareDirectory.types,
                search: SearchParameters.standard.capabilities(of: CareDirectory.types),
                baseURL: call.origin + "/directory",
                softwareVersion: handlers.configuration.version,
                dateMs: Int64(clamping: handlers.startedMs))
        }
    }
}
