import Contracts
import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport
import Proofs
import Replication

/// The channel's log as C2SP tlog-tiles, plus ready-made proofs. Hashes and signatures over hashes
/// are public on `main`; transaction digests require authentication.
extension LedgerHandler {
    /// The newest published checkpoint, with the cosignatures of members and outside witnesses.
    func logCheckpoint() throws -> Response {
        try requireNoQuery()
        return Response.bytes(
            Array(try published().note.utf8), mediaType: Response.text)
    }

    /// A private channel has no outside witnesses, so it publishes what is final.
    private func published() throws -> Checkpoint {
        guard !ledger.isMain else { return try node.publication.newest() }
        return try ledger.finality.final() ?? ledger.finality.newest()
    }

    /// A tile of the tree: leaf hashes at level 0, hashes of full lower tiles above that.
    func logTile() throws -> Response {
        try requireNoQuery()
        guard let level = UInt8(call.argument(1)), String(level) == call.argument(1), level < 64,
            let path = TilePath(segments: LogPath.segments(call.argument(2)))
        else { throw LogPath.malformed }
        let hashes = try ledger.reader.tile(
            level: level, index: path.index, width: path.width,
            size: ledger.engine.head.tip.log.size)
        guard let hashes else { throw LogPath.absent }
        return LogPath.immutable(hashes.flatMap(\.bytes), shared: ledger.isMain)
    }

    /// What the leaves are: digests of transactions and hashes of blocks.
    func logEntries() throws -> Response {
        try requireNoQuery()
        guard let path = TilePath(segments: LogPath.segments(call.argument(1))) else {
            throw LogPath.malformed
        }
        let width = UInt64(LogTree.tileWidth)
        let size = ledger.engine.head.tip.log.size
        guard path.index <= size / width, size - path.index * width >= UInt64(path.width) else {
            throw LogPath.absent
        }
        let entries = try ledger.reader.leaves(from: path.index * width, atMost: path.width)
        guard entries.count == path.width else {
            throw NodeError(.damaged, "the log's entries cannot be read")
        }
        return LogPath.immutable(TilePath.bundle(entries), shared: false)
    }

    /// The consistency proof between the log sizes `from` and `to` (RFC 6962 section 2.1.2).
    func logConsistency() throws -> ConsistencyReport {
        let query = try LedgerQuery(call, ["from", "to"])
        let from = try query.required("from")
        let to = try query.number("to") ?? published().size
        guard from <= to else {
            throw NodeError(
                .badRequest, "from is greater than to", hint: "specify the smaller size as from")
        }
        let root = try root(to)
        guard let path = try ledger.reader.tiles(size: to).consistency(from: from) else {
            throw NodeError(.damaged, "a tile of the log is missing")
        }
        return ConsistencyReport(
            from: from, to: to, fromRoot: try self.root(from).base64, toRoot: root.base64,
            path: path.map(\.base64))
    }

    /// The inclusion proof of a leaf in the log of `size` leaves (RFC 6962 section 2.1.1).
    func logInclusion() throws -> InclusionReport {
        let query = try LedgerQuery(call, ["leaf", "size"])
        let leaf = try query.required("leaf")
        let size = try query.number("size") ?? published().size
        let root = try root(size)
        guard leaf < size else {
            throw NodeError(.notFound, "a log of \(size) leaves has no leaf \(leaf)")
        }
        let (hash, path) = try place(of: leaf, in: size)
        return InclusionReport(
            leaf: leaf, size: size, leafHash: hash.base64, root: root.base64,
            path: path.map(\.base64))
    }

    /// An accepted transaction's inclusion proof against a final checkpoint. For one older than
    /// this node's snapshot the digest is omitted: only its writer's receipt has it.
    func transactionProof() async throws -> TransactionProofReport {
        guard let id = Digest(hex: call.argument(1)) else {
            throw NodeError(
                .badRequest, "invalid transaction id", hint: "expected 64 lowercase hex digits")
        }
        guard let leaf = try ledger.reader.leaf(of: ledger.reader.state.requireNotPending(id))
        else {
            throw NodeError(.notFound, "the channel has no accepted transaction with this id")
        }
        let checkpoint = try await checkpoint(covering: leaf)
        let (hash, path) = try place(of: leaf, in: checkpoint.size)
        return TransactionProofReport(
            id: id, digest: try digest(of: id), leaf: leaf, leafHash: hash.base64,
            path: path.map(\.base64), checkpoint: checkpoint.note)
    }

    /// The published checkpoint, or, for a newer leaf, the next one that a quorum cosigns.
    private func checkpoint(covering leaf: UInt64) async throws -> Checkpoint {
        let newest = try published()
        if ledger.isMain, newest.size > leaf { return newest }
        let final = try await ledger.finality.wait(covering: leaf, atMostMs: ProofMaker.waitMs)
        guard let final else {
            throw NodeError(
                .unavailable, "no final checkpoint covers this entry yet",
                hint: "try again once the other members' nodes are reachable")
        }
        return final
    }

    /// The digest of an accepted transaction; `nil` where its bytes are not here.
    private func digest(of id: Digest) throws -> Digest? {
        do {
            return try ledger.reader.accepted(id)?.transaction.digest
        } catch let error as NodeError where error.code == .gone {
            return nil
        }
    }

    /// A leaf's hash, and its path to the root of the log of `size` leaves.
    private func place(of leaf: UInt64, in size: UInt64) throws -> (hash: Digest, path: [Digest]) {
        let width = UInt64(LogTree.tileWidth)
        guard let path = try ledger.reader.tiles(size: size).inclusion(of: leaf),
            let hash = try ledger.reader.tile(
                level: 0, index: leaf / width, width: Int(leaf % width) + 1, size: size)?.last
        else { throw NodeError(.damaged, "a tile of the log is missing") }
        return (hash, path)
    }

    private func root(_ size: UInt64) throws -> Digest {
        if size == 0 { return TreeHash.empty }
        guard let root = try ledger.finality.root(size: size) else {
            throw NodeError(.notFound, "the log has fewer than \(size) leaves")
        }
        return root
    }
}

/// What the log's routes have in common.
enum LogPath {
    static let malformed = NodeError(
        .badRequest, "invalid tile path",
        hint:
            "use LEVEL/INDEX, with the index in groups of three digits (x001/x234/067), and "
            + ".p/WIDTH for a partial tile")
    static let absent = NodeError(.notFound, "the log is not yet large enough for this tile")

    static func segments(_ rest: String) -> [String] {
        rest.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
    }

    /// A response that may be cached forever; only privately if it needs authentication.
    static func immutable(_ bytes: [UInt8], shared: Bool) -> Response {
        var response = Response.bytes(bytes, mediaType: Response.octets)
        response.headers[.cacheControl] =
            (shared ? "public" : "private") + ", max-age=31536000, immutable"
        return response
    }
}

struct ConsistencyReport: Codable, APIDescribed {
    static let schemaName: String? = "Consistency"
    let from, to: UInt64
    let fromRoot, toRoot: String
    let path: [String]
}

struct InclusionReport: Codable, APIDescribed {
    static let schemaName: String? = "Inclusion"
    let leaf, size: UInt64
    let leafHash, root: String
    let path: [String]
}

struct TransactionProofReport: Codable, APIDescribed {
    static let schemaName: String? = "TransactionProof"
    let id: Digest
    let digest: Digest?
    let leaf: UInt64
    let leafHash: String
    let path: [String]
    let checkpoint: String
}

extension Digest {
    /// As C2SP writes a hash.
    fileprivate var base64: String { Base64.encode(bytes) }
}
