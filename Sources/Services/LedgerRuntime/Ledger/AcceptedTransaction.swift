package import ChainStore
package import LedgerCore

/// A transaction as the chain holds it, without the others of its block.
package struct AcceptedTransaction: Sendable {
    package let transaction: UnverifiedTransaction
    package let place: TransactionPlace
    package let header: Header
    /// The node that submitted it.
    package let node: Identifier

    /// Its index among its block's transactions, refused ones included.
    package var index: Int { Int(place.index) }
    /// Where it lies in the channel's log.
    package var leaf: UInt64 { place.leaf }
}

extension LedgerReader {
    /// An accepted transaction by its id. It costs the same however many others its block has.
    package func accepted(_ id: Digest) throws -> AcceptedTransaction? {
        guard let place = try state.place(of: id) else { return nil }
        if let found = try? alone(id, place) { return found }
        // Read the whole block if the state has no offsets for it, or a check failed; this also
        // reports any damage.
        return try transaction(id).map {
            AcceptedTransaction(
                transaction: $0.transaction, place: place, header: $0.header,
                node: $0.submission.node)
        }
    }

    /// Reads only the transaction, its block's header and its node's id.
    ///
    /// The chain's digests cover the whole block, so each part is checked against the state
    /// instead: the transaction against its log leaf, the header against the block hash, and the
    /// node against the known nodes.
    ///
    /// - Returns: `nil` if the offsets are unknown or a check fails.
    func alone(_ id: Digest, _ place: TransactionPlace) throws -> AcceptedTransaction? {
        guard let block = try state.store.block(place.height), block.isHere,
            let parts = block.transactions.place(of: Int(place.index))
        else { return nil }
        let transaction = try UnverifiedTransaction(
            bytes: try value(at: parts.length, of: block.position))
        let width = UInt64(LogTree.tileWidth)
        guard transaction.id == id || transaction.signedID == id,
            let tile = try state.store.tile(level: 0, index: place.leaf / width),
            TreeHash.leaf(transaction.digest).isEqual(tile, at: Int(place.leaf % width))
        else { return nil }
        // Its first byte is the field's tag.
        let headerBytes = try value(at: 1, of: block.position)
        guard try state.store.height(ofBlock: BlockHash.of(header: headerBytes)) == place.height,
            let node = Identifier(try chain.part(parts.node, of: block.position)),
            try state.node(node) != nil
        else { return nil }
        return AcceptedTransaction(
            transaction: transaction, place: place, header: try Header(bytes: headerBytes),
            node: node)
    }

    /// Size of the first read: enough for a header, and for most transactions.
    private static let partBytes = 1_024

    /// The length-prefixed value at offset `start` of a block.
    private func value(at start: Int, of position: ChainPosition) throws -> [UInt8] {
        let end = min(start + LedgerReader.partBytes, Int(position.length))
        let part = try chain.part(start..<end, of: position)
        guard let value = WireFields.value(at: 0, of: part) else {
            throw MalformedBytes("block", .notProtobuf)
        }
        if value.upperBound <= part.count { return Array(part[value]) }
        return try chain.part(start + value.lowerBound..<start + value.upperBound, of: position)
    }
}

extension Digest {
    /// Whether it equals the digest at `index` in concatenated digests.
    fileprivate func isEqual(_ digests: [UInt8], at index: Int) -> Bool {
        let range = index * Digest.size..<(index + 1) * Digest.size
        return range.upperBound <= digests.count && digests[range].elementsEqual(bytes)
    }
}
