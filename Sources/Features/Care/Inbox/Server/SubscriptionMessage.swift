import FHIR
import LedgerCore
import NodeSupport

/// What receivers get, and what `$status` and `$events` answer: a Bundle with the subscription's
/// status, in the form of the backport for R4.
extension SubscriptionDocument {
    private static let profile =
        "http://hl7.org/fhir/uv/subscriptions-backport/StructureDefinition/"
        + "backport-subscription-status-r4"

    /// A whole message.
    ///
    /// - Parameter isEmpty: whether nothing is said of what the events are about.
    package static func message(
        _ kind: Message, _ known: Subscriptions.Known, _ events: [Event] = [], isEmpty: Bool = false
    ) -> [UInt8] {
        let id = Hex.encode(known.kept.id)
        let status = parameters(kind, known, events, isEmpty: isEmpty)
        // HL7 defines the answer of $status as a search's, and all others as a history.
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
        return bundle.finish()
    }

    private static func parameters(
        _ kind: Message, _ known: Subscriptions.Known, _ events: [Event], isEmpty: Bool
    ) -> [UInt8] {
        let subscription = JSONObject.reference("Subscription/\(Hex.encode(known.kept.id))")
        var all: [JSONObject?] = [
            .parameter("subscription", "valueReference", subscription),
            .parameter("topic", "valueCanonical", topic(known.kept).rawValue),
            .parameter("status", "valueCode", status(known)),
            .parameter("type", "valueCode", kind.rawValue),
            .parameter("events-since-subscription-start", "valueString", "\(known.kept.newest)"),
        ]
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
            "resourceType": "Parameters", "meta": JSONObject(["profile": [profile]]),
            "parameter": all.compactMap { $0 },
        ]).bytes
    }

    /// A record by its name, anything else by its kind and what the inbox says that it is about.
    private static func focus(_ one: Event) -> JSONObject {
        if let reference = one.reference { return .reference(reference) }
        let identifier = JSONObject.identifier(noticeSystem + one.event.kind, one.event.about)
        return JSONObject(["identifier": identifier])
    }
}
