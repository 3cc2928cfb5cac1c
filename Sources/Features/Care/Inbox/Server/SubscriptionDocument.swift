package import CairnKit

/// Reads and writes FHIR R4 Subscriptions, following HL7's backport of R5 topics, and builds the
/// notifications for receivers.
package enum SubscriptionDocument {
    /// The built-in subscription topics.
    package enum Topic: String, CaseIterable {
        /// The notices that the subscriber's inbox shows.
        case inbox = "urn:cairn:topic:inbox"
        /// Writes to one patient's records, as far as the subscriber may read them.
        case records = "urn:cairn:topic:records"
    }

    /// Why a message is sent, or what it answers.
    package enum Message: String {
        case handshake, heartbeat
        case events = "event-notification"
        case status = "query-status"
        case query = "query-event"
    }

    /// An event, with the record that it is about if the notification names one.
    package struct Event {
        package let event: WireNoticeEvent
        let reference: String?
        /// The matching version, for a search subscription.
        var version: VersionRow?
        var resource: [UInt8]?
    }

    private static let backport = "http://hl7.org/fhir/uv/subscriptions-backport"
    private static let structure = backport + "/StructureDefinition/backport-"
    private static let filter = structure + "filter-criteria"
    private static let heartbeat = structure + "heartbeat-period"
    private static let timeout = structure + "timeout"
    private static let maxCount = structure + "max-count"
    private static let content = structure + "payload-content"
    private static let statusProfile = structure + "subscription-status-r4"
    /// The channel type for mail, and the prefix of its addresses.
    static let mail = "email"
    static let mailScheme = "mailto:"
    static let noticeSystem = "urn:cairn:notice:"
    /// Seconds between heartbeats.
    private static let heartbeats: ClosedRange<UInt32> = 10...UInt32(Duration.days(1).wholeSeconds)
    /// The size limit of an endpoint address and of the `Authorization` value.
    private static let textBytesMax = 2_048
    /// Headers that the node sets, or that would change how a request is framed.
    private static let reservedHeaders: Set = [
        "connection", "content-digest", "content-encoding", "content-length", "content-type",
        "expect", "host", "signature", "signature-input", "te", "trailer", "transfer-encoding",
        "upgrade", "user-agent",
    ]

    // MARK: Reading

    /// Parses a Subscription resource.
    ///
    /// - Returns: the requested subscription. Its subscriber and cursors are not filled in yet.
    /// - Throws: `NodeError`: `unprocessable` with the element that is not understood.
    static func read(_ resource: JSONView) throws -> StoredSubscription {
        let issues = ResourceValidator().validate(resource, expectedType: "Subscription")
        guard !issues.contains(where: \.isError) else {
            throw NodeError(
                .unprocessable, "the body is not a valid FHIR R4 Subscription",
                hint: "correct the listed elements and retry", issues: issues)
        }
        try requireOnly(
            [
                "resourceType", "id", "meta", "text", "status", "reason", "criteria", "_criteria",
                "channel", "end", "error", "contact",
            ], in: resource)
        let criteria = resource["criteria"]?.string ?? ""
        let topic = Topic(rawValue: criteria)
        var draft = WireSubscription()
        var options = SubscriptionOptions()
        options.isPaused = resource["status"]?.string == "off"
        let filters = try extensions(resource["_criteria"], [filter])
        if topic == nil {
            options.search = try search(criteria, filters.map { $0.value["valueString"]?.string })
        } else if topic == .records {
            guard filters.count == 1, let text = filters[0].value["valueString"]?.string,
                let read = RecordFilter(criteria: text)
            else {
                throw problem(
                    "criteria",
                    "add one \(filter) extension, such as patient=Patient/41 or "
                        + "Encounter?patient=Patient/41")
            }
            draft.filter = read
        } else if !filters.isEmpty {
            throw problem("criteria", "this topic takes no filter")
        }
        if let end = resource["end"]?.string.flatMap(Instant.parse) {
            draft.untilMs = UInt64(clamping: end)
        }
        if let channel = resource["channel"] {
            try read(channel, into: &draft)
            try readHeaders(channel, &draft, &options)
            try readContent(channel, draft, &options)
        }
        return StoredSubscription(kept: draft, options: options)
    }

    private static func search(_ criteria: String, _ filters: [String?]) throws
        -> SubscriptionSearch
    {
        let isTopic = criteria.prefix { $0 != "?" }.contains(":")
        let parts = ((isTopic ? [] : [criteria]) + filters.map { $0 ?? "" }).map(
            SubscriptionSearch.split)
        let types = Set(parts.compactMap(\.type))
        guard types.count <= 1, !types.contains("") else {
            throw problem("criteria", "write each filter as Type?name=value, with the same type")
        }
        return SubscriptionSearch(
            type: types.first ?? "",
            query: parts.map(\.query).filter { !$0.isEmpty }.joined(separator: "&"),
            topic: isTopic ? SiteTopic(url: criteria) : nil)
    }

    private static func readContent(
        _ channel: JSONView, _ draft: WireSubscription, _ options: inout SubscriptionOptions
    ) throws {
        let codes = try extensions(channel["_payload"], [content]).map {
            $0.value["valueCode"]?.string.flatMap(SubscriptionOptions.Content.init)
        }
        guard let chosen = codes.first ?? .some(.empty), Set(codes).count <= 1 else {
            throw problem("channel.payload", "use the content empty, id-only or full-resource")
        }
        guard let search = options.search else {
            guard chosen != .empty else { return }
            throw problem(
                "channel.payload", "this topic's content is empty; subscribe to a search instead")
        }
        guard draft.channel != mail else { throw problem("channel.type", "use rest-hook") }
        options.isPlain = search.topic == nil && codes.isEmpty
        options.content = options.isPlain && channel["payload"] != nil ? .fullResource : chosen
        if options.isPlain, draft.heartbeatSeconds > 0 {
            throw problem("channel.extension", "heartbeats need the extension \(content)")
        }
    }

    /// No error quotes a header, which may be a secret.
    private static func readHeaders(
        _ channel: JSONView, _ draft: inout WireSubscription, _ options: inout SubscriptionOptions
    ) throws {
        for (place, field) in channel.strings("header").enumerated() {
            let element = "channel.header[\(place)]"
            guard let parts = field.wholeMatch(of: /([A-Za-z0-9_.-]+): *([!-~][ -~]*)/),
                field.utf8.allSatisfy({ $0 < 0x7f }), parts.2.utf8.count <= textBytesMax
            else {
                throw problem(
                    element, "write Name: value, in up to \(textBytesMax) ASCII characters")
            }
            let name = parts.1.lowercased()
            if name == "content-type", parts.2 == NoticeCall.mediaType { continue }
            guard !reservedHeaders.contains(name),
                options.headers.updateValue(String(parts.2), forKey: name) == nil
            else { throw problem(element, "remove it: it is repeated, or the node sets it itself") }
        }
        draft.authorization = options.headers.removeValue(forKey: "authorization") ?? ""
    }

    private static func read(_ channel: JSONView, into draft: inout WireSubscription) throws {
        try requireOnly(
            ["type", "endpoint", "payload", "_payload", "header", "extension"], in: channel)
        draft.channel = channel["type"]?.string ?? ""
        draft.endpoint = channel["endpoint"]?.string ?? ""
        let isMail = draft.channel == mail
        guard isMail || draft.channel == "rest-hook" else {
            throw problem("channel.type", "use rest-hook or email")
        }
        let isPlain = draft.endpoint.utf8.allSatisfy { (0x21...0x7e).contains($0) }
        let schemes = isMail ? [mailScheme] : ["https://", "http://"]
        guard schemes.contains(where: { draft.endpoint.hasPrefix($0) }), isPlain,
            draft.endpoint.utf8.count <= textBytesMax
        else {
            throw problem(
                "channel.endpoint",
                isMail ? "use mailto:ADDRESS" : "use an https URL")
        }
        guard !isMail || (channel["header"] == nil && channel["extension"] == nil) else {
            throw problem("channel", "an email channel takes no header and no extension")
        }
        // Mail is the same plain text whichever media type is requested.
        let payload = channel["payload"]?.string
        guard isMail || [nil, NoticeCall.mediaType, "application/json"].contains(payload) else {
            throw problem("channel.payload", "use \(NoticeCall.mediaType)")
        }
        for (url, value) in try extensions(channel, [heartbeat, timeout, maxCount]) {
            let name = url == maxCount ? "valuePositiveInt" : "valueUnsignedInt"
            try read(value[name]?.numberText.flatMap { UInt32($0) } ?? 0, of: url, into: &draft)
        }
    }

    /// Applies the number in one of the channel's extensions. A timeout or an event count above the
    /// maximum is lowered to the maximum, which the response shows.
    private static func read(
        _ number: UInt32, of url: String, into draft: inout WireSubscription
    ) throws {
        if url == heartbeat {
            guard heartbeats.contains(number) else {
                throw problem(
                    "channel.extension",
                    "the heartbeat period must be \(heartbeats.lowerBound) to "
                        + "\(heartbeats.upperBound) s"
                )
            }
            draft.heartbeatSeconds = number
            return
        }
        guard number > 0 else { throw problem("channel.extension", "\(url) must be at least 1") }
        if url == timeout {
            draft.timeoutSeconds = min(number, NoticeCall.secondsMax)
        } else {
            draft.maxCount = min(number, UInt32(Subscriptions.togetherMax))
        }
    }

    private static func extensions(
        _ element: JSONView?, _ known: Set<String>
    ) throws -> [(url: String, value: JSONView)] {
        try element?["extension"]?.elements.map { value -> (url: String, value: JSONView) in
            let url = value["url"]?.string ?? ""
            guard known.contains(url) else {
                throw problem("extension", "\(url) is not supported")
            }
            return (url, value)
        } ?? []
    }

    private static func requireOnly(_ known: Set<String>, in element: JSONView) throws {
        for (key, _) in element.members where !known.contains(key.string ?? "") {
            throw problem(key.string ?? "", "remove this element; it is not supported")
        }
    }

    static func problem(_ element: String, _ hint: String) -> NodeError {
        NodeError(
            .unprocessable, "\(element) of the Subscription is invalid or not supported", hint: hint
        )
    }

    // MARK: Writing

    static func status(_ known: Subscriptions.Known) -> String {
        if known.options.isPaused { return "off" }
        return known.problem != nil ? "error" : known.kept.active ? "active" : "requested"
    }

    /// `nil` for search criteria.
    private static func topic(_ known: Subscriptions.Known) -> String? {
        if let search = known.options.search { return search.topic?.url }
        return (known.kept.subject.isEmpty ? Topic.inbox : .records).rawValue
    }

    /// The resource, without its headers.
    package static func json(_ known: Subscriptions.Known) -> [UInt8] {
        let kept = known.kept
        let options = known.options
        let mediaType = kept.channel == mail ? "text/plain" : NoticeCall.mediaType
        func extended(_ url: String, _ element: String, _ value: String) -> JSONObject {
            JSONObject(["extension": [JSONObject(["url": url, element: value])]])
        }
        let numbers = [
            (url: heartbeat, name: "valueUnsignedInt", value: kept.heartbeatSeconds),
            (url: timeout, name: "valueUnsignedInt", value: kept.timeoutSeconds),
            (url: maxCount, name: "valuePositiveInt", value: kept.maxCount),
        ].filter { $0.value > 0 }
        let channel = JSONObject([
            "extension": numbers.map { JSONObject(["url": $0.url, $0.name: Int($0.value)]) },
            "type": kept.channel, "endpoint": kept.endpoint,
            "payload": options.isPlain && options.content == .empty ? nil : mediaType,
            "_payload": options.isPlain
                ? nil : extended(content, "valueCode", options.content.rawValue),
        ])
        let criteria = extended(
            filter, "valueString", options.search?.criteria ?? kept.filter.criteria)
        let isFiltered =
            options.search.map { $0.topic != nil && !$0.query.isEmpty } ?? !kept.patient.isEmpty
        let shown: String? = topic(known) ?? options.search?.criteria
        return JSONObject([
            "resourceType": "Subscription", "id": Hex.encode(kept.id), "status": status(known),
            "reason": "Notices", "criteria": shown,
            "_criteria": isFiltered ? criteria : nil, "error": known.error,
            "channel": channel,
            "end": kept.untilMs > 0 ? Instant.format(Int64(clamping: kept.untilMs)) : nil,
        ]).bytes
    }
}

