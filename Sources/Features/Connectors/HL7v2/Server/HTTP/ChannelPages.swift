import AccessPolicy
package import ConsoleKit
import FHIR
import FeatureKit
import HL7v2Parser
package import HTTPKit
import Hummingbird
package import Identity
import LedgerCore
import NodeSupport
import RecordStore

extension HL7v2Feature: PageContributor {
    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        let isShown = caller.holds(.administrator) || caller.holds(.auditor)
        return isShown && !handlers.node.hl7Channels.all.isEmpty
            ? [PageLink("Channels", "/channels")] : []
    }

    /// Administrators are told on their home page while anything is undelivered.
    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot, let caller = call.caller,
            caller.member == handlers.node.identity.member, caller.holds(.administrator)
        else { return nil }
        let items = try handlers.node.hl7Channels.all.compactMap { channel -> WorkItem? in
            let count = try channel.parkedIDs().count
            guard count > 0 || channel.failure != nil else { return nil }
            return WorkItem(
                channel.settings.name, path: "/channels",
                detail: "HL7 v2 messages were not delivered",
                badge: channel.failure == nil ? "\(count) parked" : "Not sending", isUrgent: true)
        }
        guard !items.isEmpty else { return nil }
        return { $0.section("Channels", id: "channels", listing: items) }
    }
}

extension ChannelHandler {
    func listPage() async throws -> Response {
        try requireNoQuery()
        let (channels, caller) = (try list().channels, try caller)
        let troubled = channels.filter { $0.parkedCount > 0 || $0.failure != nil }.map(\.name)
        return await page(title: "Channels") { html in
            let lead =
                if channels.isEmpty {
                    "No channels are set up. Add them under \"channels\" in the configuration file."
                } else if troubled.isEmpty {
                    "The systems that exchange HL7 v2 messages with this node. Nothing is parked."
                } else { "Messages were not delivered to: \(troubled.joined(separator: ", "))." }
            html.paragraph(lead, style: "lead")
            for channel in channels {
                html.section(channel.name, id: "channel-\(channel.name)") {
                    $0.summary(channel, caller)
                    $0.parked(channel, caller)
                    $0.errors(channel.errors)
                }
            }
        }
    }

    func submit() async throws -> Response {
        try requireNoQuery()
        let values = try await FormValues(call)
        guard let action = ChannelRequest.Action(rawValue: values["do"] ?? "") else {
            throw NodeError(.unprocessable, "choose resend, dismiss or skip")
        }
        _ = try act(ChannelRequest(action: action, message: values["message"]))
        return .saved(next: "/channels")
    }

    /// One whose record is hidden from the caller looks absent.
    func messagePage() async throws -> Response {
        try requireNoQuery()
        guard let id = Identifier(hex: call.argument(0)),
            let channel = try node.hl7Channels.all.first(where: { try $0.parked(id) != nil }),
            let item = try channel.parked(id),
            let found = try records.index.found(record: item.record),
            try reader.knows(found)
        else { throw Self.notParked }
        let composer = MessageComposer(
            node: node, reader: try reader, topics: channel.settings.topics)
        var bytes = [UInt8]()
        do { bytes = try await item.messages(composer).flatMap { try composer.bytes($0) } } catch {
            // The item's reason says why it cannot be written.
            guard error is HL7Error || (error as? NodeError)?.code == .unprocessable else {
                throw error
            }
        }
        return await page(title: "Parked message") { html in
            html.paragraph(ConsolePage.sentence(item.event?.reason ?? ""), style: "lead")
            html.facts([("Channel", channel.settings.name), ("Record", found.row.reference)])
            for segment in bytes.split(separator: 0x0D) {
                html.element("p") { $0.element("code", String(decoding: segment, as: UTF8.self)) }
            }
        }
    }
}

extension ChannelEvent.Outcome {
    fileprivate var words: String {
        self == .documentOnly ? "stored only as a document" : rawValue
    }
}

