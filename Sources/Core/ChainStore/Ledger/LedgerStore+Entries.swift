import KeyValue
package import LedgerCore
import struct Crypto.SHA256

/// Typed lookups, and digests for comparing two stores.
extension LedgerStore {
    /// The value of a state entry.
    package func value(for stateKey: [UInt8]) throws -> [UInt8]? { try get(.state, stateKey) }

    /// A page of the state tree.
    package func stateNode(_ key: [UInt8]) throws -> [UInt8]? { try get(.node, key) }

    /// A tile of the log.
    package func tile(level: UInt8, index: UInt64) throws -> [UInt8]? {
        try get(.tile, LedgerEntry.tileKey(level: level, index: index))
    }

    /// Where an accepted transaction lies.
    package func transaction(_ id: Digest) throws -> TransactionPlace? {
        try get(.transaction, id.bytes).map(LedgerEntry.transactionPlace)
    }

    /// Where a block lies.
    package func block(_ height: UInt64) throws -> BlockPlace? {
        try get(.block, LedgerEntry.blockKey(height)).map(LedgerEntry.blockPlace)
    }

    /// The header of a block before the snapshot that a node began with.
    package func header(_ height: UInt64) throws -> [UInt8]? {
        try get(.header, LedgerEntry.blockKey(height))
    }

    /// A membership transaction from before the node's initial snapshot, as the snapshot supplied
    /// it.
    package func proven(_ id: Digest) throws -> [UInt8]? { try get(.proven, id.bytes) }

    /// The height of the block with that hash.
    package func height(ofBlock hash: Digest) throws -> UInt64? {
        try get(.blockHash, hash.bytes).map(LedgerEntry.height)
    }

    package func lookUp(
        entries: [[UInt8]], transactions: [Digest]
    ) throws -> (entries: [[UInt8]?], isAccepted: [Bool]) {
        (try values(for: entries), try transactions.map { try transaction($0) != nil })
    }

    /// SHA-256 over all entries of a kind in order, each as key length, key, value length, value
    /// (lengths as 64-bit big-endian). Equal stores have equal digests. Reads everything.
    package func contentDigest(_ kind: LedgerKind) throws -> Digest {
        var hasher = SHA256()
        hasher.update(data: [kind.rawValue])
        try forEach(kind, from: []) { key, value in
            for part in [key, value] {
                withUnsafeBytes(of: UInt64(part.count).bigEndian) {
                    hasher.update(bufferPointer: $0)
                }
                hasher.update(data: part)
            }
            return .continue
        }
        return hasher.finalize().withUnsafeBytes { Digest($0) } ?? .zero
    }
}
