import Glibc
import LedgerCore
import Threads

/// The data fragments of a pack, where all lie on the vault's own disk. They are the pack, cut in
/// order, so they are read in place and the cache keeps no copy.
package struct OwnFragments: Sendable {
    let files: [String]
    let shardSize: Int

    /// Bytes of the pack, unchecked: decryption tells whether they are the right ones. Blocking.
    func read(_ range: Range<Int>) throws(VaultError) -> [UInt8] {
        var bytes: [UInt8] = []
        for (index, path) in files.enumerated() {
            let part = range.clamped(to: index * shardSize..<(index + 1) * shardSize)
            if part.isEmpty { continue }
            let offset = Fragment.headerBytes + part.lowerBound - index * shardSize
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

    /// Writes fragments side by side, a thread each; `nil` unless all places are on that disk.
    func writeOwn(_ shards: [Fragment.Shard], to places: [any StorageBackend]) async -> Written? {
        let folders = places.compactMap { isOwn($0) ? $0 as? DirectoryProvider : nil }
        guard folders.count == shards.count else { return nil }
        let results = await BlockingPool.map(shards.count) { index -> (Digest, (any Error)?) in
            let (fragment, folder) = (Fragment(shards[index]), folders[index])
            let name = Fragment.name(fragment.digest)
            var failure: (any Error)?
            do { try folder.write(name, fragment.bytes) } catch { failure = error }
            standings.note(failure.map { .failed($0) } ?? .good, of: folder.name, fragment: name)
            return (fragment.digest, failure)
        }
        let failures = results.indices.compactMap { index in results[index].1.map { (index, $0) } }
        return (results.map(\.0), Dictionary(uniqueKeysWithValues: failures))
    }

    /// Removes a pack's fragments in one step. Returns whether all lay on that disk and are gone.
    func removeOwn(_ record: PackRecord) async -> Bool {
        let files = record.fragments.indices.compactMap { index in
            provider(record.fragments[index]) is DirectoryProvider ? ownFile(record, index) : nil
        }
        guard files.count == record.fragments.count else { return false }
        return (try? await BlockingPool.run { try files.forEach(Posix.remove) }) != nil
    }
}
