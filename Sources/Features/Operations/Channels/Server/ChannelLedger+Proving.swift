package import CairnKit
import ChannelsContract

/// The parts of proofs between ledgers.
extension ChannelLedger {
    /// A state whose root is in a final checkpoint.
    package struct FinalHead {
        package let wire: WireFinalHeader
        package let height: UInt64
        package let logSize: UInt64
    }

    /// The newest header with a state root, at or below a height. Block 0 has one.
    func sealedHeader(atMost height: UInt64) throws -> Header {
        var header = try reader.requireHeader(height)
        while header.stateRoot == nil, header.height > 0 {
            header = try reader.requireHeader(header.height - 1)
        }
        return header
    }

    /// The newest state in a final checkpoint.
    package func finalHead(in checkpoint: Checkpoint) throws -> FinalHead {
        let header = try sealedHeader(atMost: reader.height(sealedBySize: checkpoint.size) ?? 0)
        guard let path = try reader.tiles(size: checkpoint.size).inclusion(of: header.logSize)
        else { throw NodeError(.damaged, "a tile of the log of \(name) is missing") }
        var wire = WireFinalHeader()
        wire.checkpoint = Array(checkpoint.note.utf8).field
        wire.seal.header = header.bytes.field
        wire.seal.leaf = header.logSize
        wire.seal.path = path.map { $0.bytes.field }
        return FinalHead(
            wire: wire, height: header.height - header.stateLag, logSize: checkpoint.size)
    }

    /// A node on a slow link exchanges cosignatures only every few seconds, and may need two turns.
    var finalWaitMs: Int { ProofMaker.waitMs * (consortium.peers.isLinkSlow ? 3 : 1) }

    /// Waits until all that this node has applied is in a final state.
    package func currentFinalHead() async throws -> FinalHead {
        let tip = engine.head.tip
        let changed = tip.unsealed.last?.height ?? tip.begun?.height ?? 0
        let sealed = try await StateProofMaker(reader: reader)
            .proof(key: StateKey.parameters.bytes, .newest(atLeast: changed))
        guard
            let final = try await finality.wait(
                covering: sealed.header.logSize, atMostMs: finalWaitMs)
        else {
            throw NodeError(
                .unavailable, "no quorum of members has cosigned the newest state of \(name) yet",
                hint: "try again once the other members' nodes are reachable")
        }
        return try finalHead(in: final)
    }

    /// How long this node waits before submitting a shared task. The delay grows with its member's
    /// position, so that usually only one member submits.
    package func turn() throws -> Duration {
        let members = try engine.state.overlay.validators().members
        let place = members.firstIndex { Identifier($0) == engine.keys.identity.member }
        return .milliseconds(500) * min(place ?? members.count, 4)
    }
}

extension LedgerState {
    /// Proves entries, or their absence, after a block that has a state root.
    package func proofs(of keys: [StateKey], at height: UInt64) throws -> [WireProvenState] {
        try keys.map { key in
            guard let proof = try store.stateProof(of: key.bytes, version: height) else {
                throw NodeError(
                    .gone, "this node lacks the ledger's state after block \(height)",
                    hint: "try again once it has caught up")
            }
            return WireProvenState(key: key.bytes, proof: proof)
        }
    }
}
