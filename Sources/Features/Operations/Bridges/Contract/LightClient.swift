import ChannelsContract
import Contracts
import LedgerCore
import SwiftProtobuf

extension WireBridgeState {
    /// Advances to a proof's checkpoint and validators, which a quorum of the present ones signed.
    ///
    /// - Parameter knowsOthers: whether this ledger has validators. Releases without them cannot
    ///   decode an end that lists other members.
    /// - Returns: its entries; `nil` if it only freezes the bridge, or puts members in doubt.
    /// - Throws: `Refusal`.
    mutating func follow(_ proof: WireBridgeProof, at own: Digest, knowsOthers: Bool) throws
        -> ProvenEntries?
    {
        guard proof.entries.count <= 2 * WireBridgeProof.batchMax + 1 else {
            throw Refusal(.malformed)
        }
        let final: FinalState
        do { final = try verify(proof.head, by: remote.validators) } catch {
            try doubt(proof, at: own, knowsOthers)
            return nil
        }
        guard !isFrozen else { throw Refusal(.bridgeFrozen) }
        guard final.header.timeMs >= thawedMs else { throw Refusal(.proofStale) }
        if try showsFork(proof, final) {
            isFrozen = true
            return nil
        }
        // An older state could bring a removed member back.
        guard final.height >= max(height, doubtedAt) else { throw Refusal(.proofStale) }
        let (entries, proven) = try read(proof, final, at: own, knowsOthers)
        let end = proven.applying(keyChanges)
        guard isConfirmed || end.validators == remote.validators else {
            throw Refusal(.proofInvalid)
        }
        let unfinished = Set(keyChanges.filter { proven.place(of: $0) != nil }.map(\.member))
        keyChanges.removeAll { !unfinished.contains($0.member) }
        remote = end
        height = final.height
        header = proof.head.seal.header
        size = final.checkpoint.size
        root = final.checkpoint.root.bytes.field
        doubted = []
        doubtedAt = 0
        return entries
    }

    private func verify(_ head: WireFinalHeader, by signers: WireValidatorSet) throws -> FinalState
    {
        try signers.verify(head, network: id, channel: Execution.main)
    }

    private func read(
        _ proof: WireBridgeProof, _ final: FinalState, at own: Digest, _ knowsOthers: Bool
    ) throws
        -> (ProvenEntries, WireBridgeEnd)
    {
        let entries = try ProvenEntries(proof.entries, root: final.root, height: final.height)
        guard let end = try entries.value(.bridgeEnd(for: own), as: WireBridgeEnd.self),
            end.validators.isWellFormed, end.names.count == end.validators.members.count,
            knowsOthers || !end.hasOthers && end.otherNames.isEmpty
        else { throw Refusal(.proofInvalid) }
        return (entries, end)
    }

    /// Lets fewer than a quorum withdraw trust in a key, if no quorum can form without them: they
    /// could stop the bridge anyway. They cannot add a trusted key, so one of two members cannot
    /// take over the bridge.
    private mutating func doubt(_ proof: WireBridgeProof, at own: Digest, _ knowsOthers: Bool)
        throws
    {
        let trusted = remote.validators
        guard isConfirmed, !isFrozen, let checkpoint = proof.head.unverifiedCheckpoint else {
            throw Refusal(.proofInvalid)
        }
        var signers = WireValidatorSet()
        for (member, key) in zip(trusted.members, checkpointKeys) {
            var alone = checkpoint
            alone.signatures = Array(alone.signatures.filter { $0.name == key.name }.prefix(1))
            guard key.verify(alone) != nil else { continue }
            signers.members.append(member)
            signers.keys.append(key.publicKey.field)
        }
        let count = trusted.members.count
        guard count - signers.members.count < trusted.quorum.required(of: count) else {
            throw Refusal(.proofInvalid)
        }
        let final = try verify(proof.head, by: signers)
        let end = try read(proof, final, at: own, knowsOthers).1.applying(keyChanges)
        let kept = Set(end.validators.keys + end.others.keys)
        let dropped = zip(trusted.members, trusted.keys)
            .filter { !kept.contains($0.1) && !doubted.contains($0.0) }
        guard final.height > height, final.header.timeMs >= thawedMs, !dropped.isEmpty else {
            throw Refusal(.proofInvalid)
        }
        doubted += dropped.map(\.0)
        doubtedAt = max(doubtedAt, final.height)
    }

    /// - Throws: `proofStale` if the proof shows neither a fork nor the accepted log's extension.
    private func showsFork(_ proof: WireBridgeProof, _ final: FinalState) throws -> Bool {
        if proof.hasRival {
            // Its signers may have been replaced since.
            guard let rival = try? verify(proof.rival, by: remote.validators),
                rival.header.timeMs >= thawedMs,
                try proof.root(of: final.checkpoint, at: rival.checkpoint.size)
                    != rival.checkpoint.root
            else { throw Refusal(.proofStale) }
            return true
        }
        guard size > 0 else { return false }
        return try final.header.contradicts(Header(bytes: [UInt8](header)))
            || proof.root(of: final.checkpoint, at: size) != Digest(root)
    }
}

extension Header {
    /// In one chain, a later block lies further in the log and is no older. A ledger that was
    /// restored from a backup breaks this with its first new block.
    fileprivate func contradicts(_ other: Header) -> Bool {
        if height == other.height { return bytes != other.bytes }
        let (earlier, later) = height < other.height ? (self, other) : (other, self)
        return earlier.logSize >= later.logSize || earlier.timeMs > later.timeMs
    }
}

extension WireBridgeProof {
    /// The path binds this root to the signed one, so a relay cannot invent a conflict.
    fileprivate func root(of log: Checkpoint, at size: UInt64) throws -> Digest {
        if log.size == size { return log.root }
        guard log.size > size, since.size == size else { throw Refusal(.proofStale) }
        guard let old = Digest(sinceRoot), let path = [Digest](fields: since.path),
            LogConsistency.holds(
                oldSize: size, oldRoot: old, newSize: log.size, newRoot: log.root, path: path)
        else { throw Refusal(.proofInvalid) }
        return old
    }
}
