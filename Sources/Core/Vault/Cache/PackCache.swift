import Glibc
import LedgerCore
import Synchronization

/// Encrypted local copies of packs: `DIR/cache/ab/<pack id>`. Cache hits need no backend.
///
/// Contract:
/// - Any copy, or the whole folder, MAY vanish or be corrupt at any time. Copies are written
///   without fsync; one that fails to decrypt is fetched from fragments again.
/// - Copies appear atomically (except after a power cut) and survive restarts and crashes.
/// - The folder never exceeds `sizeMaxBytes` on disk, even at startup or during writes. At the
///   limit, the least recently used copies are evicted until a tenth is free.
/// - If the disk has less than `sparedBytes` free, no copy is written and `giveWay` evicts some, so
///   the cache never causes other writes to be refused.
final class PackCache: Sendable {
    private struct Room: Sendable {
        /// Disk usage of the copies; an overestimate if some were deleted externally.
        var keptBytes = 0
        /// Bytes reserved for writes in progress.
        var comingBytes = 0
    }

    /// Copies recently marked as used. Each is marked at most once per tenth of the capacity
    /// written. An eviction frees a tenth, so copies in use are not evicted.
    private struct Uses: Sendable {
        var noted: Set<Identifier> = []
        var writtenBytes = 0
        var lastNanoseconds = 0

        /// Counts the bytes of a new copy.
        mutating func write(_ bytes: Int, of sizeMaxBytes: Int) {
            writtenBytes += bytes
            guard writtenBytes >= sizeMaxBytes / 10 else { return }
            writtenBytes = 0
            noted = []
        }

        /// A strictly increasing timestamp.
        mutating func now() -> Int {
            lastNanoseconds = max(lastNanoseconds + 1, Posix.nowNanoseconds())
            return lastNanoseconds
        }
    }

    /// The disk's allocation unit.
    private static let blockBytes = 4096
    private static let notedMax = 65_536

    let directory: String
    private let sizeMaxBytes: Int
    private let sparedBytes: Int
    /// Held while copies are renamed or deleted.
    private let room = Mutex(Room())
    private let uses = Mutex(Uses())
    let added = Wakeup()

    var isEmpty: Bool { room.withLock { $0.keptBytes <= 0 } }

    init(directory: String, sizeMaxBytes: Int, sparedBytes: Int = 0) throws {
        self.directory = directory
        self.sizeMaxBytes = sizeMaxBytes
        self.sparedBytes = sparedBytes
        try Posix.makeDirectories(directory)
        for draft in try files({ $0.hasPrefix(".") }) { try Posix.remove(draft) }
        let bytes = try copies().reduce(0) { $0 + $1.bytes }
        room.withLock { room in
            room.keptBytes = bytes
            if bytes > sizeMaxBytes { evict(&room) }
        }
        giveWay()
    }

    /// How far the disk's free space is below `sparedBytes`.
    private var lackedBytes: Int {
        guard sparedBytes > 0, let free = try? Posix.freeBytes(directory) else { return 0 }
        return max(0, sparedBytes - free)
    }

    /// Removes copies where the disk runs out of space. Blocking.
    func giveWay() {
        let lacked = lackedBytes
        guard lacked > 0 else { return }
        room.withLock { room in
            // Free extra, so that not every new copy causes a directory scan.
            if room.keptBytes > 0 { evict(&room, freeing: lacked + sparedBytes / 8) }
        }
    }

    private func folder(_ pack: Identifier) -> String {
        "\(directory)/\(pack.description.prefix(2))"
    }

    func path(_ pack: Identifier) -> String { "\(folder(pack))/\(pack)" }

    func holds(_ pack: Identifier) -> Bool { Posix.exists(path(pack)) }

    /// Opens a pack's copy and marks it as used; `nil` if it cannot be opened.
    func open(_ pack: Identifier) -> FileHandle? {
        guard let file = peek(pack) else { return nil }
        let now = uses.withLock { uses -> Int? in
            if uses.noted.count >= Self.notedMax { uses.noted = [] }
            return uses.noted.insert(pack).inserted ? uses.now() : nil
        }
        if let now { Posix.setChanged(path(pack), nanoseconds: now) }
        return file
    }

