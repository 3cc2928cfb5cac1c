package import ChainStore
import KeyValue
package import LedgerCore
import NodeSupport

/// Reads blocks and transactions back from the chain.
package struct LedgerReader: Sendable {
    package let state: LedgerState
    package let chain: ChainLog

    package init(state: LedgerState, chain: ChainLog) {
        self.state = state
        self.chain = chain
    }

    /// A transaction as the chain holds it, with everything that a proof of it needs.
    package struct Found: Sendable {
        package let transaction: UnverifiedTransaction
        package let place: TransactionPlace
        package let header: Header
        package let headerBytes: [UInt8]
        package let submission: Submission
        /// Its index in the submission.
        package let submissionIndex: Int
    }

    /// The block at a height; `nil` where there is none, or it lies before the snapshot that this
    /// node began with.
    package func block(_ height: UInt64) throws -> Block? {
        guard let place = try state.store.block(height), place.isHere else { return nil }
        return try Block(bytes: try chain.read(place.position).payload)
    }

    /// A block of this node's chain, with its transactions.
    ///
    /// - Throws: `NodeError.gone` where it lies before the snapshot that this node began with.
    package func whole(_ height: UInt64) throws -> Block {
        guard let block = try block(height) else { throw absence(of: height) }
        return block
    }

    private func absence(of height: UInt64) -> NodeError {
        guard let first = firstBody, height < first else {
            return NodeError(.damaged, "block \(height) is missing from the chain")
        }
        return NodeError(
            .gone,
            "this node started from a snapshot and stores transactions from block \(first) on, not "
                + "those of block \(height)",
            hint: "ask a node that has the older blocks")
    }

    /// The height of the block with that hash.
    package func height(ofBlock hash: Digest) throws -> UInt64? {
        try state.store.height(ofBlock: hash)
    }

    /// The exact bytes of the header at a height, also from before this node's snapshot.
    package func headerBytes(_ height: UInt64) throws -> [UInt8]? {
        if let block = try block(height) { return block.headerBytes }
        return try state.store.header(height)
    }

    /// The header at a height, also from before this node's snapshot.
    package func header(_ height: UInt64) throws -> Header? {
        try headerBytes(height).map { try Header(bytes: $0) }
    }

    /// Like `header`, for a height that the chain is known to have reached.
    package func requireHeader(_ height: UInt64) throws -> Header {
        guard let header = try header(height) else {
            throw NodeError(.damaged, "block \(height) is missing from the chain")
        }
        return header
    }

    /// The first block that this node holds whole: 0, unless it began with a snapshot.
    package var firstBody: UInt64? { chain.first }

    /// The height of the newest block that lies whole in the first `size` leaves of the log; `nil`
    /// where none does.
    package func height(sealedBySize size: UInt64) throws -> UInt64? {
        guard let head = try state.store.head()?.height else { return nil }
        // The first block that begins at leaf `size` or later; those before it are in.
        var low: UInt64 = 0
        var high = head + 1
        while low < high {
            let middle = (low + high) / 2
            guard let place = try state.store.block(middle) else { return nil }
            if place.firstLeaf < size { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? nil : low - 1
    }

    /// An accepted transaction by its id.
    package func transaction(_ id: Digest) throws -> Found? {
        guard let place = try state.place(of: id) else { return nil }
        if let block = try block(place.height) { return try found(place, in: block) }
        var last: Together?
        return try proven(id, place, &last)
    }

    /// An accepted transaction's leaf index in the log, even if its bytes are not stored here.
    package func leaf(of id: Digest) throws -> UInt64? { try state.place(of: id)?.leaf }

    /// A submission from a snapshot, and the id of the first transaction stored with it.
    private typealias Together = (first: Digest, submission: Submission)

    /// A membership transaction from before this node's snapshot, which included it.
    ///
    /// - Parameter last: caches the last submission, which neighbours share.
    /// - Throws: `NodeError.gone` if the snapshot did not include it.
    private func proven(
        _ id: Digest, _ place: TransactionPlace, _ last: inout Together?
    ) throws -> Found {
        func kept(_ id: Digest) throws -> WireSnapshotMembership? {
            guard let bytes = try state.store.proven(id) else { return nil }
            return try Wire.decode(
                WireSnapshotMembership.self, from: bytes, what: "membership of a snapshot",
                limitBytes: SnapshotFile.chunkBytesMax)
        }
        guard let wire = try kept(id), let headerBytes = try headerBytes(place.height) else {
            throw absence(of: place.height)
        }
        let membership = try SnapshotBlock.Membership(wire) { first in
            if last?.first != first, let whole = try kept(first) {
                let membership = try SnapshotBlock.Membership(whole) { _ in nil }
                last = (first: first, submission: membership.submission)
            }
            return last?.first == first ? last?.submission : nil
        }
        return Found(
            transaction: membership.transaction, place: place,
            header: try Header(bytes: headerBytes), headerBytes: headerBytes,
            submission: membership.submission, submissionIndex: membership.index)
    }

    /// The transaction at a place of a block.
    func found(_ place: TransactionPlace, in block: Block) throws -> Found? {
        let submissions = try block.executedSubmissions()
        return try found(place, in: block, submissions)
    }

    private func found(
        _ place: TransactionPlace, in block: Block, _ submissions: some Sequence<Submission>
    ) throws -> Found? {
        var index = Int(place.index)
        for submission in submissions {
            if index < submission.transactions.count {
                return Found(
                    transaction: submission.transactions[index], place: place,
                    header: try Header(bytes: block.headerBytes), headerBytes: block.headerBytes,
                    submission: submission, submissionIndex: index)
            }
            index -= submission.transactions.count
        }
        return nil
    }

    /// The tiles of the log, for proofs in a tree of `size` leaves.
    package func tiles(size: UInt64) -> TileReader {
        // A path asks for the same tile many times.
        var newest: [UInt8: (index: UInt64, hashes: [Digest]?)] = [:]
        return TileReader(size: size) { level, index in
            if let tile = newest[level], tile.index == index { return tile.hashes }
            let hashes = try Tiles.read(level, index, from: state.store)
            newest[level] = (index, hashes)
            return hashes
        }
    }

    /// A transaction's id, and where it is in the chain.
    package typealias Placed = (id: Digest, place: TransactionPlace)

    /// Where the accepted membership transactions are, oldest first.
    package func membershipPlaces() throws -> [Placed] {
        var places = [Placed]()
        try state.store.forEach(.membership, from: []) { key, value in
            guard let id = Digest(key) else { return .continue }
            places.append((id, try LedgerEntry.transactionPlace(value)))
            return .continue
        }
        return places.sorted { $0.place.leaf < $1.place.leaf }
    }

    /// The membership transactions at some of those places, in the same order.
    package func membership(at places: [Placed]) throws -> [Found] {
        // Decode each block once: every result holds its whole submission, and separate copies
        // could exhaust memory.
        var all = [Found]()
        var height: UInt64?
        var block: Block?
        var submissions = [Submission]()
        var last: Together?
        for (id, place) in places {
            if height != place.height {
                height = place.height
                submissions = []
                block = try self.block(place.height)
                if let block {
                    submissions = try block.executedSubmissions()
                }
            }
            // Older transactions came with the snapshot.
            let one: Found? =
                if let block {
                    try found(place, in: block, submissions)
                } else {
                    try proven(id, place, &last)
                }
            if let one { all.append(one) }
        }
        return all
    }
}
