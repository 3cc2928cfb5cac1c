package import CairnKit

extension InboxFeature: EndpointProvider {
    package static let endpoints =
        inbox + subscriptions + statusOperations + statusLists + eventOperations

    private static let everybody = Permissions.Rule.roles(Set(Role.allCases))
    private static let fhir = "application/fhir+json"
    private static let resource = APISchema.named("Resource")

    private static let inbox: [Endpoint] = [
        .page(
            "/inbox", name: "ownInbox", permission: everybody,
            summary: "The caller's pending tasks and notifications.", problems: [429, 503, 507]
        ) { try await InboxHandler($0).ownInbox() }.translatedForPatients,
        .json(
            NoticeList.route, name: "inbox", permission: everybody, traits: [.onRecords],
            summary: "The caller's recent notifications, newest first.",
            query: [
                .init(
                    name: "since", summary: "Start time in ms since 1970; 30 days ago by default.",
                    schema: APISchema.count)
            ], problems: [429, 503, 507]
        ) { try await InboxHandler($0).list() },
        Endpoint(
            .get, "/api/v1/inbox/events", name: "inboxEvents", permission: everybody,
            traits: [.onRecords, .stream],
            documentation: APIOperation(
                summary: "Streams the caller's notifications as server-sent events.",
                query: [
                    .init(
                        name: "seconds", summary: "Duration of the stream; 900 by default.",
                        schema: APISchema.count)
                ],
                headers: [
                    .init(
                        name: "Last-Event-ID", summary: "The id of the last event received.",
                        schema: APISchema.string)
                ], answers: [(200, [("text/event-stream", APISchema.string)])], problems: [429])
        ) { try InboxHandler($0).inboxEvents() },
    ]

    private static let subscriptions = [
        Endpoint(
            .get, "/fhir/Subscription", name: "subscriptions", permission: everybody,
            documentation: .one(
                "The caller's subscriptions.", fhir, resource, problems: [406], form: .outcome)
        ) { try await SubscriptionHandler($0).list() },
        Endpoint(
            .post, "/fhir/Subscription", name: "subscribe", permission: everybody,
            traits: [.onRecords],
            documentation: APIOperation(
                summary: "Creates a subscription for the caller (docs/guides/notifications.md).",
                body: [(fhir, resource)], answers: [(201, [(fhir, resource)])],
                problems: [404, 406, 409, 410, 413, 415, 422], form: .outcome)
        ) { try await SubscriptionHandler($0).subscribe() },
        Endpoint(
            .get, "/fhir/Subscription/{id}", name: "subscription", permission: everybody,
            documentation: .one(
                "One of the caller's subscriptions.", fhir, resource, problems: [404, 406],
                form: .outcome)
        ) { try await SubscriptionHandler($0).read() },
        Endpoint(
            .put, "/fhir/Subscription/{id}", name: "updateSubscription", permission: everybody,
            documentation: APIOperation(
                summary: "Changes a subscription's channel, or pauses or resumes it.",
                body: [(fhir, resource)], answers: [(200, [(fhir, resource)])],
                problems: [404, 406, 413, 415, 422], form: .outcome)
        ) { try await SubscriptionHandler($0).update() },
        Endpoint(
            .delete, "/fhir/Subscription/{id}", name: "endSubscription", permission: everybody,
            documentation: APIOperation(
                summary: "Deletes one of the caller's subscriptions.", answers: [(204, [])],
                problems: [404, 406], form: .outcome)
        ) { try await SubscriptionHandler($0).end() },
    ]

    private static let statusOperations = [false, true].map { isPost in
        Endpoint(
            isPost ? .post : .get, "/fhir/Subscription/{id}/$status",
            name: isPost ? "subscriptionStatusByPost" : "subscriptionStatus", permission: everybody,
            documentation: operation("The subscription's delivery status and event count.", isPost)
        ) { try await SubscriptionHandler($0).status() }
    }

    private static let statusLists = [false, true].map { isPost in
        Endpoint(
            isPost ? .post : .get, "/fhir/Subscription/$status",
            name: isPost ? "subscriptionStatusesByPost" : "subscriptionStatuses",
            permission: everybody,
            documentation: operation("The delivery status of the caller's subscriptions.", isPost)
        ) { try await SubscriptionHandler($0).statuses() }
    }

    private static let eventOperations = [false, true].map { isPost in
        Endpoint(
            isPost ? .post : .get, "/fhir/Subscription/{id}/$events",
            name: isPost ? "subscriptionEventsByPost" : "subscriptionEvents", permission: everybody,
            traits: [.onRecords],
            documentation: operation(
                "The subscription's events that the caller may still see.", isPost,
                numbers: ["eventsSinceNumber", "eventsUntilNumber"])
        ) { try await SubscriptionHandler($0).events() }
    }

    private static func operation(_ summary: String, _ isPost: Bool, numbers: [String] = [])
        -> APIOperation
    {
        APIOperation(
            summary: summary,
            query: numbers.map {
                .init(name: $0, summary: "An event's number.", schema: APISchema.count)
            },
            body: isPost ? [(fhir, resource)] : [], bodyIsRequired: !isPost,
            answers: [(200, [(fhir, resource)])],
            problems: [404, 406] + (isPost ? [413, 415] : []),
            form: .outcome)
    }

    package static func prepare(_ handlers: Handlers) {
        let subscriptions = handlers.node.subscriptions
        handlers.metrics.onScrape { registry in
            let failures = subscriptions.mailFailures
            registry.gauge("cairn_mail_failures").set(Double(failures.attempts))
            registry.gauge("cairn_mail_dropped").set(Double(failures.dropped))
        }
    }
}

extension InboxFeature: TopicProvider {
    package static let topics = SubscriptionDocument.Topic.allCases.map(\.rawValue)
}

/// The response of GET /api/v1/inbox.
struct NoticeList: Codable {
    struct Item: Codable {
        let kind: String
        let atMs: UInt64
        let about: String
    }

    static let route = Route<NoBody, NoticeList>(.get, "/api/v1/inbox")

    let notices: [Item]
}

/// Answers one request for the caller's notices.
struct InboxHandler: RouteHandler {
    let context: RouteContext

    /// What happened lately that concerns the caller.
    func list() async throws -> NoticeList {
        let since = try parameters.value("since").map { text in
            guard let since = UInt64(text) else {
                throw NodeError(.badRequest, "since must be a time in milliseconds since 1970")
            }
            return since
        }
        return NoticeList(
            notices: try await NoticeReader(reader).notices(sinceMs: since).map {
                NoticeList.Item(kind: $0.kind.rawValue, atMs: $0.atMs, about: $0.about)
            })
    }
}
