import LedgerCore
import Synchronization

/// Small range reads straight from the data fragments, which are consecutive slices of the pack. If
/// decryption fails, the caller reassembles the whole pack.
extension Vault {
    /// Reads a range of content within one segment. `nil` if the pack is cached, was read this way
    /// before (so caching it pays off), or on any failure.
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
