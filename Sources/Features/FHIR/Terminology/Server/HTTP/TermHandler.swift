import CairnKit

/// Answers `TermRoutes`.
struct TermHandler: RouteHandler {
    let context: RouteContext

    /// Longer than any publisher's.
    private static let versionBytesMax = 100

    static let endpoints: [Endpoint] = [
        .json(
            TermRoutes.list, name: "terminologies", permission: .everyone,
            summary: "The terminologies imported at this node."
        ) { TerminologyList(terminologies: $0.node.terms.indexes.map(\.summary)) },
        .json(
            TermRoutes.search, name: "searchTerms", permission: .everyone,
            summary: "Suggests codes for some words, tolerating typos.",
            bodyBytesMax: TermSearch.bytesMax
        ) { try await TermHandler($0).search($1) },
        Endpoint(
            TermRoutes.replace, name: "importTerminology", permission: .roles([.administrator]),
            documentation: APIOperation(
                summary: "Replaces a terminology with what `cairn terminology import` has read.",
                query: [
                    .init(
                        name: "version", summary: "The release's version.", schema: APISchema.string
                    )
                ],
                body: [(TermRoutes.uploadType, APISchema.any)],
                answers: [(200, [("application/json", APISchema.of(ImportedTerminology.self))])],
                problems: [404, 413, 503, 507])
        ) { try await TermHandler($0).replace() },
    ]

    private func search(_ request: TermSearch) async throws -> TermSuggestions {
        let store = node.terms
        let kind = request.kind
        let isList = request.list == true
        return try await BlockingPool.run {
            let found = try store.search(request.text, kind, codedOnly: isList)
            return TermSuggestions(
                terms: try found.terms.map {
                    TermSuggestions.Suggestion(
                        system: $0.system, code: $0.code, display: $0.display,
                        terminology: $0.system.flatMap(TermSystem.init)?.title,
                        items: isList ? try store.listItems(for: $0, kind) : nil)
                }, corrected: found.isCorrected,
                searched: store.indexes.filter { $0.system.kinds.contains(kind) }
                    .map(\.summary.title))
        }
    }

    private func replace() async throws -> Response {
        guard let system = TermSystem.allCases.first(where: { $0.slug == call.arguments[0] }) else {
            throw NodeError(
                .notFound, "there is no such terminology",
                hint: "use " + TermSystem.allCases.map(\.slug).joined(separator: ", "))
        }
        try parameters.requireOnly(["version"])
        let version = try call.parameters().first?.value
        guard version?.utf8.count ?? 0 <= Self.versionBytesMax else {
            throw NodeError(.badRequest, "the version exceeds \(Self.versionBytesMax) bytes")
        }
        let body = try await call.body.collect(limitBytes: TermRoutes.uploadBytesMax) { $0 }
        let imported = try await BlockingPool.run { [store = node.terms] in
            let lines = try Gzip.decompress(body, limitBytes: TermRoutes.linesBytesMax)
            return try store.replace(system, version: version, lines: lines)
        }
        return try .json(encoding: imported)
    }
}
