import FeatureKit
import HTTPKit
import Identity
import LedgerCore
import Logging
import NodeSupport

enum ChannelRoutes {
    static let list = Route<NoBody, ChannelList>(.get, "/api/v1/hl7v2/channels")
    static let act = Route<ChannelRequest, ChannelStatus>(.post, list.pattern + "/{id}")
}

struct ChannelList: Codable {
    let channels: [ChannelStatus]
}

struct ChannelRequest: Codable {
    enum Action: String, Codable, CaseIterable { case resend, dismiss, skip }

    let action: Action
    /// The id of a parked message, or `all`.
    let message: String?
}

struct ChannelStatus: Codable {
    struct Parked: Codable {
        enum CodingKeys: String, CodingKey { case id, controlID = "control_id", event, resending }

        let id: String
        let controlID: String?
        let event: ChannelEvent?
        let resending: Bool
    }

    enum CodingKeys: String, CodingKey {
        case name, listen, send, counts, errors, failure, parked
        case sendTo = "send_to"
        case lastReceived = "last_received"
        case lastSent = "last_sent"
        case parkedCount = "parked_count"
    }

    let name: String
    let listen, sendTo: String?
    let send: [String]
    let counts: [String: Int]
    let lastReceived, lastSent, failure: ChannelEvent?
    let errors: [ChannelEvent]
    /// The oldest of them.
    let parked: [Parked]
    let parkedCount: Int

    private static let parkedShownMax = 100

    init(_ channel: HL7Channel) throws {
        let (settings, activity, resends) = (channel.settings, channel.activity, channel.resends)
        func text(_ address: MLLPSettings.Address) -> String {
            (address.host.contains(":") ? "[\(address.host)]" : address.host) + ":\(address.port)"
        }
        (name, listen, sendTo) = (
            settings.name, settings.listen.map(text), settings.receiver.map(text)
        )
        send = settings.receiver == nil ? [] : settings.topics.map(\.rawValue).sorted()
        counts = activity.counts.merging(ChannelEvent.Outcome.allCases.map { ($0.rawValue, 0) }) {
            $0 + $1
        }
        (lastReceived, lastSent) = (activity.lastReceived, activity.lastSent)
        (errors, failure) = (activity.errors, channel.failure)
        let all = try channel.allParked()
        parkedCount = all.count
        parked = all.prefix(Self.parkedShownMax).map {
            let id = channel.id(of: $0.record)
            return Parked(
                id: "\(id)", controlID: $0.controlID, event: $0.event,
                resending: resends.contains(id))
        }
    }
}

/// `/api/v1/hl7v2/channels`.
struct ChannelHandler: RouteHandler {
    let context: RouteContext

    static let notParked = NodeError(
        .notFound, "no such message is parked", hint: "it may have been delivered or dismissed")

    func list() throws -> ChannelList {
        ChannelList(channels: try node.hl7Channels.all.map(ChannelStatus.init))
    }

    func act(_ request: ChannelRequest) throws -> ChannelStatus {
        let name = call.argument(0)
        guard let channel = node.hl7Channels.all.first(where: { $0.settings.name == name }) else {
            throw NodeError(.notFound, "this node has no such channel")
        }
        guard node.role?.isPrimary ?? true else {
            throw NodeError(.conflict, "this node is a replica, and only the primary sends")
        }
        guard request.action == .dismiss || channel.settings.receiver != nil else {
            throw NodeError(.conflict, "this channel has no receiver", hint: "set its sendTo")
        }
        switch request.action {
        case .resend: channel.resend(try ids(request.message, in: channel))
        case .dismiss: try ids(request.message, in: channel).forEach(channel.unpark)
        case .skip: channel.skipFailure()
        }
        channel.log(
            "an administrator acted on undelivered HL7 v2 messages",
            ["action": "\(request.action)", "person": "\(try caller.person)"])
        return try ChannelStatus(channel)
    }

    private func ids(_ text: String?, in channel: HL7Channel) throws -> [Identifier] {
        guard let text else {
            throw NodeError(.unprocessable, "message must be the id of a parked message, or all")
        }
        if text == "all" { return try channel.allParked().map { channel.id(of: $0.record) } }
        guard let id = Identifier(hex: text), try channel.parked(id) != nil else {
            throw Self.notParked
        }
        return [id]
    }
}
