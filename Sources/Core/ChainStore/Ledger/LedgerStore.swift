package import KeyValue
package import LedgerCore

/// The state and the lookups that a node derives from its chain, as of one applied height.
///
/// Two implementations: `RocksLedgerStore` in a folder, `MemoryLedgerStore` for verification and
/// simulation. Both give the same answers, the same order and the same `contentDigest`.
///
/// Contract:
/// - `commit` is atomic, also over a crash, and MUST be called for consecutive heights. It is not
///   durable by itself: after a crash the store is as of some earlier commit, never in between, and
///   the caller applies the rest of the chain again from `head()` on.
/// - The caller MUST NOT commit a height before the chain has made it durable.
/// - Reads MAY come from any threads at once; there is one writer.
package protocol LedgerStore: Sendable {
    /// The stored value of one entry; see `LedgerEntry` for the typed ones.
    func get(_ kind: LedgerKind, _ key: [UInt8]) throws -> [UInt8]?
    /// In the order of the keys, all as of one commit.
    func values(for stateKeys: [[UInt8]]) throws -> [[UInt8]?]
    /// The values of state entries, and whether transactions were accepted, each in the order
    /// asked; together, which for many is faster than one by one.
    func lookUp(
        entries: [[UInt8]], transactions: [Digest]
    ) throws -> (entries: [[UInt8]?], isAccepted: [Bool])

    /// The height and the opaque head of the last commit; `nil` before the first.
    func head() throws -> AppliedHead?

    func commit(_ commit: LedgerCommit) throws

    /// Stores state tree pages ahead of the commit that refers to them. Later commits see them; a
    /// crash may lose pages, but never part of one.
    func store(nodes: [(key: [UInt8], value: [UInt8])]) throws

    /// Drops, possibly lazily, what is needed only by states older than the newest root at or below
    /// `height`.
    func prune(below height: UInt64) throws

    /// Makes every commit durable: for a clean shutdown.
    func flush() throws

    /// Begins to make every commit durable and does not wait for it: bounds what a restart after a
    /// crash applies again.
    func beginFlush() throws

    /// Closes the store. It MUST NOT be used afterwards.
    func close()

    /// The state entries as of now, for reads that take long; see ``StateMoment``.
    func stateMoment() throws -> StateMoment

    /// Puts entries into a store without a head, in any order; the head of the last call makes it
    /// whole. Not durable by itself, like `commit`.
    func load(_ rows: [LedgerRow], head: AppliedHead?) throws

    /// Visits the entries of one kind in the order of their keys' bytes, from `start` (with it) on.
    /// Keys and values are in stored form; see `LedgerEntry` for the typed ones.
    func forEach(
        _ kind: LedgerKind, from start: [UInt8],
        _ visit: (_ key: [UInt8], _ value: [UInt8]) throws -> ScanStep) throws
}

/// What an entry is. The raw value is the first byte of its key on disk and never changes.
package enum LedgerKind: UInt8, CaseIterable, Sendable {
    case blockHash = 0x48
    case block = 0x62
    /// Headers of blocks before the snapshot that a node began with: height → exact bytes.
    case header = 0x64
    case head = 0x68
    case membership = 0x6D
    case node = 0x6E
    /// Former values of changed or removed entries: path and height of the change → old value.
    case former = 0x6F
    /// Membership transactions from before the initial snapshot, with proof data: id → bytes.
    case proven = 0x70
    case state = 0x73
    case tile = 0x74
    case transaction = 0x78
}

/// The applied height and the node's own description of it.
package struct AppliedHead: Hashable, Sendable {
    package let height: UInt64
    package let bytes: [UInt8]

    package init(height: UInt64, bytes: [UInt8]) {
        self.height = height
        self.bytes = bytes
    }
}

/// Where an accepted transaction lies.
package struct TransactionPlace: Hashable, Sendable {
    package let height: UInt64
    /// Its index among the block's transactions.
    package let index: UInt32
    /// Its leaf in the channel's log.
    package let leaf: UInt64

    package init(height: UInt64, index: UInt32, leaf: UInt64) {
        self.height = height
        self.index = index
        self.leaf = leaf
    }
}

/// Where a block lies in the chain, where its leaves begin, and its transactions.
package struct BlockPlace: Hashable, Sendable {
    package let position: ChainPosition
    package let firstLeaf: UInt64
    package let transactions: TransactionStarts

    package init(
        position: ChainPosition, firstLeaf: UInt64, transactions: TransactionStarts = .unknown
    ) {
        self.position = position
        self.firstLeaf = firstLeaf
        self.transactions = transactions
    }

    /// Whether the block is in this node's chain. Blocks before its initial snapshot have length 0.
    package var isHere: Bool { position.length > 0 }
}

/// One entry in stored form.
package struct LedgerRow: Hashable, Sendable {
    package let kind: LedgerKind
    package let key: [UInt8]
    package let value: [UInt8]

    package init(_ kind: LedgerKind, _ key: [UInt8], _ value: [UInt8]) {
        self.kind = kind
        self.key = key
        self.value = value
    }
}

/// A snapshot of the state entries. It may be visited repeatedly, by one task at a time.
package struct StateMoment: Sendable {
    /// Visits every entry in the order of the keys.
    package let forEach:
        @Sendable (_ visit: (_ key: [UInt8], _ value: [UInt8]) throws -> Void) throws -> Void
    /// Releases the snapshot.
    package let release: @Sendable () -> Void
}

/// Everything that applying one block changes. `nil` deletes.
package struct LedgerCommit: Sendable {
    package var height: UInt64
    /// The opaque head after this block.
    package var head: [UInt8]
    package var block: BlockPlace
    /// The block's hash, by which its height is found.
    package var hash: Digest?
    package var stateWrites: [(key: [UInt8], value: [UInt8]?)] = []
    /// Values that it replaces, under keys by ``LedgerEntry/formerKey(_:replacedAt:)``.
    package var former: [(key: [UInt8], value: [UInt8])] = []
    package var nodes: [(key: [UInt8], value: [UInt8]?)] = []
    package var tiles: [(level: UInt8, index: UInt64, bytes: [UInt8])] = []
    package var transactions: [(id: Digest, place: TransactionPlace)] = []
    /// The transactions that change members or people, which proofs select from.
    package var membership: [(id: Digest, place: TransactionPlace)] = []

    package init(height: UInt64, head: [UInt8], block: BlockPlace) {
        self.height = height
        self.head = head
        self.block = block
    }
}

package enum LedgerStoreError: Error, Hashable, Sendable, CustomStringConvertible {
    /// `commit` of another height than the next one.
    case heightUnexpected(given: UInt64, next: UInt64)
    /// `load` into a store that has a head already.
    case notEmpty
    /// An entry has not the form that this version writes.
    case entryMalformed(kind: LedgerKind)

    package var description: String {
        switch self {
        case .heightUnexpected(let given, let next):
            "cannot commit height \(given), expected \(next)"
        case .notEmpty: "the store already contains a ledger"
        case .entryMalformed(let kind): "malformed entry of kind \(kind)"
        }
    }
}
