import Glibc
import LedgerCore
import Synchronization

/// Sealed local copies of packs: `DIR/cache/ab/<pack id>`. Reads that they answer ask no provider,
/// and go on while none answers.
///
/// Contract:
/// - Nothing depends on a copy: any of them, or the whole folder, MAY vanish or go bad at any time.
///   Copies are written without fsync; what does not open is fetched from fragments again.
/// - A name shows a whole copy or none (except after a power cut, see above). Copies outlive the
///   process, however it ended.
/// - The folder never takes more than `sizeMaxBytes` on the disk, also at the start and while
///   copies are written. Beyond it those go that were not used for longest, until a tenth is free.
/// - Where less than `sparedBytes` is free on its disk, no copy is written, and `giveWay` removes
///   some: they are the first to go, and nothing else is refused for the space that they take.
final class PackCache: Sendable {
    private struct Room: Sendable {
        /// What the copies take, or more where someone else removed some.
        var keptBytes = 0
        /// What is being written takes.
        var comingBytes = 0
    }

    /// Copies whose use was noted, and when the last one was. Each is noted once while a tenth of
    /// the room is written, which is what goes at once: so no copy in use is among those that go.
    private struct Uses: Sendable {
        var noted: Set<Identifier> = []
        var writtenBytes = 0
        var lastNanoseconds = 0

        /// Takes note of a new copy, beside `sizeMaxBytes` of room.
        mutating func write(_ bytes: Int, of sizeMaxBytes: Int) {
            writtenBytes += bytes
            guard writtenBytes >= sizeMaxBytes / 10 else { return }
            (writtenBytes, noted) = (0, [])
        }

        /// Later than any before.
        mutating func now() -> Int {
            lastNanoseconds = max(lastNanoseconds + 1, Posix.nowNanoseconds())
            return lastNanoseconds
        }
    }

    /// What a disk gives a file at least.
    private static let blockBytes = 4096
    private static let notedMax = 65_536

    let directory: String
    private let sizeMaxBytes: Int
    private let sparedBytes: Int
    /// Held while copies get their names and lose them.
    private let room = Mutex(Room())
    private let uses = Mutex(Uses())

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

    /// What the disk lacks of the space that copies leave free.
    private var lackedBytes: Int {
        guard sparedBytes > 0, let free = try? Posix.freeBytes(directory) else { return 0 }
        return max(0, sparedBytes - free)
    }

    /// Removes copies where the disk runs out of space. Blocking.
    func giveWay() {
        let lacked = lackedBytes
        guard lacked > 0 else { return }
        room.withLock { room in
            // Some more, so that not every new copy costs a look at all others.
            if room.keptBytes > 0 { evict(&room, freeing: lacked + sparedBytes / 8) }
        }
    }

    private func folder(_ pack: Identifier) -> String {
        "\(directory)/\(pack.description.prefix(2))"
    }

    func path(_ pack: Identifier) -> String { "\(folder(pack))/\(pack)" }

    func holds(_ pack: Identifier) -> Bool { Posix.exists(path(pack)) }

    /// The copy of a pack, for a reader; `nil` where none can be opened.
    func open(_ pack: Identifier) -> FileHandle? {
        guard let file = peek(pack) else { return nil }
        let now = uses.withLock { uses -> Int? in
            if uses.noted.count >= Self.notedMax { uses.noted = [] }
            return uses.noted.insert(pack).inserted ? uses.now() : nil
        }
        if let now { Posix.setChanged(path(pack), nanoseconds: now) }
        return file
    }

    /// The copy of a pack, which is no use of it.
    func peek(_ pack: Identifier) -> FileHandle? {
        (try? Posix.openIfPresent(path(pack), O_RDONLY)) ?? nil
    }

    /// When the copy of a pack was used last, as far as it matters (nanoseconds since 1970); `nil`
    /// where there is none.
    func usedNanoseconds(_ pack: Identifier) -> Int? {
        Posix.status(path(pack))?.changedNanoseconds
    }

    /// Keeps a copy, if there is room for it; failures are ignored. Blocking.
    ///
    /// - Parameter usedNanoseconds: when it was used last; now, where that is not said.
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

    /// What a file of so many bytes takes.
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

    /// The paths of those files whose names are as asked for.
    private func files(_ isOne: (String) -> Bool) throws -> [String] {
        try Posix.names(in: directory).flatMap { folder in
            // A stray file is no folder and holds no copies.
            ((try? Posix.names(in: "\(directory)/\(folder)")) ?? []).filter(isOne)
                .map { "\(directory)/\(folder)/\($0)" }
        }
    }
}