    /// Opens a pack's copy without marking it as used.
    func peek(_ pack: Identifier) -> FileHandle? {
        (try? Posix.openIfPresent(path(pack), O_RDONLY)) ?? nil
    }

    /// The approximate last use of a pack's copy (nanoseconds since 1970); `nil` if not cached.
    func usedNanoseconds(_ pack: Identifier) -> Int? {
        Posix.status(path(pack))?.changedNanoseconds
    }

    /// Keeps a copy, if there is room for it; failures are ignored. Blocking.
    ///
    /// - Parameter usedNanoseconds: the time of last use; defaults to now.
    func put(_ pack: Identifier, _ bytes: [UInt8], usedNanoseconds: Int? = nil) {
        guard lackedBytes == 0 else { return }
        let size = Self.taken(bytes.count)
        let isFree = room.withLock { room in
            guard size <= sizeMaxBytes else { return false }
            room.comingBytes += size
            if room.keptBytes + room.comingBytes > sizeMaxBytes { evict(&room) }
            guard room.keptBytes + room.comingBytes > sizeMaxBytes else { return true }
            room.comingBytes -= size
            return false
        }
        guard isFree else { return }
        uses.withLock { $0.write(size, of: sizeMaxBytes) }
        let draft = "\(folder(pack))/.\(pack).\(UInt32.random(in: 0 ... .max))"
        let isWritten = (try? write(bytes, to: draft, in: folder(pack))) != nil
        Posix.setChanged(draft, nanoseconds: usedNanoseconds ?? uses.withLock { $0.now() })
        room.withLock { room in
            room.comingBytes -= size
            let before = Posix.status(path(pack)).map { Self.taken($0.sizeBytes) } ?? 0
            if isWritten, (try? Posix.rename(draft, to: path(pack))) != nil {
                room.keptBytes += size - before
                added.signal()
            } else {
                unlink(draft)
            }
        }
    }

    private func write(_ bytes: [UInt8], to draft: String, in folder: String) throws {
        try Posix.makeDirectories(folder)
        try Posix.openFile(draft, O_WRONLY | O_CREAT | O_EXCL).write(bytes[...], at: 0)
    }

    /// Drops the copy of a pack, if there is one.
    func remove(_ pack: Identifier) {
        room.withLock { room in
            guard let size = Posix.status(path(pack))?.sizeBytes else { return }
            if unlink(path(pack)) == 0 { room.keptBytes -= Self.taken(size) }
        }
    }

    private func evict(_ room: inout Room, freeing bytes: Int = 0) {
        guard var copies = try? copies() else { return }
        copies.sort { $0.usedNanoseconds < $1.usedNanoseconds }
        room.keptBytes = copies.reduce(0) { $0 + $1.bytes }
        let least = min(sizeMaxBytes / 10 * 9, room.keptBytes + room.comingBytes - bytes)
        for copy in copies {
            if room.keptBytes + room.comingBytes <= least { break }
            if unlink(copy.path) == 0 || errno == ENOENT { room.keptBytes -= copy.bytes }
        }
    }

    /// Rounds a file size up to whole blocks.
    private static func taken(_ bytes: Int) -> Int {
        (bytes + blockBytes - 1) / blockBytes * blockBytes
    }

    private struct Copy {
        let path: String
        let bytes: Int
        let usedNanoseconds: Int
    }

    private func copies() throws -> [Copy] {
        try files { !$0.hasPrefix(".") }.compactMap { path in
            Posix.status(path).map {
                Copy(
                    path: path, bytes: Self.taken($0.sizeBytes),
                    usedNanoseconds: $0.changedNanoseconds)
            }
        }
    }

    /// The paths of the files whose names match.
    private func files(_ isOne: (String) -> Bool) throws -> [String] {
        try Posix.names(in: directory).flatMap { folder in
            // A stray file is no folder and holds no copies.
            ((try? Posix.names(in: "\(directory)/\(folder)")) ?? []).filter(isOne)
                .map { "\(directory)/\(folder)/\($0)" }
        }
    }
}
