import CairnKit

/// Patient records that were opened by break-glass access and whose mail address has not been
/// looked up yet. After the lookup the mail waits as a one-time subscription.
final class BreakGlassMailQueue: Sendable {
    struct Item {
        /// Of its file; random, so that the folder does not show whose record it is.
        let name: Identifier
        /// When the mail is dropped.
        let untilMs: UInt64
        /// When the lookup is tried next; not stored.
        var nextMs: UInt64 = 0
    }

    static let declaration = StoreDeclaration("notice-mail", .perNode)

    private let store: FeatureStore<(record: Identifier, untilMs: UInt64)>
    private let items = Mutex<[Identifier: Item]>([:])

    init(_ context: NodeContext) throws {
        store = try FeatureStore(
            Self.declaration, context, encode: { Array("\($0.record) \($0.untilMs)".utf8) },
            decode: { try Self.parse($0[...]) })
    }

    static func parse(_ line: ArraySlice<UInt8>) throws -> (
        record: Identifier, untilMs: UInt64
    ) {
        let fields = String(decoding: line, as: UTF8.self).split(separator: " ").map(String.init)
        guard fields.count == 2, let record = Identifier(hex: fields[0]),
            let untilMs = UInt64(fields[1])
        else { throw MalformedBytes("queued mail", .badField) }
        return (record, untilMs)
    }

    /// Reads the stored items that it does not know yet.
    ///
    /// - Throws: `NodeError.damaged`, after it has read all the others.
    func load() throws {
        try items.withLock { items in
            let known = Set(items.values.map(\.name))
            var damage: (any Error)?
            for name in try store.names() where !known.contains(name) {
                do {
                    guard let (record, untilMs) = try store.read(name) else { continue }
                    guard items[record] == nil else {
                        try store.remove(name)
                        continue
                    }
                    items[record] = Item(name: name, untilMs: untilMs)
                } catch { damage = error }
            }
            if let damage { throw damage }
        }
    }

    var all: [Identifier: Item] { items.withLock { $0 } }

    /// Adds a record.
    ///
    /// - Throws: if it cannot be stored. It then waits in memory.
    func add(_ record: Identifier, untilMs: UInt64) throws {
        try items.withLock { items in
            let item = Item(name: items[record]?.name ?? .random(), untilMs: untilMs)
            items[record] = item
            try store.write((record, untilMs), as: item.name)
        }
    }

    func postpone(_ record: Identifier, toMs nextMs: UInt64) {
        items.withLock { $0[record]?.nextMs = nextMs }
    }

    /// Removes records; one whose file cannot be removed stays.
    func remove(_ records: some Sequence<Identifier>) throws {
        try items.withLock { items in
            for record in records {
                guard let item = items[record] else { continue }
                try store.remove(item.name)
                items[record] = nil
            }
        }
    }
}
