import Glibc

/// A file with the keys that have changed since a backup last confirmed its progress.
///
/// Appends are not synced. So the file counts only if it was closed, or was written since this
/// machine booted, and only if nobody has changed the store without it. Otherwise it is deleted.
///
///     header   boot id 36 · checkpoint 16 · one record without keys
///     record   the store's sequence before 8 and after 8 · key count 8 · each key's length 8, key
struct ChangeJournal {
    /// A store's sequence numbers around one write.
    typealias Sequences = (before: UInt64, after: UInt64)

    static let checkpointBytes = 16
    /// About the keys of 400,000 versions.
    private static let bytesMax = 64 << 20
    private static let closedMark = [UInt8](repeating: 0, count: 36)
    private static let bootID: [UInt8] = {
        let file = open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC)
        defer { Glibc.close(file) }
        // Without one, only a closed journal counts.
        var id = closedMark.map { _ in UInt8.random(in: 1...255) }
        _ = read(file, &id, id.count)
        return id
    }()

    private let path: String
    private let file: Int32
    private var last: Sequences
    private(set) var size = 0

    /// Begins an empty journal; `nil` if it cannot be written.
    init?(creating path: String, sequence: UInt64) {
        self.path = path
        last = (sequence, sequence)
        file = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard drop(upTo: 0, checkpoint: [UInt8](repeating: 0, count: Self.checkpointBytes)) else {
            discard()
            return nil
        }
    }

    /// Continues a journal; `nil` if there is none that counts.
    init?(opening path: String, sequence: UInt64) {
        self.path = path
        last = (sequence, sequence)
        file = open(path, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { return nil }
        size = lseek(file, 0, SEEK_END)
        guard let contents, [Self.bootID, Self.closedMark].contains(contents.bootID),
            sequence == contents.last.before || sequence == contents.last.after,
            put(Self.bootID, at: 0), fdatasync(file) == 0
        else {
            discard()
            return nil
        }
    }

    /// `nil` if the file is damaged.
    var contents: (bootID: [UInt8], checkpoint: [UInt8], keys: Set<[UInt8]>, last: Sequences)? {
        guard var rest = bytes(from: 0)?[...] else { return nil }
        func pop(_ count: UInt64) -> [UInt8]? {
            guard count <= rest.count else { return nil }
            defer { rest = rest.dropFirst(Int(count)) }
            return Array(rest.prefix(Int(count)))
        }
        func number() -> UInt64? { pop(8)?.reduce(0) { $0 << 8 | UInt64($1) } }
        guard let bootID = pop(UInt64(Self.closedMark.count)),
            let checkpoint = pop(UInt64(Self.checkpointBytes))
        else { return nil }
        var keys = Set<[UInt8]>()
        while let before = number(), let after = number(), let count = number() {
            for _ in 0..<count {
                guard let key = number().flatMap(pop) else { return nil }
                keys.insert(key)
            }
            if rest.isEmpty { return (bootID, checkpoint, keys, (before, after)) }
        }
        return nil
    }

    /// Called before the write. After `false` the journal must be discarded.
    mutating func append(_ keys: [[UInt8]], _ sequences: Sequences) -> Bool {
        let record = Self.record(keys, sequences)
        last = sequences
        defer { size += record.count }
        return size < Self.bytesMax && put(record, at: size)
    }

    /// Forgets the keys before an earlier `size`. After `false` the journal must be discarded.
    mutating func drop(upTo offset: Int, checkpoint: [UInt8]) -> Bool {
        guard let rest = bytes(from: offset) else { return false }
        let all = Self.bootID + checkpoint + Self.record([], last) + rest
        size = all.count
        return put(all, at: 0) && ftruncate(file, size) == 0
    }

    /// Lets it outlast a reboot.
    func close() {
        if fdatasync(file) == 0, put(Self.closedMark, at: 0) { fdatasync(file) }
        Glibc.close(file)
    }

    func discard() {
        unlink(path)
        Glibc.close(file)
    }

    private static func record(_ keys: [[UInt8]], _ sequences: Sequences) -> [UInt8] {
        var bytes = [UInt8]()
        func append(_ number: UInt64) { withUnsafeBytes(of: number.bigEndian) { bytes += $0 } }
        for number in [sequences.before, sequences.after, UInt64(keys.count)] { append(number) }
        for key in keys {
            append(UInt64(key.count))
            bytes += key
        }
        return bytes
    }

    private func bytes(from offset: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: max(0, size - offset))
        return pread(file, &bytes, bytes.count, offset) == bytes.count ? bytes : nil
    }

    private func put(_ bytes: [UInt8], at offset: Int) -> Bool {
        pwrite(file, bytes, bytes.count, offset) == bytes.count
    }
}
