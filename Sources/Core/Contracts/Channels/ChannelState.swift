package import LedgerCore
import SwiftProtobuf

extension Contracts.Name {
    package static let channels = Contracts.Name(rawValue: "channels")

    /// Whether private channels run this contract. Records, people and members stay on main.
    package var runsOnChannels: Bool {
        ["approvals", "channels", "packs", "programs"].contains(rawValue)
    }
}

extension RefusalReason {
    package static let unknownChannel = RefusalReason("unknown-channel")
    package static let channelClosed = RefusalReason("channel-closed")
    /// Another member proposed the channel with other members or another challenge period.
    package static let termsDiffer = RefusalReason("terms-differ")
    package static let proofInvalid = RefusalReason("proof-invalid")
    /// The ledger already has something newer.
    package static let proofStale = RefusalReason("proof-stale")
    /// A channel's log does not extend its last anchor.
    package static let historyDiffers = RefusalReason("history-differs")
}

extension StateKey {
    /// How the keys of channels' entries begin.
    package static let channelPrefix = channel("").bytes
    /// A channel or the proposal of one. The channel itself keeps a copy.
    package static func channel(_ name: String) -> StateKey { own("c", Array(name.utf8)) }
    /// A channel's anchor, by the height of its state.
    package static func anchor(_ name: String, height: UInt64) -> StateKey {
        own("a", withUnsafeBytes(of: height.bigEndian) { [UInt8]($0) } + name.utf8)
    }
    /// A copy of a channel's newest anchor.
    package static func lastAnchor(_ name: String) -> StateKey { own("l", Array(name.utf8)) }
    /// The entries of a channel's block 0.
    package static func founding(_ name: String) -> StateKey { own("f", Array(name.utf8)) }
    /// The key, on a private channel, of its light client's view of `main`.
    package static let lightClient = own("m", [])
    /// The validators of main, as a member of the channel last reported them.
    package static func validators(seenBy member: Identifier) -> StateKey { own("v", member.bytes) }

    private static func own(_ kind: Unicode.Scalar, _ id: [UInt8]) -> StateKey {
        StateKey(contract: .channels, [UInt8(ascii: kind)] + id)
    }
}

extension WireChannelState {
    /// Its members, with those that the network has removed since.
    package var memberIDs: [Identifier] { members.compactMap { Identifier($0) } }
    /// Whether all members have agreed to it. It stays so after it closes.
    package var isFounded: Bool { foundedMs != 0 }
    package var isClosed: Bool { closedMs != 0 }
    package var isOpen: Bool { isFounded && !isClosed }

    /// The agreements that have not expired.
    package func agreements(atMs nowMs: UInt64) -> [WireChannelAgreement] {
        agreements.filter { $0.timeMs + Approvals.windowMaxMs >= nowMs }
    }
}

extension StateOverlay {
    /// A channel, or the proposal of one.
    package func channel(_ name: String) throws -> WireChannelState? {
        try value(.channel(name), as: WireChannelState.self)
    }

    /// A channel's members that are still in the network.
    package func members(of channel: WireChannelState) throws -> [Identifier] {
        try channel.memberIDs.filter(takesPart)
    }

    /// What a channel's block 0 is made from; `nil` until all members have agreed.
    package func founding(of name: String) throws -> WireChannelFounding? {
        try value(.founding(name), as: WireChannelFounding.self)
    }

    /// A channel's newest anchor. The first one is of block 0.
    package func lastAnchor(of name: String) throws -> WireAnchorState? {
        try value(.lastAnchor(name), as: WireAnchorState.self)
    }

    /// The anchor of a channel's state after that block, if there is one.
    package func anchor(of name: String, height: UInt64) throws -> WireAnchorState? {
        try value(.anchor(name, height: height), as: WireAnchorState.self)
    }

    /// A private channel's light client view of `main`. On `main` itself it throws a `Refusal`.
    package func lightClient() throws -> WireLightClientState {
        guard let client = try value(.lightClient, as: WireLightClientState.self) else {
            throw Refusal(.wrongChannel)
        }
        return client
    }
}

extension WireChannelFounding {
    /// The channel's block 0.
    package func block(_ execution: Execution) throws -> ExecutedBlock {
        try execution.first(timeMs: timeMs) { state in
            for (key, value) in zip(keys, values) {
                state.set(StateKey(bytes: [UInt8](key)), encoded: [UInt8](value))
            }
        }
    }
}
