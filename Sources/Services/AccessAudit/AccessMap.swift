package import ChainStore
import KeyValue
package import LedgerCore
import NodeSupport

/// The Merkle map over a node's audit events: each subject's event count and hash chain, and each
/// event's position in the journal, from which the map is derived. Outside the Merkle tree, it also
/// lists each subject's events by `EventGroup`.
///
/// It reuses the ledger's state store, where a block is a *fold*: a run of batches added together.
package struct AccessMap: Sendable {
    private let store: any LedgerStore

    /// The map's progress through the journal.
    package struct Head: Hashable, Sendable {
        /// The last batch in it; 0 before the first.
        package var batch: UInt64 = 0
        /// The number of the newest event.
        package var receipts: UInt64 = 0
        /// The Merkle root over all subjects.
        package var root = Digest.zero

        fileprivate static let size = 16 + Digest.size

        fileprivate var bytes: [UInt8] {
            LedgerEntry.blockKey(batch) + LedgerEntry.blockKey(receipts) + root.bytes
        }

        fileprivate init(bytes: [UInt8]) throws {
            guard bytes.count == Head.size, let root = Digest(bytes[16...]) else {
                throw AccessMap.damaged
            }
            batch = AccessMap.number(bytes[..<8])
            receipts = AccessMap.number(bytes[8..<16])
            self.root = root
        }

        fileprivate init() {}
    }

    /// How many past folds remain provable; there is at most one a second.
    private static let historyFolds: UInt64 = 1_024
    /// Folds between prunes and flushes; a start refolds whatever was not flushed.
    private static let careFolds: UInt64 = 64
    /// The level of the one tile that holds `firstGrouped`. Batches are at level 0.
    private static let groupedLevel: UInt8 = 1

    package init(_ store: any LedgerStore) { self.store = store }

    /// Closes the store.
    package func close() { store.close() }

    package var head: Head {
        get throws { try store.head().map { try Head(bytes: $0.bytes) } ?? Head() }
    }

    /// A subject's hash chain during a fold: `AccessChain.add` without a message for each event.
    private final class Chain {
        private(set) var count: UInt64
        private(set) var isUnchanged = true
        private var head: Digest

        init(_ access: WireSubjectAccess) {
            count = access.count
            head = Digest(access.head) ?? .zero
        }

        func add(_ event: Digest) {
            count = count + 1
            head = Domain.accessChain.digest(head, event)
            isUnchanged = false
        }

        var wire: WireSubjectAccess {
            var access = WireSubjectAccess()
            access.count = count
            access.head = head.bytes.field
            return access
        }
    }

    /// Adds the next batches as one fold.
    package func fold(_ batches: [AccessJournal.Batch]) throws {
        guard let first = batches.first, let firstReceipt = first.receipts.first else { return }
        var head = try head
        let fold = (try store.head()?.height ?? 0) + 1
        var commit = LedgerCommit(
            height: fold, head: [],
            block: BlockPlace(position: first.position, firstLeaf: firstReceipt.number))
        if try firstGrouped == nil {
            commit.tiles.append(
                (AccessMap.groupedLevel, 0, LedgerEntry.blockKey(firstReceipt.number)))
        }
        var subjects = [ByteKey: Chain]()
        for batch in batches {
            guard batch.number == head.batch + 1, let start = batch.receipts.first else {
                throw AccessMap.damaged
            }
            head.batch = batch.number
            commit.tiles.append(
                (0, batch.number, AccessMap.bytes(batch.position, start.number)))
            for (index, receipt) in batch.receipts.enumerated() {
                let (keys, digest) = try receipt.chainEntry()
                let place = TransactionPlace(
                    height: batch.number, index: UInt32(index), leaf: receipt.number)
                for key in keys {
                    let subject = try subjects[ByteKey(key)] ?? Chain(access(of: key))
                    if subject.isUnchanged { subjects[ByteKey(key)] = subject }
                    subject.add(digest)
                    commit.transactions.append((AccessMap.name(key, subject.count), place))
                }
                let group = try EventGroup(receipt)
                if group != .ordinary,
                    let name = Digest(AccessMap.name(keys[0], in: group, receipt.number))
                {
                    commit.transactions.append((name, place))
                }
                head.receipts = receipt.number
            }
        }
        head.root = try write(subjects.map { ($0.key.bytes, $0.value.wire) }, into: &commit)
        commit.head = head.bytes
        // Folds are looked up by root.
        commit.hash = head.root
        try store.commit(commit)
        guard fold % AccessMap.careFolds == 0 else { return }
        try store.prune(below: fold - min(fold, AccessMap.historyFolds))
        try store.beginFlush()
    }

    /// Puts subjects' new entries into the tree; gives its root.
    private func write(
        _ subjects: [(key: [UInt8], value: WireSubjectAccess)], into commit: inout LedgerCommit
    ) throws -> Digest {
        var changes = [StateTree.Change]()
        for (key, subject) in subjects.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            let value = Wire.encode(subject)
            let change = StateTree.Change(key: key, value: value)
            if let before = try store.value(for: key) {
                commit.former.append(
                    (LedgerEntry.formerKey(change.path, replacedAt: commit.height), before))
            }
            commit.stateWrites.append((key, value))
            changes.append(change)
        }
        var update = StateTreeUpdate(version: commit.height, read: store.stateNode)
        let root = try update.apply(changes)
        commit.nodes = (update.pages + update.rootRows).map { ($0.name, $0.bytes) }
        return root
    }

    // MARK: Looking up

    /// A subject's event count and hash chain.
    package func access(of key: [UInt8]) throws -> WireSubjectAccess {
        guard let value = try store.value(for: key) else { return WireSubjectAccess() }
        return try AccessMap.access(value)
    }

    private static func access(_ value: [UInt8]) throws -> WireSubjectAccess {
        try Wire.decode(
            WireSubjectAccess.self, from: value, what: "subject's audit events", limitBytes: 64)
    }

    /// The batch and index of a subject's event.
    ///
    /// - Parameter ordinal: among the subject's events, from 1.
    package func place(
        of key: [UInt8], _ ordinal: UInt64
    ) throws -> (batch: ChainPosition, index: Int) {
        try place(row(of: key, ordinal))
    }

    /// The batch and index of a subject's newest event in a group, among those with a lower event
    /// number. It finds no ordinary event, and none that `ungrouped` counts.
    func place(
        of key: [UInt8], in group: EventGroup, before number: UInt64
    ) throws -> (batch: ChainPosition, index: Int)? {
        guard number > 0 else { return nil }
        let start = AccessMap.name(key, in: group, number - 1)
        let list = start.dropLast(MemoryLayout<UInt64>.size)
        var found: TransactionPlace?
        try store.forEach(.transaction, from: start) { name, value in
            if name.starts(with: list) { found = try LedgerEntry.transactionPlace(value) }
            return .stop
        }
        return try found.map { try place($0) }
    }

    /// How many of a subject's first events are in no group's list, because a release up to 0.8.0
    /// folded them. Rebuilding the map for them would take hours.
    func ungrouped(of key: [UInt8]) throws -> UInt64 {
        let first = try firstGrouped ?? .max
        guard first > 1 else { return 0 }
        let count = try access(of: key).count
        return try bisect(from: 0, below: count) { try row(of: key, $0 + 1).leaf >= first }
    }

    /// The number of the first event that was listed by its group; `nil` if none was yet.
    private var firstGrouped: UInt64? {
        get throws {
            try store.tile(level: AccessMap.groupedLevel, index: 0).map {
                AccessMap.number($0[...])
            }
        }
    }

    private func row(of key: [UInt8], _ ordinal: UInt64) throws -> TransactionPlace {
        guard
            let row = try store.transaction(AccessMap.name(key, ordinal))
                ?? store.transaction(AccessMap.hashedName(key, ordinal))
        else { throw AccessMap.damaged }
        return row
    }

    private func place(_ row: TransactionPlace) throws -> (batch: ChainPosition, index: Int) {
        guard let batch = try batch(row.height) else { throw AccessMap.damaged }
        return (batch.position, Int(row.index))
    }

    /// The batch containing an event number; `nil` if there is none yet.
    package func batch(holding number: UInt64) throws -> ChainPosition? {
        let head = try head
        guard number <= head.receipts else { return nil }
        let found = try bisect(from: 1, below: head.batch) {
            guard let next = try batch($0 + 1) else { throw AccessMap.damaged }
            return next.first > number
        }
        return try batch(found)?.position
    }

    private func batch(_ number: UInt64) throws -> (position: ChainPosition, first: UInt64)? {
        guard let bytes = try store.tile(level: 0, index: number) else { return nil }
        guard bytes.count == 32 else { throw AccessMap.damaged }
        let position = ChainPosition(
            segment: AccessMap.number(bytes[..<8]), offset: AccessMap.number(bytes[8..<16]),
            length: UInt32(truncatingIfNeeded: AccessMap.number(bytes[16..<24])))
        return (position, AccessMap.number(bytes[24...]))
    }

    /// The journal position of a folded batch.
    package func position(ofBatch number: UInt64) throws -> ChainPosition? {
        try batch(number)?.position
    }

    /// Whether a root was that of this map at some time.
    package func had(_ root: Digest) throws -> Bool { try store.height(ofBlock: root) != nil }

    /// A subject's event count and Merkle proof under a past root; `nil` if it is pruned or
    /// unknown.
    package func proof(
        of key: [UInt8], under root: Digest
    ) throws -> (proof: StateProof, count: UInt64)? {
        guard let fold = try store.height(ofBlock: root),
            let proof = try store.stateProof(of: key, version: fold)
        else { return nil }
        guard proof.holds(key: key, root: root) else { throw AccessMap.damaged }
        guard case .present(let value) = proof.place else { return (proof, 0) }
        return (proof, try AccessMap.access(value).count)
    }

    // MARK: Encoding

    /// The key of an event's row. A subject's rows lie together and in order, which the store
    /// writes and reads fastest.
    private static func name(_ key: [UInt8], _ ordinal: UInt64) -> Digest {
        let name = withUnsafeBytes(of: (0 as UInt64, ordinal.bigEndian)) { key + $0 }
        return Digest(name) ?? hashedName(key, ordinal)
    }

    /// The key of an event's row in the list of its group, where the newest comes first.
    private static func name(_ key: [UInt8], in group: EventGroup, _ number: UInt64) -> [UInt8] {
        key + LedgerEntry.blockKey(group.rawValue) + LedgerEntry.blockKey(~number)
    }

    /// The key of a row that releases up to 0.6.0 wrote.
    private static func hashedName(_ key: [UInt8], _ ordinal: UInt64) -> Digest {
        Domain.accessChain.digest(key + LedgerEntry.blockKey(ordinal))
    }

    private static func bytes(_ position: ChainPosition, _ first: UInt64) -> [UInt8] {
        [position.segment, position.offset, UInt64(position.length), first]
            .flatMap(LedgerEntry.blockKey)
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }

    private static let damaged = NodeError(
        .damaged, "the audit log's map is damaged",
        hint: "stop the node and remove access/map from its data directory; it is rebuilt from the "
            + "audit log"
    )
}