/// What receivers get, and what `$status` and `$events` answer: a Bundle with the subscription's
/// status, in the form of the backport for R4.
extension SubscriptionDocument {
    /// A complete notification Bundle.
    ///
    /// - Parameter isEmpty: whether to leave out what the events are about.
    package static func message(
        _ kind: Message, _ known: Subscriptions.Known, _ events: [Event] = [], isEmpty: Bool = false
    ) -> [UInt8] {
        let id = Hex.encode(known.kept.id)
        let status = parameters(kind, known, events, isEmpty: isEmpty)
        // HL7 defines the response of $status as a searchset Bundle, and all others as history.
        var bundle = BundleWriter(
            kind == .status ? .searchset : .history, total: kind == .status ? 1 : nil)
        var entry = BundleWriter.Entry(resource: status)
        if kind == .status {
            entry.searchMode = .match
        } else {
            entry.request = .init(method: .get, url: "Subscription/\(id)/$status")
            entry.response = .init(status: "200")
        }
        bundle.append(entry)
        for one in events where !isEmpty {
            guard let row = one.version, let base = known.options.search?.base else { continue }
            bundle.append(
                .init(
                    fullUrl: "\(base)/\(row.reference)", resource: one.resource,
                    request: .init(method: .put, url: row.reference),
                    response: .init(status: row.version == 1 ? "201" : "200", etag: row.etag)))
        }
        return bundle.finish()
    }

