import CairnKit
import ChannelsContract

enum PrivateChannelRoutes {
    static let list = Route<NoBody, PrivateChannelList>(.get, "/api/v1/ledgers")
}

/// A member's private channels, as main has them.
struct PrivateChannelList: Codable, APIDescribed {
    struct Member: Codable {
        let id: Identifier
        let name: String
    }

    static let fieldDescriptions = [
        "member": "This node's member.", "members": "All members of the network.",
        "channels": "Those that this member is in, or is asked to join.",
    ]

    let member: Identifier
    let members: [Member]
    var channels: [PrivateChannel]

    init(_ state: LedgerState, member: Identifier, nowMs: UInt64) throws {
        self.member = member
        members = try PeerDirectory(state: state).members().filter { $0.until == nil }
            .map { Member(id: $0.id, name: $0.name) }
        var entries = [WireChannelState]()
        try state.entries(prefix: StateKey.channelPrefix) { _, value in
            entries.append(try Wire.entry(WireChannelState.self, from: value))
        }
        channels = try entries.map { try PrivateChannel($0, state.overlay, nowMs: nowMs) }
            .filter { $0.status != .proposed || !$0.pending.isEmpty }
            .filter { $0.members.contains(member) || $0.pending.contains { $0.member == member } }
    }

    subscript(name: String) -> PrivateChannel? { channels.first { $0.name == name } }

    func names(_ ids: [Identifier]) -> String {
        ids.map { id in members.first { $0.id == id }?.name ?? "\(id)" }.joined(separator: ", ")
    }

    /// Such as "adding Clinic awaits Pharmacy".
    func words(_ change: PrivateChannel.Change) -> String {
        let act =
            switch change.action {
            case .create: "creation"
            case .addMember: "adding \(names([change.member].compactMap(\.self)))"
            case .close: "closing"
            }
        return "\(act) awaits \(names(change.awaits))"
    }
}

struct PrivateChannel: Codable, APIDescribed {
    enum Status: String, Codable, CaseIterable { case proposed, open, closed }

    enum Action: String, Codable, CaseIterable {
        case create, close
        case addMember = "add-member"
    }

    struct Change: Codable {
        let action: Action
        let member: Identifier?
        let awaits: [Identifier]
    }

    static let fieldDescriptions = [
        "anchoredHeight": "The newest block of the channel whose state is anchored on main.",
        "pending": "Changes that some members have agreed to, with those who have not.",
        "problem": "Why this node cannot use the channel now.",
    ]

    let name: String
    let status: Status
    let members: [Identifier]
    let challengeMs: UInt64
    let anchoredHeight, anchoredMs: UInt64?
    let pending: [Change]
    var problem: String?

    init(_ entry: WireChannelState, _ state: StateOverlay, nowMs: UInt64) throws {
        let members = try state.members(of: entry)
        name = entry.name
        self.members = members
        challengeMs = entry.challengeMs
        status = entry.isClosed ? .closed : entry.isFounded ? .open : .proposed
        let anchor = try state.lastAnchor(of: entry.name)
        anchoredHeight = anchor?.height
        anchoredMs = anchor?.timeMs
        let groups = Dictionary(grouping: entry.agreements(atMs: nowMs)) { Hex.encode($0.adds) }
        pending = groups.sorted { $0.key < $1.key }.map { added, agreements in
            let member = Identifier(hex: added)
            let agreed = agreements.compactMap { Identifier($0.member) }
            let awaits = (members + [member].compactMap(\.self)).filter { !agreed.contains($0) }
            // If the last member awaited has left the network, any member can agree once more.
            return Change(
                action: member != nil ? .addMember : entry.isFounded ? .close : .create,
                member: member, awaits: awaits.isEmpty ? members : awaits)
        }
    }
}
