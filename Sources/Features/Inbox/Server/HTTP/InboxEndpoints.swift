import FHIRAPI
import FeatureKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

extension InboxFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/inbox", name: "ownInbox", permission: .roles(Set(Role.allCases)),
            traits: [.page, .onRecords], documentation: .ownInbox
        ) { try await $0.ownInbox($1) },
        Endpoint(
            .get, "/api/v1/inbox", name: "inbox", permission: .roles(Set(Role.allCases)),
            traits: [.onRecords], documentation: .inbox
        ) { try await $0.inbox($1) },
        Endpoint(
            .get, "/api/v1/inbox/events", name: "inboxEvents",
            permission: .roles(Set(Role.allCases)), traits: [.onRecords, .stream],
            documentation: .inboxEvents
        ) { try $0.inboxEvents($1) },
        Endpoint(
            .get, "/fhir/Subscription", name: "subscriptions",
            permission: .roles(Set(Role.allCases)), documentation: .subscriptions
        ) { try await $0.answerSubscriptions($1) },
        Endpoint(
            .post, "/fhir/Subscription", name: "subscribe", permission: .roles(Set(Role.allCases)),
            traits: [.onRecords], documentation: .subscribe
        ) { try await $0.answerSubscriptions($1) },
        Endpoint(
            .get, "/fhir/Subscription/{id}", name: "subscription",
            permission: .roles(Set(Role.allCases)), documentation: .subscription
        ) { try await $0.answerSubscriptions($1) },
        Endpoint(
            .delete, "/fhir/Subscription/{id}", name: "endSubscription",
            permission: .roles(Set(Role.allCases)), documentation: .endSubscription
        ) { try await $0.answerSubscriptions($1) },
        Endpoint(
            .get, "/fhir/Subscription/{id}/$status", name: "subscriptionStatus",
            permission: .roles(Set(Role.allCases)), documentation: .subscriptionStatus
        ) { try await $0.answerSubscriptions($1) },
        Endpoint(
            .post, "/fhir/Subscription/{id}/$status", name: "subscriptionStatusByPost",
            permission: .roles(Set(Role.allCases)), documentation: .subscriptionStatusByPost
        ) { try await $0.answerSubscriptions($1) },
        Endpoint(
            .get, "/fhir/Subscription/{id}/$events", name: "subscriptionEvents",
            permission: .roles(Set(Role.allCases)), traits: [.onRecords],
            documentation: .subscriptionEvents
        ) { try await $0.answerSubscriptions($1) },
        Endpoint(
            .post, "/fhir/Subscription/{id}/$events", name: "subscriptionEventsByPost",
            permission: .roles(Set(Role.allCases)), traits: [.onRecords],
            documentation: .subscriptionEventsByPost
        ) { try await $0.answerSubscriptions($1) },
    ]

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
