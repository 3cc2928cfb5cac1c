import CairnKit

/// The content of the repository's records.
///
/// Their types are no FHIR resource types, so nobody reads, forges or deletes them through `/fhir`.
/// The JSON is wrapped in one string, which keeps the record store from finding references to files
/// in senders' extensions, and from committing to each serial number on its own.
enum RepositoryRecord {
    static let eventsType = "EPCISEvents"
    static let jobType = "EPCISCapture"

    static func wrap(_ json: [UInt8], type: String) throws -> JSONView {
        let text = String(decoding: json, as: UTF8.self)
        return try JSONObject(["resourceType": type, "data": JSONValue.keeping(text)]).parsed()
    }

    static func unwrap(_ record: JSONView) -> [UInt8] { Array(record["data"]?.utf8 ?? []) }

    static func unwrap(_ stored: StoredVersion) throws -> [UInt8] {
        unwrap(try JSONDocument(parsing: stored.content).root)
    }
}

/// Consecutive events of one document, stored as one record. The index finds batches, and a query
/// tests their events.
struct EventBatch {
    /// A query opens a whole batch for one event; a record costs a key, a commitment and fragments.
    private static let eventsMax = 256
    private static let bytesMax = 128 * 1024

    static let identityParameter = "identity"
    static let timeParameter = "eventTime"

    let context: LinkedDataContext
    private let root: JSONView

    init(_ json: [UInt8]) throws {
        root = try JSONDocument(parsing: json).root
        context = try LinkedDataContext(root["context"])
    }

    var events: [JSONView] { root.values(at: ["events"]) }

    /// The JSON of the batches for these events. An event beyond the size limit has its own.
    static func batches(of entries: [CaptureDocument.Entry], _ context: LinkedDataContext)
        -> [[UInt8]]
    {
        var batches: [[UInt8]] = []
        var rest = entries[...]
        while !rest.isEmpty {
            var bytes = 0
            let fitting = rest.prefix(eventsMax).prefix { entry in
                bytes += entry.event.json.range.count
                return bytes <= bytesMax
            }
            let taken = rest.prefix(max(fitting.count, 1))
            rest = rest.dropFirst(taken.count)
            var writer = JSONWriter(capacityBytes: bytes)
            writer.beginObject()
            writer.key("context")
            context.write(to: &writer)
            writer.key("identities")
            taken.map(\.identity).write(to: &writer)
            writer.key("events")
            taken.map(\.event.json).write(to: &writer)
            writer.endObject()
            batches.append(writer.bytes)
        }
        return batches
    }

    /// What the index finds it by. Verification computes them again, so they must not change.
    var indexEntries: [SearchEntry] {
        let events = events
        let times = events.compactMap { $0["eventTime"]?.timeMs }
        var entries = [
            SearchEntry(
                Self.timeParameter, .date(lowMs: times.min() ?? 0, highMs: times.max() ?? 0))
        ]
        for identity in root.values(at: ["identities"]).compactMap(\.string) {
            entries.append(SearchEntry(Self.identityParameter, .token(system: nil, code: identity)))
        }
        for field in EventField.indexed {
            var seen = Set<String>()
            for event in events {
                for text in field.texts(in: event) where seen.insert(text).inserted {
                    entries.append(
                        SearchEntry(
                            field.parameter ?? "", .token(system: nil, code: field.normal(text))))
                }
            }
        }
        return entries
    }
}
