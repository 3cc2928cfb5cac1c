import ChannelsContract
import CivilTime
import Contracts
import LedgerCore
import SwiftProtobuf

/// Hands messages and their outcomes to contracts. Each step returns whether it changed anything.
struct Delivery {
    let context: BlockContext

    /// How long after a deadline a bridge that either side closed still waits for the receipt.
    static let graceMs = Duration.days(1).ms

    /// A newer checkpoint alone is no change, or two idle networks would keep each other writing.
    func relay(_ proof: WireBridgeProof, over before: WireBridgeState, _ state: inout StateOverlay)
        throws -> Bool
    {
        var bridge = before
        let entries = try bridge.follow(
            proof, at: context.network, knowsOthers: Validators.areActive(state))
        state.set(.bridge(bridge.id), bridge)
        try state.publishEnd(of: bridge)
        guard let entries else {
            _ = try abandon(bridge, &state)
            return true
        }
        var hasChanged =
            bridge.remote != before.remote || bridge.doubted != before.doubted
            || bridge.keyChanges != before.keyChanges
        for id in proof.ids(StateKey.bridgeMessage) {
            guard let packet = try entries.value(.bridgeMessage(id), as: WireBridgePacket.self),
                let message = BridgeMessage(packet), message.id == id,
                message.source == bridge.id, message.destination == context.network
            else { throw Refusal(.proofInvalid) }
            guard try state.value(.bridgeReceipt(id)) == nil else { continue }
            var receipt = WireBridgeReceipt()
            receipt.result = try receive(message, over: bridge, &state)
            state.set(.bridgeReceipt(id), receipt)
            hasChanged = true
        }
        for id in proof.ids(StateKey.bridgeReceipt) {
            guard let message = try state.message(id) else { continue }
            guard message.destination == bridge.id else { throw Refusal(.proofInvalid) }
            let receipt = try entries.value(.bridgeReceipt(id), as: WireBridgeReceipt.self)
            let outcome: BridgeOutcome =
                switch receipt?.result {
                case .acknowledged(let bytes): .acknowledged([UInt8](bytes))
                case .refused(let reason): .refused(reason)
                case .timedOut: .timedOut
                case nil: throw Refusal(.proofInvalid)
                }
            if try end(message, outcome, &state) { hasChanged = true }
        }
        return hasChanged
    }

    func abandon(_ bridge: WireBridgeState, _ state: inout StateOverlay) throws -> Bool {
        guard !bridge.isActive || bridge.isConfirmed && !bridge.remote.isOpen else { return false }
        var hasChanged = false
        for message in try bridge.pendingIDs.compactMap(state.message)
        where bridge.isFrozen || message.deadlineMs + Self.graceMs <= context.timeMs {
            if try end(message, .abandoned, &state) { hasChanged = true }
        }
        return hasChanged
    }

    private func receive(
        _ message: BridgeMessage, over bridge: WireBridgeState, _ state: inout StateOverlay
    ) throws -> WireBridgeReceipt.OneOf_Result {
        guard context.timeMs < message.deadlineMs else { return .timedOut(true) }
        do {
            guard bridge.isActive else { throw Refusal(.bridgeClosed) }
            var trial = state
            let answer = try port(message.port, state).receive(message, context, state: &trial)
            guard answer.count <= BridgeMessage.bytesMax else { throw Refusal(.malformed) }
            state = trial
            return .acknowledged(answer.field)
        } catch let refusal as Refusal {
            return .refused(refusal.reason.rawValue)
        }
    }

    /// The message stays pending while its contract is paused.
    private func end(
        _ message: BridgeMessage, _ outcome: BridgeOutcome, _ state: inout StateOverlay
    ) throws -> Bool {
        guard try !ContractVersions.isPaused(message.port.rawValue, state),
            var bridge = try state.bridge(message.destination)
        else { return false }
        let id = message.id
        bridge.pending.removeAll { Digest($0) == id }
        state.set(.bridge(bridge.id), bridge)
        state.remove(.bridgeMessage(id))
        let ended = state
        do {
            try port(message.port, state).end(message, outcome, context, state: &state)
        } catch is Refusal {
            state = ended
        }
        return true
    }

    private func port(_ name: Contracts.Name, _ state: StateOverlay) throws -> any BridgePort.Type {
        let rows = try ContractVersions.table(state).contracts
        guard let row = rows.first(where: { $0.name == name.rawValue }),
            let port = state.contracts[name] as? any BridgePort.Type, row.newest >= port.portVersion
        else { throw Refusal(.unknownContract) }
        guard !row.paused else { throw Refusal(.contractPaused) }
        return port
    }
}
