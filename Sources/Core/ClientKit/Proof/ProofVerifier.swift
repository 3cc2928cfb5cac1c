package import Contracts
package import LedgerCore

/// Verifies a proof offline, given only its bytes and a trust anchor.
///
/// Nothing in the proof is trusted. The genesis must be the trusted one, or be in a log that the
/// trusted keys signed. The contracts replay members and people from transactions in that log, and
/// a quorum of their validators must have cosigned the checkpoint.
///
/// A proof omits unrelated membership transactions. That cannot forge a record, since the
/// cosigned log holds only what the members accepted. But founders could omit later members and
/// sign a log of their own; trusting members' keys, or requiring witnesses, prevents that.
package struct ProofVerifier: Sendable {
    let trust: ProofTrust
    let contracts: ContractRegistry
    /// An earlier checkpoint that the proof's log must extend.
    let known: Checkpoint?
    /// Keys of witnesses outside of the network: each must have cosigned the checkpoint.
    let witnesses: [NoteKey]

    package init(
        trust: ProofTrust, contracts: ContractRegistry, known: Checkpoint? = nil,
        witnesses: [NoteKey] = []
    ) {
        self.trust = trust
        self.contracts = contracts
        self.known = known
        self.witnesses = witnesses
    }

    /// Checks the bytes of a proof file.
    ///
    /// - Parameter notBeforeMs: where given, a proof whose checkpoint or state is older (ms since
    ///   1970) is refused: a server could replay a stale one. A checkpoint's time is that of a
    ///   quorum of its signers.
    /// - Throws: ``ProofRefusal``, at the first check that fails.
    package func verify(
        _ bytes: [UInt8], notBeforeMs: UInt64? = nil
    ) throws(ProofRefusal) -> ProofReport {
        let proof: WireProof
        do {
            proof = try ProofFile.read(bytes)
        } catch {
            throw ProofRefusal(
                .damaged, "the file is not a proof, or was altered (\(error.reason.rawValue))")
        }
        var report = ProofReport()
        report.add("file", "\(bytes.count) bytes, version \(proof.version), digest matches")
        let genesis = try genesis(proof)
        let checkpoint = try checkpoint(proof)
        let channel = try channel(proof, genesis, checkpoint)
        report.network = genesis.digest.description
        report.channel = channel.name
        let log = ProvenLog(size: checkpoint.size, root: checkpoint.root)
        try log.checkLeaves(of: proof)
        try GenesisSeal.check(proof, genesis, channel, log, contracts: contracts)
        report.add("genesis", "\(genesis.digest), \(trust.words)")
        var seal: SubjectSeal?
        // Files of version 1 always have a subject; where it is left out, it is malformed.
        if proof.hasSubject || proof.version == 1 {
            seal = try SubjectSeal(proof, network: genesis.digest, channel: channel.name, log)
        }
        let activations = try ActivationSeal.all(
            proof, network: genesis.digest, channel: channel.name, log)
        var replay = try MembershipReplay(
            genesis, channel: channel, log, activations: activations, contracts: contracts)
        let subject = try replay.run(proof, seal)
        report.add("membership", "\(proof.membership.count) transactions replayed")
        report.stampKeys = replay.stampKeys
        report.checkpointKeys = replay.everyMemberKey
        report.nodeMembers = replay.nodeMembers
        try Quorum.check(
            checkpoint, members: replay.memberKeys, rule: replay.rule, report: &report)
        if case .keys(let keys, let quorum) = trust,
            let seconds = Quorum.seconds(checkpoint, keys, quorum)
        {
            report.checkpointSeconds = min(report.checkpointSeconds, seconds)
        }
        if let notBeforeMs, CosignedTime.milliseconds(report.checkpointSeconds) < notBeforeMs {
            throw ProofRefusal(
                .stale, "the checkpoint is too old: no quorum cosigned it since the required time")
        }
        try ProvenWitnesses(witnesses).check(
            proof, checkpoint, notBeforeMs: notBeforeMs, report: &report)
        if case .genesis = trust, witnesses.isEmpty {
            report.add("witnesses", "none required: the founders could present a different log")
        }
        if let known { try KnownCheckpoint.check(known, proof, checkpoint, report: &report) }
        if let seal, let subject {
            try subject.describe(into: &report)
            report.add("seal", "block \(seal.header.height), leaf \(seal.leaf)")
            try ProvenCertificates.check(proof, replay, report: &report)
            try subject.checkOpening(proof, report: &report)
        }
        if proof.hasState {
            let entry = try ProvenEntry(
                proof.state, network: genesis.digest, channel: channel.name, log,
                text: StateEntryText(contracts))
            if let notBeforeMs, entry.sealedMs < notBeforeMs {
                throw ProofRefusal(.stale, "the state is older than the required time")
            }
            report.state = entry
            report.add("state", entry.words)
        }
        return report
    }

    private func genesis(_ proof: WireProof) throws(ProofRefusal) -> Genesis {
        let bytes = [UInt8](proof.genesis)
        if case .genesis(let trusted) = trust, trusted != bytes {
            throw ProofRefusal(.genesisNotTrusted, "the proof belongs to another network")
        }
        do {
            return try Genesis(bytes: bytes)
        } catch {
            throw ProofRefusal(.genesisInvalid, "the genesis in the proof is invalid")
        }
    }

    /// Parses the checkpoint. If the trust anchor is keys, a quorum of them must have signed it.
    private func checkpoint(_ proof: WireProof) throws(ProofRefusal) -> Checkpoint {
        guard let note = String(validating: proof.checkpoint, as: UTF8.self),
            let checkpoint = try? Checkpoint(note: note)
        else { throw ProofRefusal(.checkpointInvalid, "the checkpoint is malformed") }
        if case .keys(let keys, let quorum) = trust,
            Quorum.seconds(checkpoint, keys, quorum) == nil
        {
            throw ProofRefusal(
                .checkpointNotTrusted,
                "the checkpoint is not signed by \(quorum.words) of the \(keys.count) trusted keys")
        }
        return checkpoint
    }

    /// The channel that the checkpoint's log belongs to; genesis defines it.
    private func channel(
        _ proof: WireProof, _ genesis: Genesis, _ checkpoint: Checkpoint
    ) throws(ProofRefusal) -> WireChannelDescription {
        let channel = genesis.body.channels.first {
            Checkpoint.origin(network: genesis.digest, channel: $0.name) == checkpoint.origin
        }
        guard let channel else {
            throw ProofRefusal(.checkpointInvalid, "the checkpoint belongs to another log")
        }
        return channel
    }
}

