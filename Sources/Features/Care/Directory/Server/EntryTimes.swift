import CairnKit

/// Since when the directory's entries say what they say.
///
/// Nobody is told when one changes. It is noticed when somebody asks next, and that is its time.
/// Whoever keeps a copy misses nothing all the same:
/// - A change has a later time than every answer before it, whatever the clock says, and an answer
///   a later one than every change that is in it. So what came after an answer is what has its time
///   or a later one. That takes one who asks after the other: `CareDirectory.indexed`.
/// - An entry that is gone, and comes back as it was, is new: somebody may have made their copy in
///   between.
/// - A file keeps all that, so a restart makes nothing new. Without the file all is new, which is
///   too much to read and never too little. A backup leaves it out: what was noticed since would be
///   forgotten.
final class EntryTimes: Sendable {
    /// What an entry says, and since when.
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

    /// Some hundred thousand entries.
    private static let fileBytesMax = 64 << 20
    /// What the file's seal is bound to: no number that a batch of receipts ever has.
    private static let number = UInt64.max

    /// Reads what there is. A file that does not open counts as none.
    init(_ path: String, _ seal: AccessSeal, clock: @escaping @Sendable () -> UInt64) {
        self.path = path
        self.seal = seal
        self.clock = clock
        let stored = FailureLog.attempt("reading the directory's timestamps") {
            FileSystem.exists(path) ? try EntryTimes.read(path, seal) : nil
        }
        known = Mutex(stored ?? Known())
    }

    /// Of an answer that is given now, in milliseconds since 1970.
    var answerMs: UInt64 { known.withLock { $0.newestMs + 1 } }

    /// Those of a type that there were in any answer.
    func ids(of type: String) -> Set<Identifier> {
        known.withLock { Set($0.entries[type, default: [:]].keys) }
    }

    /// Takes note of what all entries of a type say now; gives since when each of them does, in
    /// milliseconds since 1970.
    func note(_ type: String, _ contents: [Identifier: Digest]) throws -> [Identifier: UInt64] {
        try known.withLock { known in
            let last = known.entries[type, default: [:]]
            // Between the newest change and this one there is room for an answer's time.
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
            // The node of its member may not be heard yet. Then it comes back, or turns out to be
            // gone, and both are news.
            for (id, missing) in last where noted[id] == nil {
                noted[id] = Noted(content: .zero, changedMs: missing.changedMs)
            }
            if noted != last {
                next.entries[type] = noted
                // First the file: after a restart nobody may be told less than before.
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
