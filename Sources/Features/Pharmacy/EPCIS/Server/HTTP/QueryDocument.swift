import CairnKit

/// Writes events as an EPCISQueryDocument.
enum QueryDocument {
    /// The contexts of the events' documents are merged into the response's. An event whose
    /// document gave a prefix another meaning carries that context itself.
    static func json(_ matches: [EventPage.Match], nowMs: Int64) throws -> [UInt8] {
        var merged = LinkedDataContext()
        var events = JSONWriter(capacityBytes: matches.reduce(0) { $0 + $1.json.count + 48 })
        events.beginArray()
        for match in matches {
            let agrees = merged.agrees(with: match.context)
            if agrees { merged = merged.adding(match.context) }
            try write(match, withContext: !agrees, to: &events)
        }
        events.endArray()
        var writer = JSONWriter(capacityBytes: events.bytes.count + 1_024)
        writer.beginObject()
        writer.key("@context")
        merged.write(to: &writer, isOutermost: true)
        writer.member("type", "EPCISQueryDocument")
        writer.member("schemaVersion", "2.0")
        writer.member("creationDate", Instant.format(nowMs))
        for name in ["epcisBody", "queryResults", "resultsBody"] {
            if name == "resultsBody" { writer.member("queryName", "SimpleEventQuery") }
            writer.key(name)
            writer.beginObject()
        }
        writer.key("eventList")
        writer.raw(events.bytes)
        for _ in 0..<4 { writer.endObject() }
        return writer.bytes
    }

    /// Writes one event with its `recordTime`.
    static func write(_ match: EventPage.Match, withContext: Bool, to writer: inout JSONWriter)
        throws
    {
        let time = Instant.format(match.recordTimeMs)
        guard withContext else {
            return writer.raw(match.json.dropLast() + ",\"recordTime\":\"\(time)\"}".utf8)
        }
        let event = try JSONDocument(parsing: match.json).root
        writer.beginObject()
        writer.key("@context")
        match.context.applied(to: event).write(to: &writer, isOutermost: true)
        for (key, value) in event.members where !key.isString("@context") {
            writer.key(key.string ?? "")
            writer.raw(value.rawBytes)
        }
        writer.member("recordTime", time)
        writer.endObject()
    }
}
