import HTTPKit

extension APIOperation {
    private static let fhir = "application/fhir+json"

    static var ownInbox: APIOperation {
        page("The caller's pending tasks and notifications.", problems: [429, 503, 507])
    }

    static var inbox: APIOperation {
        one(
            "The caller's recent notifications, newest first.", json,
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
                    name: "since", summary: "Start time in ms since 1970; 30 days ago by default.",
                    schema: APISchema.count)
            ], problems: [429, 503, 507])
    }

    static var inboxEvents: APIOperation {
        APIOperation(
            summary: "Streams the caller's notifications as server-sent events.",
            query: [
                Parameter(
                    name: "seconds", summary: "Duration of the stream; 900 by default.",
                    schema: APISchema.count)
            ],
            headers: [
                Parameter(
                    name: "Last-Event-ID", summary: "The id of the last event received.",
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
            summary: "Creates a subscription for the caller (docs/guides/notifications.md).",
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
            summary: "Deletes one of the caller's subscriptions.", answers: [(204, [])],
            problems: [404, 406], form: .outcome)
    }

    static var subscriptionStatus: APIOperation {
        let resource = [(type: fhir, schema: APISchema.named("Resource"))]
        return APIOperation(
            summary: "The subscription's delivery status and event count.",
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
            summary: "The subscription's events that the caller may still see.",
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
