import HTTPKit

extension APIOperation {
    private static let fhir = "application/fhir+json"

    static var ownInbox: APIOperation {
        page("What awaits somebody, and what concerns them.", problems: [429, 503, 507])
    }

    static var inbox: APIOperation {
        one(
            "What happened lately that concerns the caller, the newest first.", json,
            APISchema.object([
                (
                    "notices",
                    APISchema.list(
                        APISchema.object([
                            ("kind", APISchema.string), ("atMs", APISchema.integer),
                            ("about", APISchema.string),
                        ]))
                )
            ]),
            query: [
                Parameter(
                    name: "since", summary: "From when on; 30 days ago by default.",
                    schema: APISchema.count)
            ], problems: [429, 503, 507])
    }

    static var inboxEvents: APIOperation {
        APIOperation(
            summary: "What concerns the caller as it happens: server-sent events.",
            query: [
                Parameter(
                    name: "seconds", summary: "When it ends; 900 by default.",
                    schema: APISchema.count)
            ],
            headers: [
                Parameter(
                    name: "Last-Event-ID", summary: "The last id that came.",
                    schema: APISchema.string)
            ],
            answers: [(200, [("text/event-stream", APISchema.string)])], problems: [429])
    }

    static var subscriptions: APIOperation {
        let resource = [(type: fhir, schema: APISchema.named("Resource"))]
        return APIOperation(
            summary: "The caller's subscriptions.", answers: [(200, resource)],
            problems: [406], form: .outcome)
    }

    static var subscribe: APIOperation {
        let resource = [(type: fhir, schema: APISchema.named("Resource"))]
        return APIOperation(
            summary: "Has the caller told at an address of theirs (docs/guides/notifications.md).",
            body: resource, answers: [(201, resource)],
            problems: [404, 406, 409, 410, 413, 415, 422], form: .outcome)
    }

    static var subscription: APIOperation {
        let resource = [(type: fhir, schema: APISchema.named("Resource"))]
        return APIOperation(
            summary: "One of the caller's subscriptions.",
            answers: [(200, resource)], problems: [404, 406], form: .outcome)
    }

    static var endSubscription: APIOperation {
        APIOperation(
            summary: "Ends one of the caller's subscriptions.", answers: [(204, [])],
            problems: [404, 406], form: .outcome)
    }

    static var subscriptionStatus: APIOperation {
        let resource = [(type: fhir, schema: APISchema.named("Resource"))]
        return APIOperation(
            summary: "Whether the receiver is reached, and how much there was to tell.",
            answers: [(200, resource)], problems: [404, 406], form: .outcome)
    }

    static var subscriptionStatusByPost: APIOperation {
        let resource = [(type: fhir, schema: APISchema.named("Resource"))]
        var said = APIOperation.subscriptionStatus
        (said.body, said.bodyIsRequired) = (resource, false)
        said.problems += [413, 415]
        return said
    }

    static var subscriptionEvents: APIOperation {
        let resource = [(type: fhir, schema: APISchema.named("Resource"))]
        return APIOperation(
            summary: "What the caller was told of, as far as they may still know it.",
            query: ["eventsSinceNumber", "eventsUntilNumber"].map {
                Parameter(name: $0, summary: "An event's number.", schema: APISchema.count)
            }, answers: [(200, resource)], problems: [404, 406], form: .outcome)
    }

    static var subscriptionEventsByPost: APIOperation {
        let resource = [(type: fhir, schema: APISchema.named("Resource"))]
        var said = APIOperation.subscriptionEvents
        (said.body, said.bodyIsRequired) = (resource, false)
        said.problems += [413, 415]
        return said
    }
}
