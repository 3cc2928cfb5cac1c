import BridgesContract
import ChannelsContract
import Contracts
import LedgerCore
import StandardContracts

/// Another network's proof, at a bridge that trusts the validators that the proof names.
enum BridgeEntry {
    static func run(_ bytes: [UInt8]) throws -> Bool {
        guard let proof = WireBridgeProof(command: bytes) else { return false }
        try expectSame("proof", Wire.encode(proof), bytes)
        guard let own = proof.ids(StateKey.bridgeEnd).first,
            let end = WireBridgeEnd(command: [UInt8](proof.entries[0].value))
        else { return false }
        var bridge = WireBridgeState()
        bridge.network = proof.network
        bridge.remote = end
        var state = StateOverlay(emptyWith: .standard)
        state.set(.bridge(bridge.id), bridge)
        let context = BlockContext(network: own, channel: Execution.main, height: 1, timeMs: 1)
        func hasEffect() throws -> Bool {
            do {
                let command = BridgeCommand.bytes(.relay(bytes.field))
                try BridgeRules.run(command, context, &state)
                return true
            } catch is Refusal {
                return false
            }
        }
        guard try hasEffect() else { return false }
        guard try !hasEffect() else { throw BrokenPromise("a proof has an effect twice") }
        return true
    }
}
