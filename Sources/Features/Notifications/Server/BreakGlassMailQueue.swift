import AccessAudit
import LedgerCore
import NodeSupport
import Synchronization

/// Patient records that were opened by break-glass access and whose mail address has not been
/// looked up yet. After the lookup the mail waits as a one-time subscription.
///
/// The queue is one encrypted file with a line for each record: its id and its deadline.
final class BreakGlassMailQueue: Sendable {
    struct Item {
        /// When the mail is dropped.
        let untilMs: UInt64
        /// When the lookup is tried next; not stored.
        var nextMs: UInt64 = 0
    }

    static let fileName = "break-glass"
    /// What the file's encryption is bound to: no batch of audit events has this number.
    private static let sealNumber = UInt64.max
    /// Room for a few hundred thousand records.
    private static let fileBytesMax = 16 << 20

    private let folder: String
    private let seal: AccessSeal
    private let items = Mutex<[Identifier: Item]>([:])
    /// Whether a stored queue could not be read, so that its mail is lost.
    let wasDamaged: Bool
    private var path: String { "\(folder)/\(Self.fileName)" }

    /// Loads the queue. A damaged file does not keep the node from starting.
    init(folder: String, seal: AccessSeal) {
        self.folder = folder
        self.seal = seal
        let path = "\(folder)/\(Self.fileName)"
        let bytes = try? seal.open(
            FileSystem.read(path, limitBytes: Self.fileBytesMax), number: Self.sealNumber)
        wasDamaged = bytes == nil && FileSystem.exists(path)
        for line in String(decoding: bytes ?? [], as: UTF8.self).split(separator: "\n") {
            let fields = line.split(separator: " ").map(String.init)
            guard fields.count == 2, let record = Identifier(hex: fields[0]),
                let untilMs = UInt64(fields[1])
            else { continue }
            items.withLock { $0[record] = Item(untilMs: untilMs) }
        }
    }

    var all: [Identifier: Item] { items.withLock { $0 } }

    /// Adds a record. A full disk must not block break-glass access, so an item that cannot be
    /// stored waits in memory.
    func add(_ record: Identifier, untilMs: UInt64) {
        items.withLock { items in
            if items.updateValue(Item(untilMs: untilMs), forKey: record) == nil { try? save(items) }
        }
    }

    func postpone(_ record: Identifier, toMs nextMs: UInt64) {
        items.withLock { $0[record]?.nextMs = nextMs }
    }

    /// Removes records; if the file cannot be written, they all stay.
    func remove(_ records: some Sequence<Identifier>) throws {
        try items.withLock { items in
            var rest = items
            for record in records { rest[record] = nil }
            guard rest.count < items.count else { return }
            try save(rest)
            items = rest
        }
    }

    private func save(_ items: [Identifier: Item]) throws {
        guard !items.isEmpty else { return try FileSystem.remove(path) }
        let text = items.map { "\($0.key) \($0.value.untilMs)\n" }.joined()
        try FileSystem.makeDirectory(folder, mode: 0o700)
        try FileSystem.write(
            try seal.seal(Array(text.utf8), number: Self.sealNumber), to: path, mode: 0o600)
    }
}
