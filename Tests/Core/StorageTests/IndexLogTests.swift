import SearchIndex
import TestSupport
import Testing

@Suite struct IndexLogTests {
    @Test func aLargeLogIsTruncatedOnceWritesPause() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(seed: 3)
        var version = fixture.version(of: nil)
        version.entries = [SearchEntry("_content", .text(String(repeating: "a", count: 5 << 20)))]
        var batch = IndexBatch(appliedHeight: 1)
        batch.versions = [version]
        try index.apply(batch)
        func logBytes() throws -> Int? { try folder.contents()["index.sqlite-wal"]?.count }
        try index.truncateIdleLog()
        #expect(try logBytes() ?? 0 > 5 << 20)
        try index.truncateIdleLog()
        #expect(try logBytes() == 0)
        #expect(try index.entries(version.record) == version.entries)
    }
}
