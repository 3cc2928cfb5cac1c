import ChainStore
import Contracts
import LedgerCore
import SwiftProtobuf
import Synchronization

/// The state entries that many transactions read, decoded. Each is kept with its bytes and serves
/// only for equal ones, so none goes stale, and all ledgers of a process can share them.
final class DecodedEntries: EntryDecoder {
    static let shared = DecodedEntries()
    /// Entries; the cache is emptied when it is full.
    private static let capacity = 2_048
    /// Holds a member with its certificates, and bounds the cache's memory.
    private static let entryBytesMax = 8 << 10

    private struct Entry {
        let bytes: [UInt8]
        let message: any Sendable
    }

    private let entries = Mutex<[StateKey: Entry]>([:])

    func decode<Message: SwiftProtobuf.Message>(_ bytes: [UInt8], of key: StateKey) throws
        -> Message
    {
        guard key.isShared, bytes.count <= Self.entryBytesMax else {
            return try Wire.entry(Message.self, from: bytes)
        }
        if let known = find(key), known.bytes == bytes, let message = known.message as? Message {
            return message
        }
        let message = try Wire.entry(Message.self, from: bytes)
        entries.withLock { entries in
            if entries.count == Self.capacity { entries.removeAll(keepingCapacity: true) }
            entries[key] = Entry(bytes: bytes, message: message)
        }
        return message
    }

    private func find(_ key: StateKey) -> Entry? { entries.withLock { $0[key] } }
}

extension LedgerState {
    /// One applied entry, without the cost of an overlay.
    func value<Message: SwiftProtobuf.Message>(_ key: StateKey, as _: Message.Type) throws
        -> Message?
    {
        try store.value(for: key.bytes).map { try DecodedEntries.shared.decode($0, of: key) }
    }
}
