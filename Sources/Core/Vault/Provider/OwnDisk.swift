import Glibc
import LedgerCore
import Threads
import VaultJournal

/// A fragment on the vault's own disk, which may move from the journal into a file at any time.
struct OwnFragment: Sendable {
    let file: String
    let digest: Digest
    let journal: FragmentJournal?

    var place: (path: String, offset: Int) {
        journal?.place(of: digest).map { ($0.path, $0.range.lowerBound) } ?? (file, 0)
    }

    var exists: Bool { Posix.exists(place.path) }

    /// A value for detecting changes, as from `Posix.look`. A journal segment changes with every
    /// write, so only its presence counts.
    var look: Int? { journal?.place(of: digest) == nil ? Posix.look(file) : exists ? 0 : nil }
}

/// The data fragments of a pack, where all lie on the vault's own disk. They are the pack, cut in
/// order, so they are read in place and the cache keeps no copy.
package struct OwnFragments: Sendable {
    let files: [OwnFragment]
    let shardSize: Int

    /// Bytes of the pack, unchecked: decryption tells whether they are the right ones. Blocking.
    func read(_ range: Range<Int>) throws(VaultError) -> [UInt8] {
        var bytes: [UInt8] = []
        for (index, file) in files.enumerated() {
            let part = range.clamped(to: index * shardSize..<(index + 1) * shardSize)
            if part.isEmpty { continue }
            let (path, start) = file.place
            let offset = start + Fragment.headerBytes + part.lowerBound - index * shardSize
            let piece = try Posix.openFile(path, O_RDONLY | O_NONBLOCK)
                .read(at: offset, count: part.count)
            if bytes.isEmpty { bytes = piece } else { bytes += piece }
        }
        if bytes.count < range.count { throw .damaged(place: "a pack", reason: "it is too short") }
        return bytes
    }
}

/// If the vault's own disk hangs, so does the node. Calls to it therefore need no timers, and no
/// tasks that could be abandoned.
extension FragmentStore {
    /// `nil` where a data fragment lies elsewhere.
    func ownFragments(_ record: PackRecord) -> OwnFragments? {
        let files = (0..<record.code.dataShards).compactMap { ownFile(record, $0) }
        guard files.count == record.code.dataShards else { return nil }
        return OwnFragments(files: files, shardSize: record.code.shardSize(of: record.size))
    }

    /// The backends of a pack; `nil` unless all are directories on that disk.
    func ownFolders(_ places: [any StorageBackend]) -> [DirectoryProvider]? {
        let folders = places.compactMap { isOwn($0) ? $0 as? DirectoryProvider : nil }
        return folders.count == code.count ? folders : nil
    }

    /// Runs a write, records its outcome in the health tracker, and returns its error.
    func attempt(at folder: DirectoryProvider, _ write: () throws -> Void) -> (any Error)? {
        var failure: (any Error)?
        do { try write() } catch { failure = error }
        standings.note(failure.map { .failed($0) } ?? .good, of: folder.name, fragment: "")
        return failure
    }

    /// Writes fragments side by side, a thread each; `nil` unless all places are on that disk.
    func writeOwn(_ shards: [Fragment.Shard], to places: [any StorageBackend]) async -> Written? {
        guard let folders = ownFolders(places) else { return nil }
        let results = await BlockingPool.map(shards.count) { index -> (Digest, (any Error)?) in
            let fragment = Fragment(shards[index])
            let folder = folders[index]
            let name = Fragment.name(fragment.digest)
            return (fragment.digest, attempt(at: folder) { try folder.write(name, fragment.bytes) })
        }
        let failures = results.indices.compactMap { index in results[index].1.map { (index, $0) } }
        return (results.map(\.0), Dictionary(uniqueKeysWithValues: failures))
    }

    /// Removes a pack's fragments in one step. Returns whether all lay on that disk and are gone.
    func removeOwn(_ record: PackRecord) async -> Bool {
        guard record.code == code, let folders = ownFolders(record.fragments.compactMap(provider))
        else { return false }
        let isGone: Void? = try? await BlockingPool.run {
            for (index, folder) in folders.enumerated() { try folder.remove(record.name(index)) }
        }
        return isGone != nil
    }
}
