import LedgerCore
import Synchronization

/// Reading a small part of a pack out of the fragments that hold it: the data shards are the pack,
/// cut in order. What was altered does not open, and then the whole pack is put together as usual.
extension Vault {
    /// A part of a version's content that lies in one segment. `nil` where a copy of the pack is
    /// kept, where a part of it was read before (then a copy is worth having), or where anything is
    /// not as it should be.
    func glance(
        _ part: Range<Int>, of location: Location, _ keys: VersionKeys
    ) async -> [UInt8]? {
        let pack = location.pack
        guard !cache.holds(pack), moves.find(pack) == nil, isFirstGlance(pack),
            let record = try? catalogue.record(of: pack)
        else { return nil }
        uses.note(pack)
        let entry = location.content
        let salt = entry.offset..<entry.offset + Limits.saltBytes
        let chunks = entry.range(ofChunks: Self.chunks(part, of: entry))
        let patience = max(1, configuration.patience.nearMilliseconds / 1_000)
        let found = await StorageThreads.run {
            await Limited.run(seconds: patience) { [fragments] in
                async let first = fragments.read(record, salt)
                async let second = fragments.read(record, chunks)
                return (await first, await second)
            }
        }
        guard let (salted, sealed) = found, let salted, let sealed else { return nil }
        return try? Self.openPart(
            part, of: entry, keys,
            .parts([salt.lowerBound: salted, chunks.lowerBound: sealed]))
    }

    private func isFirstGlance(_ pack: Identifier) -> Bool {
        glanced.withLock { glanced in
            if glanced.count >= Limits.glancedPacks { glanced = [] }
            return glanced.insert(pack).inserted
        }
    }
}

extension FragmentStore {
    /// Bytes of a pack as its data fragments have them, unchecked; `nil` where one does not come.
    fileprivate func read(_ record: PackRecord, _ range: Range<Int>) async -> [UInt8]? {
        let size = record.code.shardSize(of: record.size)
        var bytes: [UInt8] = []
        for index in range.lowerBound / size...(range.upperBound - 1) / size {
            let part = range.clamped(to: index * size..<(index + 1) * size)
            let place = part.lowerBound - index * size..<part.upperBound - index * size
            guard let piece = await shard(record, index, place) else { return nil }
            bytes += piece
        }
        return bytes
    }
}
