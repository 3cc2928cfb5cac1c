import FHIR
import FHIRSearch
import NodeSupport

/// The parameters of a resource, type or system `_history` request.
package struct HistoryQuery: Sendable {
    /// The page size.
    package private(set) var count = SearchQuery.countDefault
    /// Only versions written at or after this time, in ms since 1970.
    package private(set) var sinceMs: Int64?
    /// Where the page before ended.
    package private(set) var cursor: String?

    /// Parameters without a value are ignored, and `_count` is capped.
    ///
    /// - Throws: `NodeError` for parameters other than `_count`, `_since` and `_cursor`, and for
    ///   malformed values.
    package init(_ parameters: [(name: String, value: String)]) throws {
        for (name, value) in SearchQuery.withoutEmpty(parameters) {
            switch name {
            case "_count":
                guard let size = SearchQuery.pageSize(value), size > 0 else {
                    throw NodeError(.badRequest, "_count must be a whole number above 0")
                }
                count = size
            case "_since": sinceMs = try HistoryQuery.time(value)
            case "_cursor": cursor = value
            default:
                throw NodeError(
                    .badRequest, "_history supports only _count, _since and _cursor",
                    hint: "leave the other parameters out")
            }
        }
    }

    /// Parses a URL's raw query.
    init(query: String?) throws {
        do {
            try self.init(try QueryString.pairs(query ?? ""))
        } catch let error as QueryString.Failure {
            throw NodeError(.badRequest, error.description)
        }
    }

    /// The cursor in the history of one resource: only versions below this one.
    package func before() throws -> UInt32? {
        try cursor.map { text in
            guard let number = UInt32(text), number > 0, String(number) == text else {
                throw NodeError(.badRequest, "_cursor must be a number from 1 to \(UInt32.max)")
            }
            return number
        }
    }

    /// An instant, or the start of a day in UTC. A blank is the unescaped plus of a time zone.
    private static func time(_ text: String) throws -> Int64 {
        let text = String(text.map { $0 == " " ? "+" : $0 })
        guard text.utf8.count >= "YYYY-MM-DD".utf8.count, let range = FHIRTime.range(text) else {
            throw NodeError(
                .badRequest, "_since must be an instant or a date",
                hint: "write it as 2024-03-01T08:00:00Z")
        }
        return range.lowMs
    }
}