extension ProofTrust {
    var words: String {
        switch self {
        case .genesis: "matches the trusted genesis"
        case .keys(let keys, _): "in the log that the trusted keys signed (\(keys.count))"
        }
    }
}

/// The log as the checkpoint fixes it.
struct ProvenLog {
    let size: UInt64
    let root: Digest

    /// Throws if the proof refers to a leaf beyond the checkpoint's size.
    func checkLeaves(of proof: WireProof) throws(ProofRefusal) {
        let named =
            [proof.subject.leaf, proof.seal.leaf, proof.state.seal.leaf]
            + proof.membership.map(\.leaf) + proof.activations.map(\.leaf)
        guard let last = named.max(), last < size else {
            throw ProofRefusal(
                .beyondLog, "the proof refers to leaves beyond the checkpoint's \(size)")
        }
    }

    /// Throws unless `leaf` is at `index`, with `reason` if the path leads to another root.
    func check(
        _ leaf: Digest, at index: UInt64, path: [Digest], what: String,
        otherwise reason: ProofRefusal.Reason
    ) throws(ProofRefusal) {
        guard index < size else {
            throw ProofRefusal(
                .beyondLog, "\(what) is at leaf \(index), but the checkpoint has \(size) leaves")
        }
        guard let found = MerkleTree.root(leaf: leaf, index: index, size: size, path: path) else {
            throw ProofRefusal(
                .pathMalformed, "the Merkle path of \(what) does not fit leaf \(index) of \(size)")
        }
        guard found == root else {
            throw ProofRefusal(
                reason, "\(what) is not in the checkpoint's log at leaf \(index)")
        }
    }

    /// The root over the leaves before `index`, from the inclusion path of the leaf there: its
    /// siblings to the left are exactly the complete subtrees before it.
    ///
    /// - Parameter path: has passed ``check(_:at:path:what:)``.
    func rootBefore(_ index: UInt64, path: [Digest]) -> Digest {
        var position = index
        var last = size - 1
        var hash: Digest?
        for sibling in path {
            if position & 1 == 1 || position == last {
                hash = hash.map { TreeHash.node(sibling, $0) } ?? sibling
                while position & 1 == 0, position != 0 {
                    position >>= 1
                    last >>= 1
                }
            }
            position >>= 1
            last >>= 1
        }
        return hash ?? TreeHash.empty
    }

    /// Reads a path from the wire.
    static func path(_ fields: [some Sequence<UInt8>]) throws(ProofRefusal) -> [Digest] {
        // 64 levels hold any log that 64-bit indices can name.
        guard fields.count <= 64 else {
            throw ProofRefusal(.pathMalformed, "a Merkle path is too long")
        }
        var path = [Digest]()
        for field in fields {
            guard let digest = Digest(field) else {
                throw ProofRefusal(.pathMalformed, "a Merkle path is malformed")
            }
            path.append(digest)
        }
        return path
    }
}
