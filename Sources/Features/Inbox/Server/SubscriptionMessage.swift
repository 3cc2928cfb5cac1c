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
        var writer = JSONWriter(capacityBytes: 1_024 + events.count * 256)
        writer.beginObject()
        writer.member("resourceType", "Parameters")
        writer.key("meta")
        writer.beginObject()
        writer.key("profile")
        writer.beginArray()
        writer.string(profile)
        writer.endArray()
        writer.endObject()
        writer.key("parameter")
        writer.beginArray()
        write("subscription", to: &writer) {
            $0.key("valueReference")
            $0.beginObject()
            $0.member("reference", "Subscription/\(Hex.encode(known.kept.id))")
            $0.endObject()
        }
        write("topic", to: &writer) { $0.member("valueCanonical", topic(known.kept).rawValue) }
        write("status", to: &writer) { $0.member("valueCode", status(known)) }
        write("type", to: &writer) { $0.member("valueCode", kind.rawValue) }
        write("events-since-subscription-start", to: &writer) {
            $0.member("valueString", "\(known.kept.newest)")
        }
        for event in events {
            write("notification-event", to: &writer) { writer in
                writer.key("part")
                writer.beginArray()
                write("event-number", to: &writer) {
                    $0.member("valueString", "\(event.event.number)")
                }
                write("timestamp", to: &writer) {
                    $0.member("valueInstant", Instant.format(Int64(clamping: event.event.atMs)))
                }
                if !isEmpty { write("focus", to: &writer) { focus(event, to: &$0) } }
                writer.endArray()
            }
        }
        writer.endArray()
        writer.endObject()
        return writer.bytes
    }

    /// A record by its name, anything else by its kind and what the inbox says that it is about.
    private static func focus(_ event: Event, to writer: inout JSONWriter) {
        writer.key("valueReference")
        writer.beginObject()
        if let reference = event.reference {
            writer.member("reference", reference)
        } else {
            writer.key("identifier")
            writer.beginObject()
            writer.member("system", noticeSystem + event.event.kind)
            writer.member("value", event.event.about)
            writer.endObject()
        }
        writer.endObject()
    }

    private static func write(
        _ name: String, to writer: inout JSONWriter, _ value: (inout JSONWriter) -> Void
    ) {
        writer.beginObject()
        writer.member("name", name)
        value(&writer)
        writer.endObject()
    }
}
