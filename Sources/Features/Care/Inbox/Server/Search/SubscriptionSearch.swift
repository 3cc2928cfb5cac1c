import CairnKit

/// Which versions a subscription reports: those that match its criteria, or a site's topic.
struct SubscriptionSearch: Codable, Equatable, Sendable {
    var type = ""
    /// The subscriber's part of the search, as in a URL: the criteria, or the topic's filters.
    var query = ""
    var topic: SiteTopic?
    /// The FHIR base at which it was made.
    var base = ""
    /// Whether an erasure has taken its query. It then matches nothing.
    var isErased = false

    /// Types that the search index does not hold, or not with their content.
    private static let unsearchable = ["AuditEvent", "Binary", "Subscription"]

    var criteria: String { query.isEmpty ? type : "\(type)?\(query)" }

    /// Splits `Type`, `Type?query` or `query`.
    static func split(_ text: String) -> (type: String?, query: String) {
        let type = text.prefix { $0 != "?" }
        return type.contains("=")
            ? (nil, text) : (String(type), "\(text.dropFirst(type.count + 1))")
    }

    /// The searches for a version, and for the one before it.
    ///
    /// - Throws: `NodeError.unprocessable` with what the search engine objects to.
    func matchers(_ reader: RecordReader) async throws
        -> (current: SearchMatcher, previous: SearchMatcher?)
    {
        let current = try await matcher([topic?.current ?? "", query], reader)
        guard let previous = topic?.previous else { return (current, nil) }
        return (current, try await matcher([previous], reader))
    }

    private func matcher(_ parts: [String], _ reader: RecordReader) async throws -> SearchMatcher {
        do {
            let search = try reader.records.index.parsing { known in
                let pairs = try parts.flatMap { try QueryString.pairs($0) }
                let search = try SearchQuery(
                    type: type, parameters: pairs, base: ServerBase(base), known: known)
                guard search.criteria.count >= pairs.count(where: { $0.name != "_format" }) else {
                    throw NodeError(.badRequest, "remove result parameters such as _include")
                }
                return search
            }
            guard !Self.unsearchable.contains(type) else {
                throw NodeError(.badRequest, "there are no notifications about \(type)")
            }
            return try await SearchMatcher(search, reader)
        } catch let error as NodeError where error.code == .badRequest {
            throw NodeError(
                .unprocessable, "the Subscription's criteria are invalid: \(error.message)",
                hint: "use a search such as Observation?category=laboratory")
        }
    }
}
