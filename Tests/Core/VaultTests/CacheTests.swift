import FoundationEssentials
import Glibc
import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// The bounded cache of encrypted packs, which evicts the least recently used.
@Suite("Local copies", .ownThreads)
struct CacheTests {
    /// Bytes of all files of a folder, drafts as well.
    private func size(_ folder: TestFolder) throws -> Int {
        try FileManager.default.subpathsOfDirectory(atPath: folder.path)
            .filter { $0.contains("/") }
            .reduce(0) { $0 + (Posix.status("\(folder.path)/\($1)")?.sizeBytes ?? 0) }
    }

    @Test func theBoundHoldsWhileManyWrite() async throws {
        let folder = try TestFolder()
        let boundBytes = 400_000
        let cache = try PackCache(directory: folder.path, sizeMaxBytes: boundBytes)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for seed in 0..<8 {
                group.addTask {
                    var random = SeededGenerator(seed: UInt64(seed))
                    for _ in 0..<60 {
                        let pack = Identifier(using: &random)
                        cache.put(pack, random.bytes(.random(in: 1...90_000, using: &random)))
                        let taken = try size(folder)
                        #expect(taken <= boundBytes)
                        if Bool.random(using: &random) { cache.remove(pack) }
                    }
                }
            }
            try await group.waitForAll()
        }
        #expect(try size(folder) > boundBytes / 3)
        // Larger than all: no reason to throw the others out.
        let before = try size(folder)
        cache.put(.random(), [UInt8](repeating: 1, count: boundBytes + 1))
        #expect(try size(folder) == before)
    }

    /// Also where the bound was lowered, or a process was killed while it wrote.
    @Test func theBoundHoldsAtTheStart() throws {
        let folder = try TestFolder()
        var random = SeededGenerator(announcing: #function)
        let packs = (0..<20).map { _ in Identifier(using: &random) }
        let first = try PackCache(directory: folder.path, sizeMaxBytes: 1 << 20)
        for pack in packs { first.put(pack, random.bytes(10_000)) }
        let place = first.path(packs[19])
        let draft = place.replacing("/\(packs[19])", with: "/.\(packs[19]).77")
        #expect(link(place, draft) == 0)
        let second = try PackCache(directory: folder.path, sizeMaxBytes: 100_000)
        #expect(try size(folder) <= 100_000)
        #expect(!Posix.exists(draft))
        // The newest are left, and whole.
        #expect(second.holds(packs[19]) && !second.holds(packs[0]))
        #expect(try second.peek(packs[19])?.size() == 10_000)
    }

    /// Other writes to the disk take priority over the cache.
    @Test func cacheIsEmptiedWhenTheDiskIsLow() throws {
        let folder = try TestFolder()
        var random = SeededGenerator(announcing: #function)
        let packs = (0..<4).map { _ in Identifier(using: &random) }
        let first = try PackCache(directory: folder.path, sizeMaxBytes: 1 << 20)
        for pack in packs { first.put(pack, random.bytes(10_000)) }
        #expect(first.holds(packs[0]) && first.holds(packs[3]))
        // No disk has so much left.
        let second = try PackCache(
            directory: folder.path, sizeMaxBytes: 1 << 20, sparedBytes: 1 << 60)
        #expect(try size(folder) == 0)
        second.put(packs[0], random.bytes(10_000))
        #expect(!second.holds(packs[0]))
    }

    @Test func leastRecentlyUsedPacksAreEvicted() throws {
        let folder = try TestFolder()
        var random = SeededGenerator(announcing: #function)
        var cache = try PackCache(directory: folder.path, sizeMaxBytes: 120_000)
        let read = Identifier(using: &random)
        let looked = Identifier(using: &random)
        for pack in [read, looked] { cache.put(pack, random.bytes(9_000)) }
        for round in 0..<40 {
            #expect(cache.open(read) != nil, "\(round)")
            // Copying a pack is no use of it.
            _ = cache.peek(looked)
            cache.put(Identifier(using: &random), random.bytes(9_000))
            // What was used last is known to the next process, too.
            if round % 9 == 8 {
                cache = try PackCache(directory: folder.path, sizeMaxBytes: 120_000)
            }
        }
        #expect(!cache.holds(looked))
        // A merged pack is as old as what it was made of.
        let old = Identifier(using: &random)
        cache.put(old, random.bytes(9_000), usedNanoseconds: 1)
        #expect(cache.usedNanoseconds(old) == 1)
        for _ in 0..<2 { cache.put(Identifier(using: &random), random.bytes(9_000)) }
        #expect(!cache.holds(old) && cache.holds(read))
    }

    /// Only the cache is left, also after a restart. It includes merged packs.
    @Test func cacheServesReadsWhileAllBackendsAreDown() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = try Fixture.caching()
        defer { fixture.remove() }
        let first = try fixture.open()
        let versions = try [10, 3_000, 200_000, 9 << 20].map {
            try random.version(first.own(), size: $0)
        }
        for version in versions { _ = try await first.put([version]) }
        try await first.merge(first.packs(of: Array(versions[..<3])), into: first.fragments)
        #expect(try await first.removeReplaced())
        first.close()
        // A file where the folder was: no call succeeds.
        for number in 1...6 {
            try fixture.delete("providers/\(number)")
            try fixture.write("providers/\(number)", [1])
        }
        let vault = try fixture.open()
        defer { vault.close() }
        for _ in 0..<3 { for version in versions { try await vault.expect(version) } }
        let refused = try random.version(vault.own(), size: 10)
        await #expect(throws: VaultError.self) { try await vault.put([refused]) }
        for version in versions { try await vault.expect(version) }
        try fixture.empty("cache")
        await #expect(throws: VaultError.self) { try await vault.open(versions[1].locator) }
    }
}
