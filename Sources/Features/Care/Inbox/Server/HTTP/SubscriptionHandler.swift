import CairnKit

/// Serves the FHIR Subscriptions through which this node notifies people
/// (docs/guides/notifications.md).
struct SubscriptionHandler: RouteHandler {
    let context: RouteContext

    /// The subscription in the path.
    private var named: Subscriptions.Known {
        get throws { try node.subscriptions.one(call.argument(0), of: caller.person) }
    }

    func list() async throws -> Response {
        let parameters = try await input()
        try parameters.requireOnly([
            "_count", "_id", "criteria", "payload", "status", "topic", "type", "url",
        ])
        // One person has too few subscriptions to need paging.
        let all = try matching(parameters.rest.filter { $0.name != "_count" })
        var bundle = BundleWriter(
            .searchset, total: all.count,
            selfLink: SearchLinks(base: "\(call.fhirBase)/Subscription", query: call.query ?? "")
                .own)
        for known in all {
            let json = SubscriptionDocument.json(known)
            bundle.append(.init(fullUrl: url(known), resource: json, searchMode: .match))
        }
        return Response.json(bundle.finish(), isFHIR: true)
    }

    /// `Subscription/$status`, whose repeated parameters are alternatives.
    func statuses() async throws -> Response {
        let parameters = try await input()
        try parameters.requireOnly(["id", "status"])
        let all = try matching(
            Dictionary(grouping: parameters.rest, by: \.name).map {
                ($0, $1.map(\.value).joined(separator: ","))
            })
        var bundle = BundleWriter(.searchset, total: all.count)
        for known in all {
            bundle.append(
                .init(
                    fullUrl: RandomUUID.urn(),
                    resource: SubscriptionDocument.parameters(.status, known, [], isEmpty: false),
                    searchMode: .match))
        }
        return Response.json(bundle.finish(), isFHIR: true)
    }

    /// The caller's subscriptions that meet all criteria.
    private func matching(_ criteria: [(name: String, value: String)]) throws -> [Subscriptions
        .Known]
    {
        try node.subscriptions.load()
        let elements = ["_id": "id", "topic": "criteria", "url": "endpoint"]
        return try node.subscriptions.all(of: caller.person).filter { known in
            let json = try JSONDocument(parsing: SubscriptionDocument.json(known)).root
            return criteria.allSatisfy { name, wanted in
                let element = elements[name] ?? name
                let value = (json[element] ?? json["channel"]?[element])?.string ?? ""
                return wanted.isEmpty || wanted == value
                    || wanted.split(separator: ",").contains {
                        name == "criteria"
                            ? value.lowercased().hasPrefix($0.lowercased())
                            : $0 == value || $0.hasSuffix("|" + value)
                    }
            }
        }
    }

    func read() async throws -> Response {
        try await input().requireOnly([])
        return Response.json(SubscriptionDocument.json(try named), isFHIR: true)
    }

    func end() async throws -> Response {
        try await input().requireOnly([])
        try node.subscriptions.end(call.argument(0), of: caller.person)
        return Response.empty(.noContent)
    }

    func status() async throws -> Response {
        // These parameters filter a list. The backport says to ignore them for a single
        // subscription.
        try await input().requireOnly(["id", "status"])
        return Response.json(SubscriptionDocument.message(.status, try named), isFHIR: true)
    }

    func events() async throws -> Response {
        let numbers = try eventNumbers(await input())
        let known = try named
        var events = [SubscriptionDocument.Event]()
        if known.options.search == nil {
            events = try node.subscriptions.events(of: known, numbers, for: reader)
        } else {
            for event in known.kept.events where numbers.contains(event.number) {
                let shown = try await node.subscriptions.reveal(event, .idOnly, to: reader)
                if let shown { events.append(shown) }
            }
        }
        return Response.json(SubscriptionDocument.message(.query, known, events), isFHIR: true)
    }

    /// The parameters of the query and, for POST, of the body.
    private func input() async throws -> FHIRParameters {
        let query = try call.fhirParameters()
        guard call.endpoint.method == .post else {
            try call.body.requireNone()
            return query
        }
        return FHIRParameters(query.rest + (try await postedParameters()))
    }

