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
        async let first = read(salt, of: record)
        async let second = read(chunks, of: record)
        guard let salted = await first, let sealed = await second else { return nil }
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
