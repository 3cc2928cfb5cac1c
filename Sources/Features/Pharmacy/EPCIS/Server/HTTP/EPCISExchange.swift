import CairnKit

/// One request to the REST binding of EPCIS 2.0. The gateway writes errors as problem details.
struct EPCISExchange: RouteHandler {
    private static let version = "2.0.0"
    private static let behaviourField = HTTPField.Name.own("GS1-Capture-Error-Behaviour")
    private static let linkedData = "application/ld+json"

    let context: RouteContext
    private let mediaType: String

    private var repository: EventRepository { services[EventRepository.self] }

    /// - Throws: `notAcceptable` where the client wants XML or another version.
    init(context: RouteContext) throws {
        self.context = context
        let call = context.call
        let accepted = MediaRange.list(call.header(.accept) ?? "").map(\.type)
        guard
            accepted.isEmpty
                || accepted.contains(where: { $0.hasSuffix("json") || $0.hasSuffix("*") })
        else {
            throw NodeError(
                .notAcceptable, "events are served as JSON only", hint: "accept application/json")
        }
        mediaType = accepted.first == Self.linkedData ? Self.linkedData : APIOperation.json
        for (bound, admitted) in [("Version", 2...2), ("Min", 0...2), ("Max", 2...Int.max)] {
            for name in ["GS1-EPCIS-\(bound)", "GS1-CBV-\(bound)"] {
                guard let value = call.header(.own(name)),
                    !admitted.contains(Int(value.cut(at: ".").first) ?? -1)
                else { continue }
                throw NodeError(
                    .notAcceptable, "\(name) excludes version \(Self.version), the only one served",
                    hint: "send \(Self.version), or leave the header out")
            }
        }
    }

    // MARK: Capture

    /// POST /epcis/capture. The job has ended when the response leaves.
    func capture() async throws -> Response {
        let asked = call.header(Self.behaviourField)?.lowercased() ?? "rollback"
        guard let behaviour = CaptureErrorBehaviour(rawValue: asked) else {
            throw NodeError.invalid("GS1-Capture-Error-Behaviour must be rollback or proceed")
        }
        let job = try await withBody {
            try await repository.capture($0, by: try caller, behaviour: behaviour)
        }
        return response(
            try Response.jsonBytes(job.document), status: .accepted,
            [
                .location: "\(call.origin)/epcis/capture/\(job.id)",
                Self.behaviourField: behaviour.rawValue,
            ])
    }

    /// POST /epcis/events
    func captureEvent() async throws -> Response {
        let match = try await withBody { body in
            let event = try Self.identified(try CaptureDocument.parse(body))
            let job = try await repository.capture(event, by: try caller)
            if let refusal = job.errors.first {
                throw NodeError(.badRequest, refusal.reason, hint: "the event was not stored")
            }
            return try await stored(try JSONDocument(parsing: event).root)
        }
        var writer = JSONWriter()
        try QueryDocument.write(match, withContext: true, to: &writer)
        let id = try JSONDocument(parsing: match.json).root["eventID"]?.string ?? ""
        return response(
            writer.bytes, status: .created,
            [.location: "\(call.origin)/epcis/events/\(URIText.escaped(id))"])
    }

    /// A single event in its stored form. One without an ID gets a UUID (version 8) that follows
    /// from its content, so that a retry stores nothing twice.
    private static func identified(_ sent: JSONView) throws -> [UInt8] {
        guard sent["epcisBody"] == nil else {
            throw NodeError(
                .badRequest, "expected one event", hint: "POST documents to /epcis/capture")
        }
        let event: [UInt8]
        do {
            event = try EventSchema.stored(sent)
        } catch {
            throw NodeError.invalid(error.description)
        }
        guard sent["eventID"] == nil else { return event }
        var digits = Array(
            CaptureDocument.identity(
                of: try JSONDocument(parsing: event).root, in: LinkedDataContext()))
        digits[12] = "8"
        digits[16] = "8"
        for place in [20, 16, 12, 8] { digits.insert("-", at: place) }
        return event.dropLast() + Array(",\"eventID\":\"urn:uuid:\(String(digits))\"}".utf8)
    }

