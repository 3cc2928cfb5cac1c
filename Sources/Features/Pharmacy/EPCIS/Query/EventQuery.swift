import CairnKit

/// A SimpleEventQuery with its order and page.
struct EventQuery: Sendable {
    /// The REST binding's default.
    static let perPageDefault = 30
    static let perPageMax = 1_000

    var filters: [EventFilter] = []
    /// Otherwise by record time.
    private(set) var isByEventTime = false
    private(set) var isDescending = false
    var perPage = perPageDefault
    /// `eventCountLimit`: how many events all pages have together.
    private(set) var countLimit = Int.max
    /// `maxEventCount`: more matches than these are an error.
    private(set) var countMax: Int?
    private(set) var start: PageToken?

    /// A parameter that is repeated has all its values as alternatives.
    init(_ parameters: [(name: String, value: String)]) throws {
        var values = Dictionary(parameters.map { ($0.name, $0.value) }) { $0 + "|" + $1 }
        func choice(_ name: String, _ choices: String...) throws -> String? {
            guard let value = values.removeValue(forKey: name) else { return nil }
            guard let found = choices.first(where: { $0.lowercased() == value.lowercased() }) else {
                throw NodeError.parameter(name, "takes \(choices.joined(separator: " or "))")
            }
            return found
        }
        func count(_ name: String, least: Int = 0) throws -> Int? {
            try values.removeValue(forKey: name).map {
                try EventQuery.count(name, $0, least: least)
            }
        }
        let order = try choice("orderBy", "eventTime", "recordTime")
        isByEventTime = order == "eventTime"
        isDescending =
            try choice("orderDirection", "ASC", "DESC").map { $0 == "DESC" } ?? (order != nil)
        perPage = min(try count("perPage", least: 1) ?? Self.perPageDefault, Self.perPageMax)
        countMax = try count("maxEventCount")
        if let limit = try count("eventCountLimit") {
            guard countMax == nil else {
                throw NodeError.parameter(
                    "eventCountLimit", "cannot be combined with maxEventCount")
            }
            countLimit = limit
        }
        start = try values.removeValue(forKey: "nextPageToken").map(PageToken.init)
        filters = try values.sorted { $0.key < $1.key }.map {
            try EventFilter.named($0.key, $0.value)
        }
    }

    static func count(_ name: String, _ value: String, least: Int) throws -> Int {
        guard let count = Int(value), count >= least else {
            throw NodeError.parameter(name, "takes a whole number from \(least)")
        }
        return count
    }
}

/// The place of an event in the order of a query.
struct EventPosition: Comparable, Sendable {
    /// Its time, negated where the order descends.
    let key: Int64
    let batch: String
    let index: Int

    static func < (left: Self, right: Self) -> Bool {
        (left.key, left.batch, left.index) < (right.key, right.batch, right.index)
    }
}

/// Where a page ended. It needs no state on the server, and does not expire.
struct PageToken: Sendable, CustomStringConvertible {
    /// Beyond the times of the years 1 to 9999, in milliseconds.
    private static let keyMax: UInt64 = 1 << 50

    let last: EventPosition
    /// Events on the pages so far.
    let count: Int

    var description: String { "\(last.key)_\(last.batch)_\(last.index)_\(count)" }
}

extension PageToken {
    init(_ text: String) throws {
        let parts = text.split(separator: "_")
        guard parts.count == 4, let key = Int64(parts[0]), key.magnitude < Self.keyMax,
            let index = Int(parts[2]), let count = UInt32(parts[3])
        else { throw NodeError.badPageToken }
        self.init(
            last: EventPosition(key: key, batch: String(parts[1]), index: index), count: Int(count))
    }
}
