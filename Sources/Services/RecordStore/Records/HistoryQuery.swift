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
    /// `_at`: only versions that were the newest at some moment of this period, in ms since 1970.
    package private(set) var currentMs = Int64.min...Int64.max

    /// Parameters without a value are ignored, and `_count` is capped.
    ///
    /// - Throws: `NodeError` for parameters other than `_count`, `_since`, `_at` and `_cursor`, and
    ///   for malformed values.
    package init(_ parameters: [(name: String, value: String)]) throws {
        for (name, value) in SearchQuery.withoutEmpty(parameters) {
            switch name {
            case "_count":
                guard let size = SearchQuery.pageSize(value), size > 0 else {
                    throw NodeError(.badRequest, "_count must be a whole number above 0")
                }
                count = size
            case "_since": sinceMs = try HistoryQuery.time(value)
            case "_at":
                let period = try HistoryQuery.period(value)
                guard period.overlaps(currentMs) else {
                    throw NodeError(.badRequest, "the values of _at have no moment in common")
                }
                currentMs = period.clamped(to: currentMs)
            case "_cursor": cursor = value
            default:
                throw NodeError(
                    .badRequest, "_history supports only _count, _since, _at and _cursor",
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
    func before() throws -> UInt32? {
        try cursor.map { text in
            guard let number = UInt32(text), number > 0, String(number) == text else {
                throw NodeError(.badRequest, "_cursor must be a number from 1 to \(UInt32.max)")
            }
            return number
        }
    }

    /// The time that a date of any precision covers, or with a prefix, the time to one side of it.
    private static func period(_ text: String) throws -> ClosedRange<Int64> {
        let prefix = text.prefix(while: \.isLetter)
        let date = String(text.dropFirst(prefix.count).map { $0 == " " ? "+" : $0 })
        switch (prefix, FHIRTime.range(date)) {
        case ("", let range?), ("eq", let range?): return range.lowMs...range.highMs
        case ("ge", let range?): return range.lowMs...Int64.max
        case ("gt", let range?): return (range.highMs + 1)...Int64.max
        case ("le", let range?): return Int64.min...range.highMs
        case ("lt", let range?): return Int64.min...(range.lowMs - 1)
        default:
            throw NodeError(
                .badRequest, "_at must be a date or an instant, perhaps after ge, gt, le or lt",
                hint: "write it as 2024-03 or 2024-03-01T08:00:00Z")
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
