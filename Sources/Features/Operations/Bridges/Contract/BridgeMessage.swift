import CivilTime
package import Contracts
package import LedgerCore
import SwiftProtobuf

/// A contract that exchanges messages with the contract of the same name in another network.
package protocol BridgePort: LedgerContract {
    /// The contract's first version that takes messages. It must be active, or nodes of different
    /// releases would decide differently.
    static var portVersion: UInt32 { get }

    /// Handles a message at most once, before its deadline, and returns the acknowledgement.
    ///
    /// - Throws: `Refusal`, which undoes its writes and is reported to the sender.
    static func receive(
        _ message: BridgeMessage, _ context: BlockContext, state: inout StateOverlay
    ) throws -> [UInt8]

    /// Tells the sender the outcome, exactly once. A `Refusal` undoes its writes, and the message
    /// ends all the same.
    static func end(
        _ message: BridgeMessage, _ outcome: BridgeOutcome, _ context: BlockContext,
        state: inout StateOverlay
    ) throws
}

extension BridgePort {
    package static var portVersion: UInt32 { 1 }
}

/// How a message ended.
package enum BridgeOutcome: Equatable, Sendable {
    case acknowledged([UInt8])
    /// It had no effect, for this reason, and never will.
    case refused(String)
    /// It arrived too late to have an effect.
    case timedOut
    /// No receipt can be expected or trusted. It may have had its effect.
    case abandoned
}

/// A message between two networks. Both ledgers keep it, so it must hold no patient data.
package struct BridgeMessage: Equatable, Sendable {
    package let source: Digest
    package let destination: Digest
    /// The member of the source that sent it.
    package let member: Identifier
    package let port: Contracts.Name
    package let payload: [UInt8]
    package let deadlineMs: UInt64
    /// Tells equal messages apart.
    var sequence: UInt64 = 0

    /// The size limit of a payload or an acknowledgement: enough for ids and commitments.
    static let bytesMax = 4_096
    /// The most pending messages per bridge, since their ids share one state entry.
    static let pendingMax = 1_024
    /// Bounds how long a removed bridge keeps a message.
    static let lifetimeMaxMs = Duration.days(31).ms

    package init(
        source: Digest, destination: Digest, member: Identifier, port: Contracts.Name,
        payload: [UInt8], deadlineMs: UInt64
    ) {
        self.source = source
        self.destination = destination
        self.member = member
        self.port = port
        self.payload = payload
        self.deadlineMs = deadlineMs
    }

    init?(_ wire: WireBridgePacket) {
        guard let source = Digest(wire.source), let destination = Digest(wire.destination),
            let member = Identifier(wire.member), wire.payload.count <= Self.bytesMax
        else { return nil }
        self.init(
            source: source, destination: destination, member: member,
            port: .init(rawValue: wire.port), payload: [UInt8](wire.payload),
            deadlineMs: wire.deadlineMs)
        sequence = wire.sequence
    }

    /// Covers all fields, so a receipt fits no other message.
    package var id: Digest { .sha256(Array("cairn/v1/bridge-message\0".utf8) + Wire.encode(wire)) }

    var wire: WireBridgePacket {
        var wire = WireBridgePacket()
        wire.source = source.bytes.field
        wire.destination = destination.bytes.field
        wire.sequence = sequence
        wire.member = member.bytes.field
        wire.port = port.rawValue
        wire.payload = payload.field
        wire.deadlineMs = deadlineMs
        return wire
    }
}

extension StateOverlay {
    /// Sends a message, and returns its id. The members' nodes relay it.
    ///
    /// - Throws: `Refusal`.
    @discardableResult
    package mutating func send(
        _ payload: [UInt8], from port: any BridgePort.Type, by member: Identifier,
        to network: Digest, deadlineMs: UInt64, _ context: BlockContext
    ) throws -> Digest {
        guard var bridge = try bridge(network), bridge.isOpen else { throw Refusal(.bridgeClosed) }
        guard try !ContractVersions.isPaused(Contracts.Name.bridges.rawValue, self) else {
            throw Refusal(.contractPaused)
        }
        guard bridge.pending.count < BridgeMessage.pendingMax else { throw Refusal(.bridgeFull) }
        guard payload.count <= BridgeMessage.bytesMax, deadlineMs > context.timeMs,
            deadlineMs - context.timeMs <= BridgeMessage.lifetimeMaxMs
        else { throw Refusal(.malformed) }
        var message = BridgeMessage(
            source: context.network, destination: network, member: member, port: port.name,
            payload: payload, deadlineMs: deadlineMs)
        bridge.sent += 1
        message.sequence = bridge.sent
        let id = message.id
        bridge.pending.append(id.bytes.field)
        set(.bridge(network), bridge)
        set(.bridgeMessage(id), message.wire)
        return id
    }

    /// A message of this network that has not ended.
    package func message(_ id: Digest) throws -> BridgeMessage? {
        try value(.bridgeMessage(id), as: WireBridgePacket.self).flatMap { BridgeMessage($0) }
    }
}
