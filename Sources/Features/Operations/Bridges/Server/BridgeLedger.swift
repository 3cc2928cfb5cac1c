import BridgesContract
import Channels
import ChannelsContract
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication
import StandardContracts

/// Proves this ledger's entries to a bridged network, and submits that network's proofs.
struct BridgeLedger: Sendable {
    let main: ChannelLedger
    /// Milliseconds since 1970.
    let clock: @Sendable () -> UInt64

    var state: StateOverlay { main.engine.state.overlay }

    func bridge(_ network: Digest?) throws -> WireBridgeState {
        guard let bridge = try network.flatMap(state.bridge) else {
            throw NodeError(
                .notFound, "there is no bridge to that network",
                hint: "`cairn bridge list` shows the bridges")
        }
        return bridge
    }

    /// Submits a command only if it would have an effect, since all members store a refusal.
    ///
    /// - Returns: `false` if its proof is stale.
    @discardableResult
    func submit(_ command: WireBridgesCommand.OneOf_Command) async throws -> Bool {
        let bytes = BridgeCommand.bytes(command)
        var refusal = try dryRun(bytes)
        if refusal == nil {
            refusal = try await main.engine.act(.bridges, bytes, nowMs: clock()).refusal
        }
        guard let refusal, refusal != .alreadyExists else { return true }
        switch refusal {
        case .proofStale: return false
        case .bridgeFrozen: throw NodeError.bridgeFrozen
        case .proofInvalid, .malformed:
            throw NodeError(
                .forbidden, "the proof does not match the keys that the bridge trusts",
                hint: "compare the fingerprints in both networks' `cairn bridge list`")
        default: throw NodeError(.unavailable, "the ledger refused a relay's command: \(refusal)")
        }
    }

    private func dryRun(_ command: [UInt8]) throws -> RefusalReason? {
        let tip = main.engine.head.tip
        let context = BlockContext(
            network: main.engine.network, channel: main.name, height: tip.height + 1,
            timeMs: max(clock(), tip.timeMs))
        var state = state
        do {
            try BridgeRules<StandardPorts>.run(command, context, &state)
            return nil
        } catch let refusal as Refusal {
            return refusal.reason
        }
    }

    /// Proves this end of a bridge, and those of the entries that exist: a proof of absence would
    /// show a neighbouring entry.
    ///
    /// - Parameter size: of this network's log, as the other has accepted it.
    func proof(of keys: [StateKey], for network: Digest, since size: UInt64) async throws -> [UInt8]
    {
        try await submit(.publish(network.bytes.field))
        let keys = [.bridgeEnd(for: network)] + keys
        let head = try await head(showing: keys, size: size)
        var proof = WireBridgeProof()
        (proof.network, proof.head) = (main.engine.network.bytes.field, head.wire)
        proof.entries = try main.engine.state.proofs(of: keys, at: head.height).filter(\.present)
        if size > 0, let root = try main.finality.root(size: size),
            let path = try main.reader.tiles(size: head.logSize).consistency(from: size)
        {
            (proof.since.size, proof.sinceRoot) = (size, root.bytes.field)
            proof.since.path = path.map { $0.bytes.field }
        }
        return Wire.encode(proof)
    }

    /// Waits only if it must, so that a relay that lost a race can win the next.
    private func head(showing keys: [StateKey], size: UInt64) async throws
        -> ChannelLedger.FinalHead
    {
        if let final = try main.finality.final(), final.size >= size {
            let head = try main.finalHead(in: final)
            let values = try main.engine.state.proofs(of: keys, at: head.height)
                .map { $0.present ? [UInt8]($0.value) : nil }
            if try values == keys.map({ try state.value($0) }) { return head }
        }
        return try await main.currentFinalHead()
    }

    /// Submits another network's messages, and proves their receipts. The proof is the credential.
    func answer(_ request: ProofExchange) async throws -> ProofExchange {
        guard let bytes = request.proof.flatMap(Base64.decode),
            let proof = WireBridgeProof(command: bytes)
        else { throw NodeError(.badRequest, "proof must be a BridgeProof in base64") }
        let network = try bridge(Digest(proof.network)).id
        var receipts: String?
        if try await submit(.relay(bytes.field)) {
            // The entries of a conflicting proof were not checked.
            guard try !bridge(network).isFrozen else { throw NodeError.bridgeFrozen }
            let keys = proof.ids(StateKey.bridgeMessage).map(StateKey.bridgeReceipt)
            receipts = Base64.encode(
                try await self.proof(of: keys, for: network, since: request.acceptedSize))
        }
        return ProofExchange(proof: receipts, acceptedSize: try bridge(network).size)
    }
}

extension NodeError {
    static let bridgeFrozen = NodeError(
        .conflict, "the bridge is frozen because of conflicting final checkpoints",
        hint: "see docs/guides/bridges.md")
}
