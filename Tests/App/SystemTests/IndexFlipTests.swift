import Foundation
import TestSupport
import Testing

/// One bit of the query index is wrong: behind the node's own seal, or on the disk.
@Suite("One flipped bit in the index", .serialized)
struct IndexFlipTests {
    /// So small an index has no blocks of keys; `PostingsTests` damages those.
    static let tables = [
        "resources", "earlier_versions", "transactions", "recent_keys", "token_systems", "names",
    ]

    /// One bit of a value that a search or a read relies on, in each column of each table.
    @Test(.soak) func verifyFindsAnotherValue() async throws {
        var random = SeededGenerator(announcing: #function)
        let node = try await StoppedNode.make(seed: random.next())
        let index = try SealedIndex(node.data)
        let sound = try index.content()
        let entries = try index.packedEntries()
        for table in IndexFlipTests.tables {
            let live = table == "names" ? IndexFlipTests.isNameLive : "TRUE"
            let rows = try FlippedRows(of: table, where: live, in: index)
            let count = rows.columns.count
            for await item in Soak.cases(usual: count, long: count * 100, seconds: 10) {
                var random = item.random
                let column = item.number % count
                var change = rows.flip(column, &random)
                // A value that is there already is refused by the table.
                while let refused = change, try !index.execute(refused) {
                    change = rows.flip(column, &random)
                }
                let made = try #require(change, "\(table).\(rows.columns[column]) holds nothing")
                // A few bits of compressed entries mean nothing.
                if rows.columns[column] == "entries", try index.packedEntries() == entries {
                    try index.restore(sound)
                    continue
                }
                let found = try await node.inspect()
                #expect(found.exit == 1, "\(item) \(made): \(found)")
                #expect(found.damage.contains { $0.part == "index" }, "\(made): \(found)")
                try index.restore(sound)
            }
        }
        #expect(try await node.verify().exit == 0)
    }

    /// Names that rows refer to; those of versions that were replaced may stay without any.
    private static let isNameLive = """
        id IN (SELECT type FROM resources
            UNION SELECT parameter FROM token_systems UNION SELECT system FROM token_systems)
        """

    /// A name that became one of another kind is found by no search, though its text is the same.
    @Test(.soak) func verifyFindsANameOfAnotherKind() async throws {
        let node = try await StoppedNode.make(seed: 9)
        let index = try SealedIndex(node.data)
        let sound = try index.content()
        for (kind, others) in [(1, [2, 3]), (2, [1, 3]), (3, [1, 2])] {
            for other in others {
                let change = """
                    UPDATE names SET kind = \(other) WHERE id = (SELECT min(id) FROM names
                    WHERE kind = \(kind) AND \(IndexFlipTests.isNameLive))
                    """
                #expect(try index.execute(change), "\(change)")
                let found = try await node.inspect()
                #expect(found.exit == 1, "\(change): \(found)")
                #expect(found.damage.contains { $0.part == "index" }, "\(change): \(found)")
                try index.restore(sound)
            }
        }
    }

    /// Up to where the index goes.
    @Test(.soak) func verifyFindsAnotherHeight() async throws {
        let node = try await StoppedNode.make(seed: 8)
        let index = try SealedIndex(node.data)
        let sound = try index.content()
        for change in [
            "value = value + 1", "value = value + (1 << 40)", "value = value - 16", "value = -1",
            "key = 'applied_heighu'",
        ] {
            let sql = "UPDATE meta SET \(change) WHERE key = 'applied_height'"
            #expect(try index.execute(sql))
            let found = try await node.verify()
            #expect(found.exit == 1, "\(change): \(found)")
            try index.restore(sound)
        }
    }

    /// One bit of the file, on any page that is in use.
    @Test(.soak) func verifyFindsAnotherByte() async throws {
        var random = SeededGenerator(announcing: "bytes of the index")
        let node = try await StoppedNode.make(seed: random.next())
        let file = "index/index.sqlite"
        let index = try SealedIndex(node.data)
        let size = try node.read(file).count
        let sound = index.dump()
        #expect(sound.contains("CREATE TABLE resources"))
        var live = 0
        let cases = Soak.cases(usual: 4, long: 10_000, seconds: 30)
        for await item in cases {
            var random = item.random
            let flip = Flip(
                file: file, offset: Int.random(in: 0..<size, using: &random),
                bit: UInt8.random(in: 0..<8, using: &random))
            let found = try await node.flipping(flip) {
                index.dump() == sound ? nil : try await node.inspect()
            }
            guard let found else { continue }
            live += 1
            #expect(found.exit == 1, "\(item) \(flip): \(found)")
            #expect(found.damage.contains { $0.part == "index" }, "\(flip): \(found)")
        }
        #expect(live > 0 || cases.count == 1)
        #expect(try await node.verify().exit == 0)
    }
}
