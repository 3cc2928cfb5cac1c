import CairnKit

/// Tracks when each directory entry last changed.
///
/// Changes are not announced. A change is detected by the next query and gets that query's time. A
/// client that keeps a copy still misses nothing:
/// - Whatever the clock says, a change is timestamped after every earlier response, and a response
///   after every change that it contains. So the changes since a response are those with its
///   timestamp or a later one. This requires serial queries, which `CareDirectory.indexed` ensures.
/// - An entry that disappears and returns unchanged counts as changed, because a client may have
///   made its copy in between.
/// - The timestamps are kept in a file, so a restart changes none. Without the file every entry
///   counts as changed, so clients read too much but never too little. Backups omit the file,
///   because restoring it would lose the changes detected since.
final class EntryTimes: Sendable {
    /// The digest of an entry's content, and when that content last changed.
    private struct Noted: Equatable {
        let content: Digest
        let changedMs: UInt64
    }

    private struct Known {
        /// By type.
        var entries: [String: [Identifier: Noted]] = [:]
        /// The newest time of a change.
        var newestMs: UInt64 = 0
    }

    private let path: String
    private let seal: AccessSeal
    private let clock: @Sendable () -> UInt64
    private let known: Mutex<Known>

    /// Enough for a few hundred thousand entries.
    private static let fileBytesMax = 64 << 20
    /// The number that the file's encryption is bound to. No batch of audit events ever has it.
    private static let number = UInt64.max

    /// Loads the stored timestamps. An unreadable file is treated as missing.
    init(_ path: String, _ seal: AccessSeal, clock: @escaping @Sendable () -> UInt64) {
        self.path = path
        self.seal = seal
        self.clock = clock
        let stored = FailureLog.attempt("reading the directory's timestamps") {
            FileSystem.exists(path) ? try EntryTimes.read(path, seal) : nil
        }
        known = Mutex(stored ?? Known())
    }

    /// The timestamp for a response given now, in milliseconds since 1970.
    var answerMs: UInt64 { known.withLock { $0.newestMs + 1 } }

    /// The ids of all entries of a type that have appeared in any response.
    func ids(of type: String) -> Set<Identifier> {
        known.withLock { Set($0.entries[type, default: [:]].keys) }
    }

    /// Records the current content of all entries of a type, and returns when each last changed, in
    /// milliseconds since 1970.
    func note(_ type: String, _ contents: [Identifier: Digest]) throws -> [Identifier: UInt64] {
        try known.withLock { known in
            let last = known.entries[type, default: [:]]
            // Leaves room for a response's timestamp between the newest change and this one.
            let nowMs = max(clock(), known.newestMs + 2)
            var next = known
            var noted: [Identifier: Noted] = [:]
            for (id, content) in contents {
                if let same = last[id], same.content == content {
                    noted[id] = same
                } else {
                    noted[id] = Noted(content: content, changedMs: nowMs)
                    next.newestMs = nowMs
                }
            }
            // An entry may be missing only because its member's listing has not arrived yet. It
            // will then either return or turn out to be gone, and both must count as a change.
            for (id, missing) in last where noted[id] == nil {
                noted[id] = Noted(content: .zero, changedMs: missing.changedMs)
            }
            if noted != last {
                next.entries[type] = noted
                // Save first, so that no response after a restart is behind one given before it.
                try save(next)
                known = next
            }
            return noted.mapValues(\.changedMs)
        }
    }

    private func save(_ known: Known) throws {
        var times = WireEntryTimes()
        times.newestMs = known.newestMs
        for (type, entries) in known.entries.sorted(by: { $0.key < $1.key }) {
            for (id, noted) in entries.sorted(by: { $0.key < $1.key }) {
                var entry = WireEntryTime()
                entry.type = type
                entry.id = id.bytes.field
                entry.content = noted.content.bytes.field
                entry.changedMs = noted.changedMs
                times.entries.append(entry)
            }
        }
        let sealed = try seal.seal(Wire.encode(times), number: EntryTimes.number)
        try FileSystem.write(sealed, to: path, mode: 0o600)
    }

    private static func read(_ path: String, _ seal: AccessSeal) throws -> Known {
        let sealed = try FileSystem.read(path, limitBytes: fileBytesMax)
        let times = try Wire.decode(
            WireEntryTimes.self, from: try seal.open(sealed, number: number),
            what: "directory timestamps", limitBytes: fileBytesMax)
        var known = Known(newestMs: times.newestMs)
        for entry in times.entries {
            guard let id = Identifier(entry.id), let content = Digest(entry.content) else {
                throw MalformedBytes("directory timestamps", .badField)
            }
            known.entries[entry.type, default: [:]][id] = Noted(
                content: content, changedMs: entry.changedMs)
        }
        return known
    }
}
