import CairnKit

/// What a client sent for capture, checked event by event.
struct CaptureDocument {
    /// A valid event on its way into the repository.
    struct Entry {
        /// Its place in the document, from 0.
        let index: Int
        let event: EPCISEvent
        /// Equal for events that say the same, whatever their layout, prefixes and `recordTime`.
        let identity: String
    }

    /// Keeps a document within one ledger transaction, and its job within a few seconds.
    static let eventsMax = 100_000
    /// Leaves room for the levels that a response puts around an event.
    private static let limits = JSONLimits(depth: JSONLimits.depthMax - 10)

    let context: LinkedDataContext
    private(set) var entries: [Entry] = []
    private(set) var invalid: [CaptureJob.Failure] = []
    /// Events that repeat an earlier one of the document, with its `eventID`.
    private(set) var repeated = 0

    /// Reads an EPCISDocument, an EPCISQueryDocument, one event or an array of events.
    ///
    /// - Throws: `NodeError`, for all but the faults of single events.
    init(_ body: [UInt8]) throws {
        let root = try Self.parse(body)
        let events: [JSONView]
        do {
            (events, context) = try Self.content(of: root)
        } catch {
            throw NodeError.invalid(error.description)
        }
        guard events.count <= Self.eventsMax else {
            throw NodeError(
                .tooLarge, "a document may have at most \(Self.eventsMax) events",
                hint: "split the document")
        }
        var occurrences: [String: Int] = [:]
        for (index, sent) in events.enumerated() {
            let json: JSONView
            do {
                json = try JSONDocument(parsing: try EventSchema.stored(sent)).root
            } catch let violation as Violation {
                invalid.append(.init(event: index, reason: violation.description, isInvalid: true))
                continue
            }
            var identity = Self.identity(of: json, in: context)
            let earlier = occurrences[identity, default: 0]
            occurrences[identity] = earlier + 1
            if earlier > 0 {
                // Without an ID, two equal events may be two sales of a product in one second.
                guard json["eventID"] == nil else {
                    repeated += 1
                    continue
                }
                identity += "-\(earlier)"
            }
            entries.append(
                Entry(
                    index: index, event: EPCISEvent(json: json, recordTimeMs: 0), identity: identity
                ))
        }
    }

    static func parse(_ body: [UInt8]) throws -> JSONView {
        let text = ByteOrderMark.dropped(body)
        do throws(JSONError) {
            do throws(JSONError) {
                return try JSONDocument(parsing: text, limits: limits).root
            } catch {
                guard error.reason == .duplicateKey else { throw error }
                let resolved = RepeatedKeys.resolved(text, depthMax: limits.depth)
                return try JSONDocument(parsing: resolved, limits: limits).root
            }
        } catch {
            throw NodeError.invalid(error.description)
        }
    }

    /// 128 bits of the hash of the canonical form. They are stored, so this must not change.
    static func identity(
        of event: JSONView, in context: LinkedDataContext, without ignored: String? = nil
    ) -> String {
        let context = context.applied(to: event)
        var writer = JSONWriter(capacityBytes: event.range.count)
        Shape.compact(event, to: &writer) {
            $0 == "@context" || $0 == ignored ? nil : context.expanded($0)
        }
        return Hex.encode(Digest.sha256(writer.bytes).bytes.prefix(16))
    }

    private static func content(
        of root: JSONView
    ) throws(Violation) -> ([JSONView], LinkedDataContext) {
        let type = root["type"]?.string
        let isQueryResult = type == "EPCISQueryDocument"
        guard isQueryResult || type == "EPCISDocument" else {
            guard root.hasElements || type?.hasSuffix("Event") == true || root["eventTime"] != nil
            else { throw Violation("expected an object whose type is EPCISDocument") }
            return (Array(root.elementsOrSelf), LinkedDataContext())
        }
        try EventSchema.checkEnvelope(root, isQueryResult: isQueryResult)
        let body =
            isQueryResult ? root["epcisBody"]?["queryResults"]?["resultsBody"] : root["epcisBody"]
        guard let list = body?["eventList"], list.kind == .array else {
            throw Violation("expected an array").within("eventList")
        }
        return (Array(list.elements), try LinkedDataContext(root["@context"]))
    }
}

extension NodeError {
    static func invalid(_ reason: String) -> NodeError {
        NodeError(.badRequest, reason, hint: "send valid EPCIS 2.0 JSON; nothing was stored")
    }
}
