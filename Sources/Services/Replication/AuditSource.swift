import ChainStore
import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Serves the blocks between two states of this node's log, for an audit. It proves nothing by
/// itself: the receiver computes the newer root from the older one and the blocks.
package struct AuditSource: Sendable {
    private let finality: Finality
    private var engine: LedgerEngine { finality.engine }
    private var reader: LedgerReader { finality.reader }
    /// `nil` where this node orders.
    private let following: FollowStatus?

    package init(finality: Finality, following: FollowStatus?) {
        self.finality = finality
        self.following = following
    }

    /// A state of the log.
    package enum Place: Sendable {
        case height(UInt64)
        /// A number of leaves, such as a checkpoint's size.
        case size(UInt64)
        /// The newest checkpoint that a quorum cosigned, or else this node's newest.
        case newest
    }

    /// Two states of this log, and what lies between.
    package struct Range: Sendable {
        fileprivate let source: AuditSource
        fileprivate let head: WireAuditHead
        /// Heights of the blocks between.
        package let from: UInt64
        package let to: UInt64

        /// Passes the head and then each block to `send`, length-prefixed.
        package func run(_ send: ([UInt8]) async throws -> Void) async throws {
            try await send(AuditSource.framed(Wire.encode(head)))
            for previous in from..<to {
                try await send(AuditSource.framed(source.reader.whole(previous + 1).bytes))
            }
        }
    }

    /// Finds both places.
    ///
    /// - Throws: `NodeError`: `notFound` for a height that is yet to come; `rolledBack` where a
    ///   checkpoint's size is above this log's, `conflict` where no block ends there, and so it is
    ///   another one; `unavailable` where this node may only be behind; `gone` where blocks between
    ///   lie before the snapshot that this node began with.
    package func range(from: Place, to: Place) throws -> Range {
        let newest = try finality.final() ?? finality.newest()
        let to = try height(to, newest)
        let from = try height(from, newest)
        guard from <= to else {
            throw NodeError(
                .badRequest, "the first state is newer than the second",
                hint: "specify the older one first")
        }
        if let first = reader.firstBody, from + 1 < first, from < to {
            throw NodeError(
                .gone, "this node started from a snapshot and stores blocks from \(first) on",
                hint: "ask a node that has the older blocks, or compare from a newer checkpoint")
        }
        guard let fromHeader = try reader.headerBytes(from),
            let toHeader = try reader.header(to)
        else { throw NodeError(.damaged, "a block header is missing from the chain") }
        var head = WireAuditHead()
        head.genesis = engine.keys.identity.genesis.bytes.field
        head.channel = engine.channel
        head.fromHeight = from
        head.fromHeader = fromHeader.field
        head.toHeight = to
        if newest.size == toHeader.logSize + 1 { head.checkpoint = Array(newest.note.utf8).field }
        let size = try Header(bytes: fromHeader).logSize + 1
        guard let log = try engine.state.log(size: size)
        else { throw NodeError(.damaged, "the log's tiles are missing or damaged") }
        head.edge = log.edge.map { $0.bytes.field }
        let tiles = reader.tiles(size: size)
        let shown = try reader.membership(at: reader.membershipPlaces())
            .filter { found in
                let intent = found.transaction.proposed ?? found.transaction.intent
                // Include approvals, which show who was removed.
                return found.place.leaf < size && intent.contract != Contracts.Name.people.rawValue
            }
            .map { found in
                SnapshotBlock.Membership(
                    leaf: found.place.leaf, submission: found.submission,
                    index: found.submissionIndex)
            }
        head.membership = try SnapshotBlock.Membership.wires(shown).map { membership in
            var wire = WireAuditMembership()
            wire.membership = membership
            wire.path = (try tiles.inclusion(of: membership.leaf) ?? []).map { $0.bytes.field }
            return wire
        }
        return Range(source: self, head: head, from: from, to: to)
    }

    private func height(_ place: Place, _ newest: Checkpoint) throws -> UInt64 {
        let head = engine.head.tip.height
        switch place {
        case .height(let height):
            guard height <= head else {
                try requireNewest()
                throw NodeError(
                    .notFound, "there is no block \(height) yet", hint: "the newest is \(head)")
            }
            return height
        case .size(let size): return try height(size: size)
        case .newest: return try height(size: newest.size)
        }
    }

    private func height(size: UInt64) throws -> UInt64 {
        let leaves = engine.head.tip.log.size
        guard size <= leaves else {
            try requireNewest()
            throw NodeError(
                .rolledBack, "this node's log never had \(size) leaves; it has \(leaves)",
                hint: "keep the checkpoint; compare with another member's node")
        }
        guard let height = try reader.height(sealedBySize: size),
            let header = try reader.header(height), header.logSize + 1 == size
        else {
            throw NodeError(
                .conflict,
                "no block of this node's log ends at \(size) leaves: the log has a "
                    + "different history",
                hint: "keep the checkpoint; compare with another member's node")
        }
        return height
    }

    /// Throws if this node may merely be behind the others.
    private func requireNewest() throws {
        if let held = engine.held { throw held }
        guard let status = following else { return }
        guard status.isConnected, status.blocksBehind == 0 else {
            throw NodeError(
                .unavailable,
                "this node is behind the ordering node and has not reached that point yet",
                hint: "try again when /readyz shows that it has caught up, or ask another node")
        }
    }

    private static func framed(_ bytes: [UInt8]) -> [UInt8] {
        withUnsafeBytes(of: UInt32(bytes.count).bigEndian) { [UInt8]($0) } + bytes
    }
}