extension HTML {
    fileprivate mutating func summary(_ channel: ChannelStatus, _ caller: Caller) {
        if let failure = channel.failure {
            element("p", [("class", "bad")]) { html in
                html.text("Not sending since ")
                html.time(of: failure)
                html.text(": \(failure.reason ?? ""). Messages wait, and the node keeps trying.")
            }
            if caller.holds(.administrator) {
                element("div") { $0.button("Skip the next message", .skip, "", channel) }
            }
        }
        element("dl", [("class", "facts")]) { html in
            func fact(_ name: String, _ value: String) {
                html.element("dt", name)
                html.element("dd", value)
            }
            func traffic(_ name: String, _ last: ChannelEvent?, _ outcomes: ChannelEvent.Outcome...)
            {
                let counts = outcomes.map { "\(channel.counts[$0.rawValue] ?? 0) \($0.words)" }
                fact("\(name) so far", counts.joined(separator: " · "))
                html.element("dt", "Last \(name.lowercased())")
                html.element("dd") { html in
                    guard let last else { return html.text("Nothing yet") }
                    html.time(of: last)
                    html.text(" · \(last.type ?? "A message"), \(last.outcome.words)")
                }
            }
            if let address = channel.listen {
                fact("Listens on", address)
                traffic("Received", channel.lastReceived, .stored, .documentOnly, .queued, .refused)
            }
            if let address = channel.sendTo {
                fact("Sends to", "\(address) (\(channel.send.joined(separator: ", ")))")
                traffic("Sent", channel.lastSent, .delivered, .parked)
            }
        }
    }

    fileprivate mutating func parked(_ channel: ChannelStatus, _ caller: Caller) {
        guard channel.parkedCount > 0 else { return }
        let mayAct = caller.holds(.administrator)
        table([], columns: ["Parked", "Message", "Reason", "Actions"]) { html in
            for item in channel.parked {
                html.element("tr") { html in
                    html.element("td") { $0.time(of: item.event) }
                    html.element("td") { html in
                        let type = item.event?.type ?? "Not sent"
                        if caller.roles.contains(where: Permissions.treating.contains) {
                            html.link(type, "/parked-messages/\(item.id)")
                        } else {
                            html.text(type)
                        }
                        html.paragraph(item.controlID ?? "", style: "quiet")
                    }
                    html.element(
                        "td", [("class", "bad")], ConsolePage.sentence(item.event?.reason ?? ""))
                    html.element("td") { html in
                        if item.resending { return html.text("Resending") }
                        guard mayAct else { return }
                        html.button("Resend", .resend, item.id, channel)
                        html.text(" ")
                        html.button("Dismiss", .dismiss, item.id, channel)
                    }
                }
            }
        }
        guard mayAct, channel.parkedCount > 1 else { return }
        element("div") { $0.button("Resend all \(channel.parkedCount)", .resend, "all", channel) }
    }

    fileprivate mutating func errors(_ events: [ChannelEvent]) {
        let events = events.filter { $0.outcome != .parked }
        guard !events.isEmpty else { return }
        table([], columns: ["Recent problems", "Message", "What happened"]) { html in
            for event in events {
                html.element("tr") { html in
                    html.element("td") { $0.time(of: event) }
                    html.element("td", event.type ?? "")
                    let outcome = event.outcome == .failed ? "" : "\(event.outcome.words): "
                    html.element("td", ConsolePage.sentence(outcome + (event.reason ?? "")))
                }
            }
        }
    }

    private mutating func button(
        _ label: String, _ action: ChannelRequest.Action, _ id: String, _ channel: ChannelStatus
    ) {
        postButton(
            label, action: "/channels/\(channel.name)",
            values: ["do": action.rawValue, "message": id])
    }

    private mutating func time(of event: ChannelEvent?) {
        if let ms = event.flatMap({ Instant.parse($0.time) }) { time(ms: ms) }
    }
}
