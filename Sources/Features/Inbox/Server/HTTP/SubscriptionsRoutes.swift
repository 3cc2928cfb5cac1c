import AccessPolicy
import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import NodeSupport
import RecordStore

/// Whom this node tells that something concerns them, as FHIR Subscriptions
/// (docs/guides/notifications.md).
extension Handlers {
    func answerSubscriptions(_ call: Call) async throws -> Response {
        var parameters = try call.fhirParameters()
        switch call.operation {
        case "subscribe":
            try parameters.requireOnly([])
            return try await subscribe(call)
        case "subscriptionStatusByPost", "subscriptionEventsByPost":
            let posted = try await postedParameters(call)
            parameters = FHIRParameters(parameters.rest + posted)
        default: try call.body.requireNone()
        }
        let person = try call.requireCaller().person
        switch call.operation {
        case "subscriptionEvents", "subscriptionEventsByPost":
            let numbers = try eventNumbers(parameters)
            let known = try node.subscriptions.one(call.argument(0), of: person)
            let events = try node.subscriptions.events(of: known, numbers, for: try reader(call))
            return Response.json(
                SubscriptionDocument.message(.query, known, events), isFHIR: true)
        case "subscriptionStatus", "subscriptionStatusByPost":
            // They choose among several: the backport has them ignored where one is named.
            try parameters.requireOnly(["id", "status"])
            let known = try node.subscriptions.one(call.argument(0), of: person)
            return Response.json(SubscriptionDocument.message(.status, known), isFHIR: true)
        default: try parameters.requireOnly([])
        }
        switch call.operation {
        case "subscriptions":
            try node.subscriptions.load()
            let all = node.subscriptions.all(of: person)
            var bundle = BundleWriter(
                .searchset, total: all.count, selfLink: "\(call.fhirBase)/Subscription")
            for known in all {
                bundle.append(
                    BundleWriter.Entry(
                        fullUrl: url(known, call), resource: SubscriptionDocument.json(known),
                        searchMode: .match))
            }
            return Response.json(bundle.finish(), isFHIR: true)
        case "endSubscription":
            try node.subscriptions.end(call.argument(0), of: person)
            return Response.empty(.noContent)
        default:
            let known = try node.subscriptions.one(call.argument(0), of: person)
            return Response.json(SubscriptionDocument.json(known), isFHIR: true)
        }
    }

    /// POST /fhir/Subscription: who asks is told, and nobody else.
    private func subscribe(_ call: Call) async throws -> Response {
        try ContentNegotiation.requireJSONBody(call)
        var draft = try await call.body.collect(
            limitBytes: GatewayLimits.subscriptionBodyBytesMax
        ) { body in
            guard let document = try? JSONDocument(input: body) else {
                throw NodeError(
                    .badRequest, "the body is not valid JSON", hint: "send a Subscription")
            }
            return try SubscriptionDocument.read(document.root)
        }
        let reader = try reader(call)
        var subject: Identifier?
        if !draft.patient.isEmpty {
            draft.filter.patient = try reader.named(draft.filter.patient, type: "Patient").fhirID
            subject = try node.subject(ofPatient: draft.filter.patient)
        }
        let known = try node.subscriptions.add(draft, about: subject, by: reader.request)
        return Response.json(
            SubscriptionDocument.json(known), status: .created, isFHIR: true,
            headers: [.location: url(known, call)])
    }

    private func url(_ known: Subscriptions.Known, _ call: Call) -> String {
        "\(call.fhirBase)/Subscription/\(Hex.encode(known.kept.id))"
    }

    /// What an operation is asked with by POST: a Parameters resource, or nothing.
    private func postedParameters(_ call: Call) async throws -> [(name: String, value: String)] {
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
            let all = root["parameter"]?.elements.map { one -> (name: String, value: String) in
                let value = one.members.first { $0.key.string?.hasPrefix("value") == true }?.value
                return (one["name"]?.string ?? "", value?.string ?? value?.numberText ?? "")
            }
            return all ?? []
        }
    }

    private func eventNumbers(_ parameters: FHIRParameters) throws -> ClosedRange<UInt64> {
        let names = ["eventsSinceNumber", "eventsUntilNumber"]
        // How much of them a client would like is a hint in the backport, and may be ignored.
        try parameters.requireOnly(Set(names + ["content"]))
        let numbers = try names.map { name in
            try parameters.value(name).map { text in
                guard let number = UInt64(text) else {
                    throw NodeError(.badRequest, "\(name) must be an event number")
                }
                return number
            }
        }
        let (first, last) = (numbers[0] ?? 0, numbers[1] ?? .max)
        guard first <= last else {
            throw NodeError(.badRequest, "eventsUntilNumber is before eventsSinceNumber")
        }
        return first...last
    }
}
