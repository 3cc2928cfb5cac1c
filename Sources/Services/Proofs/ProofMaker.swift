import ChainStore
import Contracts
import FHIR
import FoundationEssentials
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
package import RecordStore
package import Replication
import Vault

/// Makes self-contained proofs of record versions, and of what the state held.
package struct ProofMaker: Sendable {
    package let identity: NodeIdentity
    package let reader: LedgerReader
    package let publication: Publication
    package let records: Records
    /// This node's certificates, used only in proofs.
    package let nodeCertificates: NodeCertificates
    private let membership: MembershipSelector

    package init(
        identity: NodeIdentity, reader: LedgerReader, publication: Publication,
        records: Records, nodeCertificates: NodeCertificates
    ) {
        self.identity = identity
        self.reader = reader
        self.publication = publication
        self.records = records
        self.nodeCertificates = nodeCertificates
        membership = MembershipSelector(reader: reader, genesis: identity.genesis)
    }

    /// How long a proof waits for a checkpoint that covers it.
    package static let waitMs = 5_000

    private static let tileMissing = NodeError(
        .damaged, "a tile of the log is missing",
        hint: "move the state directory away; it is rebuilt from the chain")

    /// The proof file of one version of a record; of its newest where `version` is `nil`.
    ///
    /// - Parameters:
    ///   - opening: whether to include the content and its commitment secret.
    ///   - state: whether to include the record's state entry, which shows whether the version is
    ///     the newest.
    ///   - since: an earlier log size from which to prove consistency.
    package func proof(
        of record: Identifier, version: UInt32?, opening: Bool, state: Bool = false,
        since: UInt64? = nil
    ) async throws -> [UInt8] {
        guard let current = try records.index.current(record: record), !current.isPrivate else {
            throw try reader.state.missing("record", "\(record)")
        }
        return try await proof(
            ofAny: record, version: version ?? current.version, opening: opening, state: state,
            since: since)
    }

    /// The same, also for a private record, which only its feature may reveal.
    package func proof(
        ofAny record: Identifier, version: UInt32, opening: Bool, state: Bool = false,
        since: UInt64? = nil
    ) async throws -> [UInt8] {
        guard let row = try records.index.version(record: record, version),
            let id = try records.index.transaction(of: row),
            let found = try reader.transaction(reader.state.requireNotPending(id))
        else { throw NodeError(.notFound, "there is no such version of the record") }
        guard
            let write = try RecordsCommand.writes(found.transaction.intent.command)
                .firstIndex(where: { $0.record == record })
        else { throw NodeError(.damaged, "the version's transaction does not refer to its record") }
        let stored = opening ? try await opened(row) : nil
        // A block's header leaf follows its transactions in the log.
        let seal = Seal(headerBytes: found.headerBytes, leaf: found.header.logSize)
        let made =
            state
            ? try await StateProofMaker(reader: reader).proof(
                key: StateKey.record(record).bytes, .newest(atLeast: found.header.height)) : nil
        let checkpoint = try await checkpoint(
            covering: max(seal.leaf, made?.header.logSize ?? 0), since: since)
        let tiles = reader.tiles(size: checkpoint.size)
        let (empty, isNewest) = try base(checkpoint, tiles, for: found.transaction, since: since)
        var proof = empty
        proof.subject = try proven(found, tiles)
        proof.seal = try proven(seal, tiles)
        proof.write = UInt32(write)
        proof.record = record.bytes.field
        // Where members changed after the checkpoint, the proof may show older keys.
        if isNewest, try isCertified() { proof.certificates = try certificates(of: found) }
        if let made { proof.state = try wire(made, key: StateKey.record(record).bytes, tiles) }
        if let stored {
            proof.opening.secret = stored.secret.bytes.field
            proof.opening.content = stored.content.field
        }
        return ProofFile.bytes(proof)
    }

    /// A version's content and commitment secret, if it may be read.
    private func opened(
        _ row: VersionRow
    ) async throws -> (content: [UInt8], secret: Digest) {
        guard try records.vault.contentSize(row.locator) <= records.files.provenBytesMax else {
            throw NodeError(
                .unprocessable, "the file is too large to include in its proof",
                hint: "ask for the proof without its content")
        }
        let opened = try await records.vault.open(row.locator)
        let sidecar = try Sidecar(bytes: opened.sidecar)
        try records.requireShared(sidecar, isDecided: false)
        guard !sidecar.has(.excerpt) else {
            throw NodeError(
                .unprocessable, "this copy is incomplete, so a proof cannot include its content",
                hint: "ask for the proof without its content, or ask the custodian")
        }
        return (opened.content, opened.secret)
    }

    /// The proof file for a state entry, or for its absence.
    ///
    /// - Parameters:
    ///   - key: of the entry; `StateEntryKind` makes it.
    ///   - height: selects the newest state root at or below this height; `nil` for the newest root
    ///     in any header.
    ///   - since: as for a record.
    package func proof(
        ofState key: [UInt8], height: UInt64? = nil, since: UInt64? = nil
    ) async throws -> [UInt8] {
        let made = try await StateProofMaker(reader: reader).proof(
            key: key, height.map { .at($0) } ?? .newest(atLeast: 0))
        let checkpoint = try await checkpoint(covering: made.header.logSize, since: since)
        let tiles = reader.tiles(size: checkpoint.size)
        var proof = try base(checkpoint, tiles, for: nil, since: since).proof
        proof.state = try wire(made, key: key, tiles)
        return ProofFile.bytes(proof)
    }

    /// A stored proof of this ledger's state, without the people that it does not need. Those that
    /// 0.8.0 stored name everybody.
    package func trimmed(stateProof bytes: [UInt8]) throws -> [UInt8] {
        var proof = try ProofFile.read(bytes)
        let size = try Checkpoint(note: String(decoding: proof.checkpoint, as: UTF8.self)).size
        let covered = try reader.membershipPlaces().filter { $0.place.leaf < size }
        let needed = Set(try membership.select(for: nil, among: covered).map(\.place.leaf))
        proof.membership.removeAll { !needed.contains($0.leaf) }
        return ProofFile.bytes(proof)
    }

    /// The common part of every proof (genesis, membership, checkpoint), and whether membership is
    /// unchanged since the checkpoint.
    private func base(
        _ checkpoint: Checkpoint, _ tiles: TileReader, for subject: UnverifiedTransaction?,
        since: UInt64?
    ) throws -> (proof: WireProof, isNewest: Bool) {
        var proof = WireProof()
        proof.version = ProofFile.version
        proof.genesis = identity.genesis.bytes.field
        proof.genesisSeal = try proven(try seal(ofBlock: 0), tiles)
        let places = try reader.membershipPlaces()
        let covered = places.filter { $0.place.leaf < checkpoint.size }
        proof.membership = try membership.select(for: subject, among: covered)
            .map { try proven($0, tiles) }
        proof.activations = try activations().filter { $0.leaf < checkpoint.size }
            .map { try proven($0, tiles) }
        // The members' cosignatures are what a proof rests on; the log's own line adds nothing, and
        // witnesses' lines are for those who ask for them.
        let others = checkpoint.signatures.filter { $0.name != checkpoint.origin }
        let members = others.filter { $0.name.hasPrefix("\(checkpoint.origin)/") }
        var cosigned = checkpoint
        cosigned.signatures = members
        proof.checkpoint = Array(cosigned.note.utf8).field
        let witnesses = others.filter { !members.contains($0) }
        proof.witnesses = Array(Checkpoint.lines(witnesses).utf8).field
        if let since {
            guard let path = try tiles.consistency(from: since) else {
                throw ProofMaker.tileMissing
            }
            proof.since.size = since
            proof.since.path = path.map { $0.bytes.field }
        }
        return (proof, covered.count == places.count)
    }

    private func wire(
        _ made: StateProofMaker.Made, key: [UInt8], _ tiles: TileReader
    ) throws -> WireProvenState {
        var wire = WireProvenState(key: key, proof: made.proof)
        wire.seal = try proven(
            Seal(headerBytes: made.headerBytes, leaf: made.header.logSize), tiles)
        return wire
    }

    private struct Seal {
        let headerBytes: [UInt8]
        let leaf: UInt64
    }

    /// The header leaf of the block before each activation; later leaves use the new versions.
    private func activations() throws -> [Seal] {
        try reader.state.contracts().begun.map { try seal(ofBlock: $0 - 1) }
    }

    /// A block's header leaf. It exists even without the block, as after starting from a snapshot.
    private func seal(ofBlock height: UInt64) throws -> Seal {
        guard let headerBytes = try reader.headerBytes(height) else {
            throw NodeError(.damaged, "the chain has no block \(height)")
        }
        return Seal(headerBytes: headerBytes, leaf: try Header(bytes: headerBytes).logSize)
    }

    /// A final checkpoint over the leaf, and not smaller than the log was at `since`.
    private func checkpoint(covering leaf: UInt64, since: UInt64?) async throws -> Checkpoint {
        if let since, since > 0, try publication.finality.root(size: since) == nil {
            throw NodeError(
                .notFound, "this node's log never had \(since) leaves",
                hint: "if a checkpoint has that size, keep it as evidence against the log, and "
                    + "compare with another member's node"
            )
        }
        let final = try await publication.wait(
            covering: max(leaf, max(since ?? 0, 1) - 1), atMostMs: ProofMaker.waitMs)
        if let final { return final }
        throw NodeError(
            .unavailable, "no checkpoint cosigned by a quorum of members covers this record yet",
            hint: "try again once the other members' nodes are reachable"
        )
    }

    private func proven(_ seal: Seal, _ tiles: TileReader) throws -> WireProvenSeal {
        var wire = WireProvenSeal()
        wire.header = seal.headerBytes.field
        wire.leaf = seal.leaf
        wire.path = try path(seal.leaf, tiles)
        return wire
    }

    private func proven(
        _ found: LedgerReader.Found, _ tiles: TileReader
    ) throws -> WireProvenTransaction {
        let tree = MerkleTree(leaves: found.submission.transactions.map(\.digest))
        var wire = WireProvenTransaction()
        wire.transaction = found.transaction.bytes.field
        wire.node = found.submission.node.bytes.field
        wire.submissionIndex = UInt32(found.submissionIndex)
        wire.submissionSize = UInt32(found.submission.transactions.count)
        wire.submissionPath = tree.path(to: found.submissionIndex).map { $0.bytes.field }
        wire.submissionSignature = found.submission.signature.field
        wire.leaf = found.place.leaf
        wire.path = try path(found.place.leaf, tiles)
        return wire
    }

    private func path(_ leaf: UInt64, _ tiles: TileReader) throws -> [Data] {
        guard let path = try tiles.inclusion(of: leaf) else {
            throw ProofMaker.tileMissing
        }
        return path.map { $0.bytes.field }
    }
}
