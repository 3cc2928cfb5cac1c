import ChannelsContract
package import Contracts
package import LedgerCore
import SwiftProtobuf

extension Contracts.Name {
    package static let bridges = Contracts.Name(rawValue: "bridges")
}

extension RefusalReason {
    package static let unknownBridge = RefusalReason("unknown-bridge")
    package static let bridgeClosed = RefusalReason("bridge-closed")
    package static let bridgeFrozen = RefusalReason("bridge-frozen")
    package static let bridgeFull = RefusalReason("bridge-full")
}

extension StateKey {
    /// The bridge to a network. It outlasts its removal, so that no message is received twice.
    package static func bridge(_ network: Digest) -> StateKey { own("b", network.bytes) }
    /// This network's end of a bridge: what it publishes about itself to the other network.
    package static func bridgeEnd(for network: Digest) -> StateKey { own("e", network.bytes) }
    /// A pending message, at its source.
    package static func bridgeMessage(_ id: Digest) -> StateKey { own("m", id.bytes) }
    /// What became of a message, at its destination.
    package static func bridgeReceipt(_ id: Digest) -> StateKey { own("r", id.bytes) }
    static let bridgeIndex = own("i", [])
    static let bridgeKeyChanges = own("k", [])

    private static func own(_ kind: Unicode.Scalar, _ id: [UInt8]) -> StateKey {
        StateKey(contract: .bridges, [UInt8(ascii: kind)] + id)
    }
}

extension WireBridgeState {
    /// The other network.
    package var id: Digest { Digest(network) ?? .zero }
    /// Whether this network still takes part.
    package var isActive: Bool { !isRemoved && !isFrozen }
    /// Whether both networks take part, and the trusted keys can still prove anything.
    package var isOpen: Bool { isActive && remote.isOpen && doubted.isEmpty }
    /// Whether the other network has proved that it has the keys that were voted for.
    package var isConfirmed: Bool { !remote.names.isEmpty }
    package var pendingIDs: [Digest] { pending.compactMap { Digest($0) } }

    /// The other network's members.
    package var members: [(id: Identifier, name: String)] {
        let ids = remote.validators.members + remote.others.members
        return zip(ids, remote.names + remote.otherNames).compactMap { member, name in
            Identifier(member).map { ($0, name) }
        }
    }

    /// The checkpoint key of one of those members, whether or not it is a validator.
    package func key(of member: Identifier) -> [UInt8]? {
        [remote.validators, remote.others].flatMap { zip($0.members, $0.keys) }
            .first { Identifier($0.0) == member }.map { [UInt8]($0.1) }
    }

    /// The keys that verify the other network's proof files.
    package var checkpointKeys: [NoteKey] {
        let origin = Checkpoint.origin(network: id, channel: Execution.main)
        return zip(remote.validators.members, remote.validators.keys).map {
            NoteKey(
                name: "\(origin)/\(Hex.encode($0))", algorithm: .cosignature,
                publicKey: [UInt8]($1))
        }
    }
}

extension WireBridgeEnd {
    /// Leaves out `seen`, or each acknowledgement would need another.
    fileprivate var digest: Digest {
        var end = self
        end.seen = [UInt8]().field
        return .sha256(Wire.encode(end))
    }
}

extension StateOverlay {
    /// The bridge to a network, also a removed one.
    package func bridge(_ network: Digest) throws -> WireBridgeState? {
        try value(.bridge(network), as: WireBridgeState.self)
    }

    /// The bridge with this name, also a removed one.
    package func bridge(named name: String) throws -> WireBridgeState? {
        try bridges().first { $0.name == name }
    }

    /// All bridges, oldest first.
    package func bridges() throws -> [WireBridgeState] {
        try (value(.bridgeIndex, as: WireBridgeIndex.self)?.networks ?? [])
            .compactMap { try Digest($0).flatMap(bridge) }
    }

    /// Whether the other network has proved that it knows this one's present members and status.
    package func isInStep(_ bridge: WireBridgeState) throws -> Bool {
        let end = try value(.bridgeEnd(for: bridge.id), as: WireBridgeEnd.self)
        return bridge.doubted.isEmpty && end?.digest == Digest(bridge.remote.seen)
    }

    /// Updates what the other network is told: a copy, because members' own entries reveal more.
    ///
    /// - Returns: whether it changed.
    @discardableResult
    mutating func publishEnd(of bridge: WireBridgeState) throws -> Bool {
        var end = WireBridgeEnd()
        end.validators = try validators()
        end.isOpen = bridge.isActive
        if bridge.isConfirmed { end.seen = bridge.remote.digest.bytes.field }
        func names(_ set: WireValidatorSet) throws -> [String] {
            try set.members.compactMap { Identifier($0) }.map {
                try value(.member($0), as: WireMemberState.self)?.description_p.name ?? ""
            }
        }
        end.names = try names(end.validators)
        let others = try (value(.roll, as: WireMembersRoll.self)?.members ?? [])
            .filter { !end.validators.members.contains($0) }
        if !others.isEmpty {
            end.others = try validators(among: others.compactMap { Identifier($0) })
            end.otherNames = try names(end.others)
        }
        guard try value(.bridgeEnd(for: bridge.id)) != Wire.encode(end) else { return false }
        set(.bridgeEnd(for: bridge.id), end)
        return true
    }
}
