import CairnKit

/// The JSON routes of the register.
enum ReceiverRoutes {
    static let list = Route<NoBody, ReceiverList>(.get, "/api/v1/receivers")
    static let approve = Route<NoBody, ReceiverEntry>(.post, list.pattern + "/{id}/approve")
    static let stop = Route<NoBody, ReceiverEntry>(.post, list.pattern + "/{id}/stop")

    static let endpoints: [Endpoint] = [
        .json(
            list, name: "listReceivers", permission: .roles([.administrator, .privacyOfficer]),
            summary: "The systems outside the network that get records."
        ) { try await ReceiverHandler(context: $0).list() },
        .json(
            approve, name: "approveReceiver", permission: .roles([.privacyOfficer]),
            traits: .actingOfficer,
            summary: "Lets a waiting or stopped receiver get records.", problems: [404]
        ) { try await ReceiverHandler(context: $0).set(.active) },
        .json(
            stop, name: "stopReceiver", permission: .roles([.privacyOfficer]),
            traits: .actingOfficer,
            summary: "Stops a receiver.", problems: [404]
        ) { try await ReceiverHandler(context: $0).set(.stopped) },
    ]
}

struct ReceiverList: Codable {
    let receivers: [ReceiverEntry]
}

struct ReceiverEntry: Codable {
    let id, kind, name: String
    /// What it gets.
    let detail: String
    /// The id of the person who set it up, if not the operator.
    let owner: String?
    let status: ReceiverStatus
}

private struct ReceiverHandler: RouteHandler {
    let context: RouteContext

    private var register: ReceiverRegister { services[ReceiverRegister.self] }

    func list() async throws -> ReceiverList {
        ReceiverList(receivers: try await register.all().map(entry))
    }

    func set(_ status: ReceiverStatus) async throws -> ReceiverEntry {
        let receiver = try await register.receiver(call.argument(0))
        // An approval must not take back that a receiver is part of treatment.
        if try status == .stopped || register.status(of: receiver) != .treatment {
            try register.set(receiver, to: status)
        }
        return try entry(receiver)
    }

    private func entry(_ receiver: Receiver) throws -> ReceiverEntry {
        ReceiverEntry(
            id: "\(receiver.id)", kind: receiver.kind.rawValue, name: receiver.name,
            detail: receiver.detail, owner: receiver.owner.map { "\($0)" },
            status: try register.status(of: receiver))
    }
}