    static func parameters(
        _ kind: Message, _ known: Subscriptions.Known, _ events: [Event], isEmpty: Bool
    ) -> [UInt8] {
        let subscription = JSONObject.reference("Subscription/\(Hex.encode(known.kept.id))")
        var all: [JSONObject?] = [
            .parameter("subscription", "valueReference", subscription),
            .parameter("topic", "valueCanonical", topic(known)),
            .parameter("status", "valueCode", status(known)),
            .parameter("type", "valueCode", kind.rawValue),
            .parameter("events-since-subscription-start", "valueString", "\(known.kept.newest)"),
        ]
        all.append(
            .parameter(
                "error", "valueCodeableConcept", known.error.map { JSONObject(["text": $0]) }))
        for one in events {
            let time = Instant.format(Int64(clamping: one.event.atMs))
            let parts: [JSONObject?] = [
                .parameter("event-number", "valueString", "\(one.event.number)"),
                .parameter("timestamp", "valueInstant", time),
                .parameter("focus", "valueReference", isEmpty ? nil : focus(one)),
            ]
            all.append(.parameter("notification-event", parts: parts))
        }
        return JSONObject([
            "resourceType": "Parameters", "meta": JSONObject(["profile": [statusProfile]]),
            "parameter": all.compactMap { $0 },
        ]).bytes
    }

    /// An event's focus: a reference for a record, or else an identifier made of the notice's kind
    /// and its `about` value.
    private static func focus(_ one: Event) -> JSONObject {
        if let reference = one.reference { return .reference(reference) }
        let identifier = JSONObject.identifier(noticeSystem + one.event.kind, one.event.about)
        return JSONObject(["identifier": identifier])
    }
}
