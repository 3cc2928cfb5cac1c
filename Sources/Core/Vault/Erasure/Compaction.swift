import LedgerCore
import Synchronization
import Threads

/// Compaction of packs that hold versions whose keys were destroyed.
extension Vault {
    /// Removes a pack from the catalogue, atomically moving the versions that still have keys to a
    /// new pack. Idempotent.
    func withdraw(_ pack: Identifier) async throws {
        guard try catalogue.keeps(pack) else { return }
        let record = try catalogue.record(of: pack)
        var joined = Joined()
        try await add(record, to: &joined)
        guard !joined.builder.isEmpty else {
            return try await BlockingPool.run { [catalogue] in try catalogue.collect(pack) }
        }
        let rest = try joined.builder.finish(keys)
        let stored = try await spread(rest, into: fragments.tier(of: record))
        moves.note(pack, joined.move(from: pack, to: rest))
        let isInPlace: Bool
        do {
            isInPlace = try await BlockingPool.run { [self] in try replace([pack], with: stored) }
        } catch {
            await undo([stored], slots: [])
            throw error
        }
        guard isInPlace else {
            // Another version in the pack lost its keys meanwhile: retry.
            try await giveUp(stored)
            return try await withdraw(pack)
        }
        tend(stored)
        guard let used = joined.usedNanoseconds else { return }
        await keepCopy(rest, as: stored, usedNanoseconds: used)
    }

    /// Adds a pack's versions that still have keys, without re-encrypting them. Skips the pack if
    /// `joined` already holds another segment of one of them.
    func add(_ record: PackRecord, to joined: inout Joined) async throws {
        let locations = (Location.all(pack: record.pack, entries: record.entries) ?? [])
            .sorted { $0.content.offset < $1.content.offset }
        let locators = try keystore.kept(locations.map(\.content.locator))
        let kept = locations.filter { locators.contains($0.content.locator) }
        guard !kept.isEmpty, joined.locators.isDisjoint(with: locators) else { return }
        let bytes = try await bytes(of: record)
        joined.add(kept, of: record.pack, from: bytes)
        // The new pack is cached only if one of its sources was.
        if let used = cache.usedNanoseconds(record.pack) {
            joined.usedNanoseconds = max(used, joined.usedNanoseconds ?? 0)
        }
    }

    /// Reads a whole pack from the cache or fragments, without caching it or marking it used.
    func bytes(of record: PackRecord) async throws -> [UInt8] {
        let copy = try? await BlockingPool.run { [cache, own = fragments.ownFragments(record)] in
            try (try? own?.read(0..<record.size))
                ?? cache.peek(record.pack)?.read(at: 0, count: record.size)
        }
        if let copy, record.matches(copy) { return copy }
        return try await StorageThreads.run { try await fragments.fetch(record).pack }
    }
}

/// Encrypted versions from several packs, being joined into one.
struct Joined {
    var builder = PackBuilder()
    private(set) var packs: [Identifier] = []
    private(set) var locators: Set<Identifier> = []
    /// The latest cache use of any source pack; `nil` if none is cached.
    var usedNanoseconds: Int?
    private var runs: [Identifier: [(old: Range<Int>, new: Int)]] = [:]

    /// Adds versions in the order in which they lie in their pack.
    mutating func add(_ locations: [Location], of pack: Identifier, from bytes: [UInt8]) {
        packs.append(pack)
        for location in locations {
            runs[pack, default: []].append((location.range, builder.size))
            locators.insert(location.content.locator)
            builder.add(SealedRuns(moving: location, from: bytes))
        }
    }

    /// Maps the ranges of an old pack to the new one.
    func move(from old: Identifier, to pack: Pack) -> PackMoves.Move {
        PackMoves.Move(pack: pack.id, runs: runs[old] ?? [])
    }
}

extension Location {
    /// Where content and sidecar lie in the pack, side by side.
    var range: Range<Int> {
        content.offset..<(sidecar?.range.upperBound ?? content.range.upperBound)
    }
}

extension SealedRuns {
    /// Copies a version's encrypted runs out of a pack.
    fileprivate init(moving location: Location, from pack: [UInt8]) {
        let range = location.range
        self.init(
            bytes: Array(pack[range]),
            entries: [location.content, location.sidecar].compactMap {
                $0?.moved(by: -range.lowerBound)
            })
    }
}
