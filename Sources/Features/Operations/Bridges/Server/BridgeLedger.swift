import BridgesContract
import CairnKit
import Channels
import ChannelsContract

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
        case .proofInvalid, .malformed: throw NodeError.untrustedProof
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
            try BridgeRules.run(command, context, &state)
            return nil
        } catch let refusal as Refusal {
            return refusal.reason
        }
    }

    /// The oldest messages to a network that can end; those of a paused contract cannot.
    func outgoing(to network: Digest) throws -> [Digest] {
        var ids = [Digest]()
        let state = state
        for id in try bridge(network).pendingIDs where ids.count < WireBridgeProof.batchMax {
            guard let port = try state.message(id)?.port.rawValue else { continue }
            if try !ContractVersions.isPaused(port, state) { ids.append(id) }
        }
        return ids
    }

    /// Proves this end of a bridge, its oldest messages, and those of the receipts that exist: a
    /// proof of absence would show a neighbouring entry.
    ///
    /// - Parameter size: of this network's log, as the other has accepted it.
    func offer(to network: Digest, receipts: [Digest], since size: UInt64) async throws
        -> ProofExchange
    {
        try await submit(.publish(network.bytes.field))
        var keys = [StateKey.bridgeEnd(for: network)]
        keys += try outgoing(to: network).map(StateKey.bridgeMessage)
        keys += receipts.prefix(WireBridgeProof.batchMax).map(StateKey.bridgeReceipt)
        let head = try await head(showing: keys, size: size)
        var proof = WireBridgeProof()
        proof.network = main.engine.network.bytes.field
        proof.head = head.wire
        proof.entries = try main.engine.state.proofs(of: keys, at: head.height).filter(\.present)
        if size > 0, size <= head.logSize, let root = try main.finality.root(size: size),
            let path = try main.reader.tiles(size: head.logSize).consistency(from: size)
        {
            proof.since.size = size
            proof.sinceRoot = root.bytes.field
            proof.since.path = path.map { $0.bytes.field }
        }
        return try ProofExchange(
            proof: Base64.encode(Wire.encode(proof)), acceptedSize: bridge(network).size,
            keyChanges: keyChanges())
    }

    /// Waits for a new final state only if the current one does not show the keys' values, so that
    /// a relay that lost a race can win the next.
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
}

extension NodeError {
    static let untrustedProof = NodeError(
        .forbidden, "the proof does not match the keys that the bridge trusts",
        hint: "compare the fingerprints in both networks' `cairn bridge list`")
    static let bridgeFrozen = NodeError(
        .conflict, "the bridge is frozen because of conflicting final checkpoints",
        hint: "see docs/guides/bridges.md")
}
