import LedgerCore
import Testing

@testable import SearchIndex

@Suite struct IndexReindexTests {
    @Test func reindexingDoesNotOverwriteConcurrentWrites() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(seed: 7)
        func named(_ name: String) -> [SearchEntry] { [SearchEntry("name", .string(name))] }
        var batch = IndexBatch(appliedHeight: 1)
        batch.versions = (0..<5).map { _ in fixture.version(of: nil) }
        try index.apply(batch)
        let read = try index.rows(at: 1...index.lastPosition, types: nil, limit: 10).map(\.row)
        #expect(read.map(\.record) == batch.versions.map(\.record))

        var updated = batch.versions[1]
        var deleted = batch.versions[2]
        var relabelled = batch.versions[3]
        updated.version = 2
        updated.method = .update
        updated.entries = named("updated")
        deleted.version = 2
        deleted.method = .delete
        deleted.entries = []
        relabelled.access = [9]
        relabelled.entries = named("relabelled")
        try index.add([updated, deleted, relabelled])
        try index.erase([read[4].record])
        try index.reindex(
            read.map { ReindexedRow($0, entries: named("reindexed")) }, meta: ("progress", [1]))

        #expect(
            try read.map { try index.entries($0.record) }
                == [named("reindexed"), named("updated"), [], named("relabelled"), []])
        #expect(try index.resource(record: relabelled.record)?.access == [9])
        #expect(try index.meta("progress") == [1])
        let orphans = try index.forEachRecord { #expect($0.hasItsKeys) }
        #expect(orphans == 0)
        try index.close()
    }
}
