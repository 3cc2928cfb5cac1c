import Dispatch
import LedgerCore
import SQLite
@testable import SearchIndex
import Synchronization
import TestSupport
import Testing

/// The postings against a plain set of keys.
@Suite struct PostingsTests {
    private static func key(_ random: inout TestSupport.SeededGenerator) -> [UInt8] {
        // Few different bytes, so that keys share beginnings, and some are longer than a block.
        let count =
            Int.random(in: 0..<40, using: &random) == 0
            ? 300 : Int.random(in: 1...6, using: &random)
        return [1]
            + (0..<count).map { _ in [0, 1, 7, 0xFF][Int.random(in: 0..<4, using: &random)] }
    }

    private static func list(_ keys: some Sequence<[UInt8]>) -> KeyList {
        let list = KeyList()
        for key in keys { key.withUnsafeBytes(list.append) }
        return list
    }

    @Test func scansGiveTheKeysOfASet() async throws {
        for await item in Soak.cases(usual: 2, long: 300) {
            var random = item.random
            try DatabaseConnection(path: ":memory:").withDatabase { db in
                try IndexSchema.migrate(db)
                var model: Set<[UInt8]> = []
                for _ in 0..<60 {
                    let sorted = model.sorted { $0.lexicographicallyPrecedes($1) }
                    let removed = sorted.filter { _ in Int.random(in: 0..<50, using: &random) == 0 }
                    model.subtract(removed)
                    let count = [1, 10, 150][Int.random(in: 0..<3, using: &random)]
                    let added = (0..<count).map { _ in Self.key(&random) }.filter {
                        !model.contains($0)
                    }
                    model.formUnion(added)
                    var writer = try PostingsWriter(db, IndexPlanning.tinyLevels.postings)
                    try writer.apply(removing: Self.list(removed), adding: Self.list(added))
                    let ends = try db.all("SELECT slice_end FROM levels") { $0.bytes(0) }
                    #expect(Set(ends).subtracting(model).isSubset(of: [[]]))
                    try compare(Postings(db), with: model, &random, "\(item)")
                }
                #expect(try Postings(db).levels.count > 2)
                #expect(
                    try PostingsCheck(db).problems().allSatisfy { $0.contains("token systems") })
                try expectRemovalToReadNoOlderLevel(db)
            }
        }
    }

    /// Damages all levels behind the first, so that reading one of their blocks throws.
    private func expectRemovalToReadNoOlderLevel(_ db: Database) throws {
        let levels = try Postings(db).levels.filter { $0 > 0 }
        let level = try #require(levels.min())
        let stored = try #require(try StoredBlock.first(of: level, from: [], db))
        try db.run(
            "UPDATE blocks SET keys = x'FF' WHERE id IN (SELECT block FROM fences WHERE level > ?)",
            [.int(level)])
        var writer = try PostingsWriter(db, IndexPlanning.tinyLevels.postings)
        try writer.apply(removing: Self.list([stored.block.last]), adding: KeyList())
        let next = try StoredBlock.first(of: level, from: stored.block.last, db)
        #expect(next?.block.last != stored.block.last)
    }

    private func compare(
        _ postings: Postings, with model: Set<[UInt8]>, _ random: inout TestSupport.SeededGenerator,
        _ comment: Comment
    ) throws {
        let sorted = model.sorted { $0.lexicographicallyPrecedes($1) }
        for round in 0..<6 {
            var scan = KeyScan(PostingKey(.token))
            if round > 0 { scan.lower = Self.key(&random) }
            if round > 1 { scan.upper = Self.key(&random) }
            let expected = sorted.filter {
                !$0.lexicographicallyPrecedes(scan.lower)
                    && $0.lexicographicallyPrecedes(scan.upper)
            }
            var found = [[UInt8]]()
            func keep(_ key: KeyBytes) -> Bool {
                found.append([UInt8](key))
                return true
            }
            try postings.forEachSorted(scan, keep)
            try postings.forEachSorted(scan, isDescending: true, keep)
            #expect(found == expected + expected.reversed(), comment)
            found = []
            try postings.forEach(scan, keep)
            #expect(found.sorted { $0.lexicographicallyPrecedes($1) } == expected, comment)
        }
    }

    /// With a row for each random key, every batch would change about as many pages as it has keys.
    @Test func aBatchChangesFewPagesOfALargeIndex() throws {
        let folder = TestFolder()
        var planning = IndexPlanning()
        planning.postings.firstLevelKeys = 2_000
        planning.postings.ratio = 4
        let index = try Index.open(in: folder, planning: planning)
        index.pages.background.suspend()
        defer { index.pages.background.resume() }
        var fixture = IndexFixture(seed: 3)
        var changed = [Int]()
        for height in UInt64(1)...100 {
            var batch = IndexBatch(appliedHeight: height)
            batch.versions = (0..<500).map { _ in
                var version = fixture.version(of: nil)
                version.entries = (0..<4).map { _ in
                    let target = Identifier(using: &fixture.generator).description
                    return SearchEntry("target", .reference(type: "Patient", id: target))
                }
                return version
            }
            try index.apply(batch)
            changed.append(index.pages.table.withLock { $0.dirty.count })
            try index.flush()
        }
        #expect(index.pages.table.withLock { $0.count } > 3_000)
        #expect(changed.suffix(20).reduce(0, +) / 20 < 500, "\(changed)")
    }

    @Test(arguments: [
        "UPDATE blocks SET keys = substr(keys, 1, length(keys) - 1) WHERE id = $block",
        "UPDATE blocks SET keys = CAST(substr(keys, 1, 3) || x'7F' || substr(keys, 5) AS BLOB) "
            + "WHERE id = $block",
        "DELETE FROM blocks WHERE id = $block", "DELETE FROM fences WHERE block = $block",
        "UPDATE fences SET last = substr(last, 1, length(last) - 1) WHERE block = $block",
        "UPDATE fences SET level = 9 WHERE block = $block",
        "UPDATE levels SET count = 0 WHERE level = 2",
        "DELETE FROM token_systems WHERE system = 0",
        "UPDATE transactions SET versions = versions + 1 WHERE number = 3",
        "UPDATE resources SET subject = record WHERE id = 7",
    ])
    func aCheckFindsDamage(_ change: String) throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder, planning: .tinyLevels)
        var fixture = IndexFixture(seed: 5)
        try index.apply(fixture.batch(100))
        func isSound() throws -> Bool {
            try index.flush()
            let copy = try Index.copy(of: folder)
            var hasKeys = true
            return try copy.integrityCheck().isEmpty
                && copy.index.forEachRecord { hasKeys = hasKeys && $0.hasItsKeys } == 0 && hasKeys
        }
        #expect(try isSound())
        try index.write {
            try $0.execute(change.replacing("$block", with: "(SELECT max(block) FROM fences)"))
        }
        #expect((try? isSound()) != true)
    }

    @Test func keysSortLikeTheirValuesAndReadBack() {
        let texts = ["", "\0", "\0\0", "\u{1}", "\u{2}", "a", "a\0b", "a\u{1}", "ab", "é"]
        let numbers: [Int64] = [.min, -1, 0, 239, 240, 1 << 40, .max]
        let keys = texts.flatMap { text in
            numbers.map {
                PostingKey(.string).text(text.utf8).number($0).name($0).resource(1 << 33)
            }
        }.map(\.bytes)
        #expect(keys == keys.sorted { $0.lexicographicallyPrecedes($1) })
        for (place, key) in keys.enumerated() {
            key.withUnsafeBytes { key in
                var reader = KeyReader(key, after: 1)
                let number = numbers[place % numbers.count]
                #expect(reader.text() == Array(texts[place / numbers.count].utf8))
                #expect(
                    [reader.number(), reader.name(), key.resource] == [number, number, 1 << 33])
            }
        }
    }

    @Test func compressedEntriesReadBack() async {
        let hex = "0123456789abcdef0123456789abcdef"
        let uuid = "0f8fad5b-d9cb-469f-a165-70867728950e"
        let parts = [
            hex, uuid, hex.uppercased(), "-", "a", "Patient/", "\0", String(uuid.dropFirst()),
        ]
        for await item in Soak.cases(usual: 200, long: 100_000) {
            var random = item.random
            var packed = PackedEntries(capacity: 4)
            for parameter in 0..<Int64.random(in: 0..<5, using: &random) {
                let text = (0..<Int.random(in: 0..<6, using: &random)).map { _ in
                    parts[Int.random(in: parts.indices, using: &random)]
                }
                packed.add(.token(parameter: parameter, system: 0x61, code: text.joined()))
            }
            var stored = EntryCompression.compress(packed.bytes)
            #expect(stored.withUnsafeBytes(EntryCompression.decompress) == packed.bytes, "\(item)")
            guard stored.count > 1 else { continue }
            stored.removeLast()
            #expect(stored.withUnsafeBytes(EntryCompression.decompress) == nil, "\(item)")
        }
    }

    @Test func anIdIsStoredOnceInSixteenBytes() {
        var packed = PackedEntries(capacity: 2)
        for parameter in Int64(1)...2 {
            packed.add(
                .reference(
                    parameter: parameter, type: 0x61, target: "5d7efe9fcf8a7367ab8ca0ac9f8a5f9d"))
        }
        #expect(EntryCompression.compress(packed.bytes).count < packed.bytes.count / 2)
    }

    @Test func theDictionaryOfStoredEntriesNeverChanges() {
        #expect(
            Digest.sha256(EntryCompression.dictionary).description
                == "198cbdc3f5ee3e71f5c4625a09d483074cb0b87077b34e70143e9bd039ddcc00")
    }
}
