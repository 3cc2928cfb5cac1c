import LedgerCore
import Synchronization

/// State entries that were read recently, absent ones too. Every request and every block reads the
/// same few: the parameters, the contracts' versions, a person, a key and a node.
final class EntryCache: Sendable {
    /// Entries; the cache is emptied when it is full.
    static let capacity = 4_096
    /// Holds a member with its certificates, and bounds the cache at 32 MiB.
    private static let valueBytesMax = 8 << 10

    private struct State {
        var values: [ByteKey: [UInt8]?] = [:]
        /// Odd during a change. What was read before a change ended is not kept.
        var generation = 0
    }

    private let state = Mutex(State())

    /// An entry's value, which `load` reads from the store if it is not cached.
    func value(_ key: [UInt8], load: () throws -> [UInt8]?) rethrows -> [UInt8]? {
        let (known, generation) = state.withLock { ($0.values[ByteKey(key)], $0.generation) }
        if let known { return known }
        let value = try load()
        guard generation % 2 == 0, value?.count ?? 0 <= Self.valueBytesMax else { return value }
        state.withLock { state in
            guard state.generation == generation else { return }
            if state.values.count == Self.capacity { state.values.removeAll(keepingCapacity: true) }
            state.values[ByteKey(key)] = .some(value)
        }
        return value
    }

    /// Runs a change of these keys in the store; `nil` stands for all. One caller at a time.
    func changing(_ keys: [[UInt8]]?, _ change: () throws -> Void) rethrows {
        state.withLock { state in
            state.generation += 1
            guard let keys else { return state.values.removeAll() }
            for key in keys { state.values.removeValue(forKey: ByteKey(key)) }
        }
        defer { state.withLock { $0.generation += 1 } }
        try change()
    }
}