    private func posted() async throws -> StoredSubscription {
        try call.fhirParameters().requireOnly([])
        try ContentNegotiation.requireJSONBody(call)
        return try await call.body.collect(
            limitBytes: GatewayLimits.subscriptionBodyBytesMax
        ) { body in
            guard let document = try? JSONDocument(input: body) else {
                throw NodeError(
                    .badRequest, "the body is not valid JSON", hint: "send a Subscription")
            }
            if let id = call.arguments.first, document.root["id"]?.string ?? id != id {
                throw NodeError(
                    .badRequest, "the Subscription's id differs from the one in the URL")
            }
            return try SubscriptionDocument.read(document.root)
        }
    }

    func update() async throws -> Response {
        let known = try named
        try node.subscriptions.update(known, to: await posted())
        return Response.json(SubscriptionDocument.json(try named), isFHIR: true)
    }

    /// POST /fhir/Subscription. A subscription notifies only the caller who created it.
    func subscribe() async throws -> Response {
        let asked = try await posted()
        let reader = try reader
        var draft = asked.kept
        var options = asked.options
        if options.search != nil, Permissions.readers.isDisjoint(with: try caller.roles) {
            throw NodeError(
                .forbidden, "your roles do not allow searching records",
                hint: "subscribe as a person who may run this search")
        }
        options.search?.base = call.fhirBase
        try await options.search?.resolveTopic(reader)
        _ = try await options.search?.matchers(reader)
        var subject: Identifier?
        if !draft.patient.isEmpty {
            draft.filter.patient = try reader.lookup.named(draft.filter.patient, type: "Patient")
                .fhirID
            subject = try node.subject(ofPatient: draft.filter.patient)
        }
        let known = try node.subscriptions.add(draft, options, about: subject, by: reader.request)
        return Response.json(
            SubscriptionDocument.json(known), status: .created, isFHIR: true,
            headers: [.location: url(known)])
    }

    private func url(_ known: Subscriptions.Known) -> String {
        "\(call.fhirBase)/Subscription/\(Hex.encode(known.kept.id))"
    }

    /// The parameters of an operation invoked by POST, whose body is a Parameters resource or
    /// empty.
    private func postedParameters() async throws -> [(name: String, value: String)] {
        try await call.body.collect(
            limitBytes: GatewayLimits.subscriptionBodyBytesMax
        ) { body -> [(name: String, value: String)] in
            guard !body.isEmpty else { return [] }
            try ContentNegotiation.requireJSONBody(call)
            let hint = "send a Parameters resource, or no body"
            guard let root = try? JSONDocument(input: body).root else {
                throw NodeError(.badRequest, "the body is not valid JSON", hint: hint)
            }
            let issues = ResourceValidator().validate(root, expectedType: "Parameters")
            guard !issues.contains(where: \.isError) else {
                throw NodeError(
                    .badRequest, "the body is not a valid FHIR R4 Parameters resource", hint: hint,
                    issues: issues)
            }
            return root.items("parameter").map { one in
                let value = one.choiceValue?.value
                return (one["name"]?.string ?? "", value?.string ?? value?.numberText ?? "")
            }
        }
    }

    private func eventNumbers(_ parameters: FHIRParameters) throws -> ClosedRange<UInt64> {
        let names = ["eventsSinceNumber", "eventsUntilNumber"]
        // The backport defines `content` as a hint, which a server may ignore.
        try parameters.requireOnly(Set(names + ["content"]))
        let numbers = try names.map { name in
            try parameters.value(name).map { text in
                guard let number = UInt64(text) else {
                    throw NodeError(.badRequest, "\(name) must be an event number")
                }
                return number
            }
        }
        let first = numbers[0] ?? 0
        let last = numbers[1] ?? .max
        guard first <= last else {
            throw NodeError(.badRequest, "eventsUntilNumber is before eventsSinceNumber")
        }
        return first...last
    }
}
