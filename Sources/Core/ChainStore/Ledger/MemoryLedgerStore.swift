package import KeyValue
import LedgerCore
import Synchronization

/// The ledger's state in memory, for verification and simulation. Answers by hash table; sorts a
/// kind's keys when it is iterated and keeps them sorted until the next commit adds or removes one.
package final class MemoryLedgerStore: LedgerStore {
    private let state = Mutex(State())

    package init() {}

    package func close() {}

    private struct State {
        var tables: [LedgerKind: [ByteKey: [UInt8]]] = [:]
        var sorted: [LedgerKind: [ByteKey]] = [:]
        var head: AppliedHead?

        mutating func set(_ kind: LedgerKind, _ key: [UInt8], _ value: [UInt8]?) {
            let old: [UInt8]?
            if let value {
                old = tables[kind, default: [:]].updateValue(value, forKey: ByteKey(key))
            } else {
                old = tables[kind, default: [:]].removeValue(forKey: ByteKey(key))
            }
            if (old == nil) != (value == nil) { sorted[kind] = nil }
        }

        /// Of the versions of a page at or below `floor` only the newest stays, and of former
        /// values those that were replaced later.
        mutating func prune(floor: UInt64) {
            var last: [UInt8] = []
            for key in keys(.node) {
                guard let (place, version) = PageName.split(key.bytes), version <= floor else {
                    continue
                }
                let isNewest = !place.elementsEqual(last)
                last = Array(place)
                if !isNewest || tables[.node]?[key]?.isEmpty == true { set(.node, key.bytes, nil) }
            }
            for key in keys(.former) {
                guard let height = key.bytes.withUnsafeBytes(LedgerEntry.formerHeight) else {
                    continue
                }
                if height <= floor { set(.former, key.bytes, nil) }
            }
        }

        mutating func keys(_ kind: LedgerKind) -> [ByteKey] {
            if let keys = sorted[kind] { return keys }
            let keys = (tables[kind] ?? [:]).keys.sorted {
                $0.bytes.lexicographicallyPrecedes($1.bytes)
            }
            sorted[kind] = keys
            return keys
        }
    }

    package func values(for stateKeys: [[UInt8]]) throws -> [[UInt8]?] {
        state.withLock { state in stateKeys.map { state.tables[.state]?[ByteKey($0)] } }
    }

    package func head() throws -> AppliedHead? { state.withLock { $0.head } }

    package func commit(_ commit: LedgerCommit) throws {
        try state.withLock { state in
            try LedgerEntry.checkOrder(commit, after: state.head)
            LedgerEntry.forEachChange(of: commit) { state.set($0, $1, $2) }
            state.head = AppliedHead(height: commit.height, bytes: commit.head)
        }
    }

    package func store(nodes: [(key: [UInt8], value: [UInt8])]) throws {
        state.withLock { state in for (key, value) in nodes { state.set(.node, key, value) } }
    }

    package func prune(below height: UInt64) throws {
        guard let floor = try stateVersion(atMost: height) else { return }
        state.withLock { $0.prune(floor: floor) }
    }

    package func load(_ rows: [LedgerRow], head: AppliedHead?) throws {
        try state.withLock { state in
            guard state.head == nil else { throw LedgerStoreError.notEmpty }
            for row in rows { state.set(row.kind, row.key, row.value) }
            if let head { state.set(.head, [], LedgerEntry.encode(head)) }
            state.head = head
        }
    }

    package func stateMoment() throws -> StateMoment {
        let (keys, table) = state.withLock { ($0.keys(.state), $0.tables[.state] ?? [:]) }
        return StateMoment(
            forEach: { visit in
                for key in keys { if let value = table[key] { try visit(key.bytes, value) } }
            }, release: {})
    }

    package func flush() throws {}

    package func beginFlush() throws {}

    package func forEach(
        _ kind: LedgerKind, from start: [UInt8],
        _ visit: (_ key: [UInt8], _ value: [UInt8]) throws -> ScanStep
    ) throws {
        // Iterate over a snapshot, as the RocksDB implementation does.
        let (keys, table) = state.withLock { ($0.keys(kind), $0.tables[kind] ?? [:]) }
        var low = 0
        var high = keys.count
        while low < high {
            let middle = (low + high) / 2
            if keys[middle].bytes.lexicographicallyPrecedes(start) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        for key in keys[low...] {
            guard let value = table[key], try visit(key.bytes, value) == .continue else { return }
        }
    }

    /// Whether it has the same entries of a kind as another one.
    package func has(_ kind: LedgerKind, asIn other: MemoryLedgerStore) -> Bool {
        let there = other.state.withLock { $0.tables[kind] ?? [:] }
        return state.withLock { $0.tables[kind] ?? [:] } == there
    }

    package func get(_ kind: LedgerKind, _ key: [UInt8]) -> [UInt8]? {
        state.withLock { $0.tables[kind]?[ByteKey(key)] }
    }
}