    /// The repository's copy of an event, which an earlier capture may have stored.
    private func stored(_ event: JSONView) async throws -> EventPage.Match {
        let identity = CaptureDocument.identity(of: event, in: LinkedDataContext())
        var query = try EventQuery([("EQ_eventID", event["eventID"]?.string ?? "")])
        query.filters.append(
            EventFilter { CaptureDocument.identity(of: $0.json, in: $1) == identity })
        guard let match = try await repository.page(query).matches.first else {
            throw NodeError(
                .unavailable, "the event is stored but not yet indexed", hint: "send it again")
        }
        return match
    }

    private func withBody<Result: Sendable>(
        _ use: ([UInt8]) async throws -> Result
    ) async throws -> Result {
        guard MediaRange.list(call.header(.contentType) ?? "").first?.type.hasSuffix("xml") != true
        else {
            throw NodeError(
                .unsupportedMediaType, "EPCIS XML is not supported",
                hint: "send EPCIS 2.0 as application/json or application/ld+json")
        }
        if let name = try call.parameters().first?.name {
            throw NodeError.parameter(name, "is unknown")
        }
        return try await call.body.collect(limitBytes: GatewayLimits.jsonBodyBytesMax, use)
    }

    /// GET /epcis/capture/{captureID}
    func job() async throws -> Response { response(try await repository.job(call.argument(0))) }

    /// GET /epcis/capture
    func jobs() async throws -> Response {
        // Each may list a thousand errors.
        let perPageMax = 100
        var limit = EventQuery.perPageDefault
        var cursor = String?.none
        for (name, value) in try call.parameters() {
            switch name {
            case "perPage": limit = min(try EventQuery.count(name, value, least: 1), perPageMax)
            case "nextPageToken": cursor = value
            default: throw NodeError.parameter(name, "is unknown")
            }
        }
        let page = try await repository.jobs(limit: limit, after: cursor)
        let jobs = JSONValue.array(page.jobs.map { .raw($0[...]) })
        return response(jobs.bytes, try link(to: page.next))
    }

    /// OPTIONS, by which clients discover versions and limits.
    func discovery(allowing methods: String) -> Response {
        var headers = Self.versions
        headers[.allow] = methods
        for name in ["EPCIS-Min", "EPCIS-Max", "CBV-Min", "CBV-Max"] {
            headers[.own("GS1-" + name)] = Self.version
        }
        headers[.own("GS1-EPCIS-Capture-Limit")] = String(CaptureDocument.eventsMax)
        headers[.own("GS1-EPCIS-Capture-File-Size-Limit")] = String(GatewayLimits.jsonBodyBytesMax)
        headers[Self.behaviourField] = "all"
        return .empty(.noContent, headers: headers)
    }

    // MARK: Queries

    /// GET of events.
    ///
    /// - Parameters:
    ///   - field: what the placeholder of the path selects by.
    ///   - isRequired: whether no match means that the path does not exist.
    func events(by field: EventField? = nil, isRequired: Bool = false) async throws -> Response {
        var query = try EventQuery(try call.parameters())
        if let field {
            query.filters.append(
                try .oneOf(field, "in the path", URIText.unescaped(call.argument(0))))
        }
        let page = try await repository.page(query)
        if isRequired, page.matches.isEmpty {
            throw NodeError(
                .notFound, "there is no event with this ID",
                hint: "percent-encode the whole eventID")
        }
        return response(
            try QueryDocument.json(page.matches, nowMs: Int64(clamping: clock())),
            try link(to: page.next?.description)
        )
    }

    private func link(to token: String?) throws -> HTTPFields {
        guard let token else { return [:] }
        let pairs =
            try call.parameters().filter { $0.name != "nextPageToken" } + [("nextPageToken", token)]
        let query = pairs.map { "\(URIText.escaped($0.name))=\(URIText.escaped($0.value))" }
        return [
            .own("Link"):
                "<\(call.origin)\(call.path)?\(query.joined(separator: "&"))>; rel=\"next\""
        ]
    }

    private static let versions: HTTPFields = [
        .own("GS1-EPCIS-Version"): version, .own("GS1-CBV-Version"): version,
        .own("GS1-EPC-Format"): "Never_Translates",
    ]

    private func response(
        _ json: [UInt8], status: HTTPResponse.Status = .ok, _ headers: HTTPFields = [:]
    ) -> Response {
        .bytes(json, mediaType: mediaType, status: status, headers: Self.versions + headers)
    }
}
