import LedgerCore
import Threads

/// A middle pack of a large file, with its data fragments on local disks.
///
/// It is not cached: ranges are read from the fragments, and a lost shard's range is rebuilt from
/// the same range of the others. Digests are not checked, because each chunk is authenticated. If
/// decryption fails, the pack is reassembled as usual.
struct InnerPack: Sendable {
    let record: PackRecord
    /// Where the file's segment begins, and its salt.
    fileprivate let salt: (start: Int, bytes: [UInt8])
}

extension PackEntry {
    /// Whether this is a middle segment of a version that spans packs.
    var isInner: Bool { kind == .content && segment > 0 && !isFinal }
}

extension Vault {
    /// The inner pack at a location; `nil` for any other pack, for one that is cached, or if too
    /// few fragments can be read.
    func innerPack(of location: Location) async -> InnerPack? {
        let pack = location.pack
        let entry = location.content
        guard entry.isInner, !cache.holds(pack), moves.find(pack) == nil,
            let record = try? catalogue.record(of: pack), fragments.isNear(record),
            await watchOver(record),
            let salt = await read(entry.offset..<entry.offset + Limits.saltBytes, of: record)
        else { return nil }
        uses.note(pack)
        return InnerPack(record: record, salt: (entry.offset, salt))
    }

    /// Schedules repair of a pack's lost fragments during a read. Returns `false`, without repair,
    /// if the pack has left the catalogue and is being deleted.
    func watchOver(_ record: PackRecord) async -> Bool {
        watch.lookLater(record)
        // Deletion unwatches a pack after it leaves the catalogue; this check closes the race.
        if (try? catalogue.keeps(record.pack)) == true { return true }
        _ = await watch.forget(record.pack)
        return false
    }

    /// Decrypts a range of content in an inner pack; `nil` if reading or decryption fails.
    func open(
        _ part: Range<Int>, of entry: PackEntry, _ keys: VersionKeys, in pack: InnerPack
    ) async -> [UInt8]? {
        let chunks = entry.range(ofChunks: Self.chunks(part, of: entry))
        guard let sealed = await read(chunks, of: pack.record) else { return nil }
        return try? Self.openPart(
            part, of: entry, keys,
            .parts([pack.salt.start: pack.salt.bytes, chunks.lowerBound: sealed]))
    }

    /// Bytes of a pack out of its fragments, unchecked. A disk that hangs is not waited for.
    func read(_ range: Range<Int>, of record: PackRecord) async -> [UInt8]? {
        let seconds = max(1, configuration.patience.nearMilliseconds / 1_000)
        let found = await StorageThreads.run {
            await Limited.run(seconds: seconds) { [fragments] in
                await fragments.readAround(record, range)
            }
        }
        return found ?? nil
    }
}

extension FragmentStore {
    /// Whether all data of a pack lie on disks of this machine.
    func isNear(_ record: PackRecord) -> Bool {
        (0..<record.code.dataShards).allSatisfy { localFile(record, $0) != nil }
    }

    /// Reads an unverified range of a pack from its data fragments, rebuilding lost parts; `nil` if
    /// too few fragments are readable.
    fileprivate func readAround(_ record: PackRecord, _ range: Range<Int>) async -> [UInt8]? {
        let size = record.code.shardSize(of: record.size)
        var bytes: [UInt8] = []
        for index in range.lowerBound / size...(range.upperBound - 1) / size {
            let part = range.clamped(to: index * size..<(index + 1) * size)
            let place = part.lowerBound - index * size..<part.upperBound - index * size
            var piece = await shard(record, index, place)
            if piece == nil { piece = await rebuilt(index, of: record, place) }
            guard let piece else { return nil }
            if bytes.isEmpty { bytes = piece } else { bytes += piece }
        }
        return bytes
    }

    /// A range of a lost shard, from the same range of others.
    private func rebuilt(
        _ lost: Int, of record: PackRecord, _ range: Range<Int>
    ) async -> [UInt8]? {
        let there = record.fragments.indices.filter { index in
            guard index != lost, localFile(record, index) != nil else { return false }
            return ownFile(record, index)?.exists ?? true
        }.prefix(record.code.dataShards)
        let found = await withTaskGroup(of: (Int, [UInt8]?).self) { group in
            for index in there { group.addTask { (index, await shard(record, index, range)) } }
            return await group.reduce(into: [Int: ArraySlice<UInt8>]()) { $0[$1.0] = $1.1?[...] }
        }
        return record.code.rebuild([lost], from: found, header: 0)
    }

    /// Reads an unverified range of a shard; `nil` on failure.
    private func shard(_ record: PackRecord, _ index: Int, _ range: Range<Int>) async -> [UInt8]? {
        let name = record.name(index)
        let start = Fragment.headerBytes + range.lowerBound
        let end = Fragment.headerBytes + range.upperBound
        guard let provider = provider(record.fragments[index]),
            !standings.isAvoided(provider.name),
            let piece = try? await asked(
                provider, name, { try await provider.get(name, start..<end) }),
            piece.count == range.count
        else { return nil }
        return piece
    }
}
