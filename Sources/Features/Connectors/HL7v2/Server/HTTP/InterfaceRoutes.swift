import CairnKit

enum InterfaceRoutes {
    static let list = Route<NoBody, InterfaceList>(.get, "/api/v1/hl7v2/interfaces")
    static let act = Route<InterfaceRequest, InterfaceStatus>(.post, list.pattern + "/{id}")
}

struct InterfaceList: Codable {
    let interfaces: [InterfaceStatus]
}

struct InterfaceRequest: Codable {
    enum Action: String, Codable, CaseIterable { case resend, dismiss, skip }

    let action: Action
    /// The id of a parked message, or `all`.
    let message: String?
}

struct InterfaceStatus: Codable {
    struct Parked: Codable {
        enum CodingKeys: String, CodingKey { case id, controlID = "control_id", event, resending }

        let id: String
        let controlID: String?
        let event: InterfaceEvent?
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
    let lastReceived, lastSent, failure: InterfaceEvent?
    let errors: [InterfaceEvent]
    /// The oldest parked messages, at most `parkedShownMax`.
    let parked: [Parked]
    let parkedCount: Int

    private static let parkedShownMax = 100

    init(_ interface: HL7Interface) throws {
        let settings = interface.settings
        let activity = interface.activity
        let resends = interface.resends
        func text(_ address: MLLPSettings.Address) -> String {
            (address.host.contains(":") ? "[\(address.host)]" : address.host) + ":\(address.port)"
        }
        name = settings.name
        listen = settings.listen.map(text)
        sendTo = settings.receiver.map(text)
        send = settings.receiver == nil ? [] : settings.topics.map(\.rawValue).sorted()
        counts = activity.counts.merging(InterfaceEvent.Outcome.allCases.map { ($0.rawValue, 0) }) {
            $0 + $1
        }
        lastReceived = activity.lastReceived
        lastSent = activity.lastSent
        errors = activity.errors
        failure = interface.failure
        let all = try interface.allParked()
        parkedCount = all.count
        parked = all.prefix(Self.parkedShownMax).map {
            let id = interface.id(of: $0.record)
            return Parked(
                id: "\(id)", controlID: $0.controlID, event: $0.event,
                resending: resends.contains(id))
        }
    }
}

/// `/api/v1/hl7v2/interfaces`.
struct InterfaceHandler: RouteHandler {
    let context: RouteContext

    static let notParked = NodeError(
        .notFound, "no such message is parked", hint: "it may have been delivered or dismissed")

    func list() throws -> InterfaceList {
        InterfaceList(interfaces: try node.hl7Interfaces.all.map(InterfaceStatus.init))
    }

    func act(_ request: InterfaceRequest) throws -> InterfaceStatus {
        let name = call.argument(0)
        guard let interface = node.hl7Interfaces.all.first(where: { $0.settings.name == name })
        else {
            throw NodeError(.notFound, "this node has no such HL7 v2 interface")
        }
        guard node.role?.isPrimary ?? true else {
            throw NodeError(.conflict, "this node is a replica, and only the primary sends")
        }
        guard request.action == .dismiss || interface.settings.receiver != nil else {
            throw NodeError(.conflict, "this interface has no receiver", hint: "set its sendTo")
        }
        switch request.action {
        case .resend: interface.resend(try ids(request.message, in: interface))
        case .dismiss: try ids(request.message, in: interface).forEach(interface.unpark)
        case .skip: interface.skipFailure()
        }
        interface.log(
            "an administrator acted on undelivered HL7 v2 messages",
            ["action": "\(request.action)", "person": "\(try caller.person)"])
        return try InterfaceStatus(interface)
    }

    private func ids(_ text: String?, in interface: HL7Interface) throws -> [Identifier] {
        guard let text else {
            throw NodeError(.unprocessable, "message must be the id of a parked message, or all")
        }
        if text == "all" { return try interface.allParked().map { interface.id(of: $0.record) } }
        guard let id = Identifier(hex: text), try interface.parked(id) != nil else {
            throw Self.notParked
        }
        return [id]
    }
}
