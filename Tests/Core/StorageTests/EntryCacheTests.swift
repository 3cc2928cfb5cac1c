@testable import ChainStore
import Testing

@Suite struct EntryCacheTests {
    @Test func aValueReadBeforeAChangeEndedIsNotKept() {
        let cache = EntryCache()
        _ = cache.value([1]) {
            cache.changing([[1]]) {}
            return [10]
        }
        #expect(cache.value([1]) { [11] } == [11])
        cache.changing([[1]]) { _ = cache.value([1]) { [11] } }
        #expect(cache.value([1]) { nil } == nil)
        cache.changing([[2]]) {}
        #expect(cache.value([1]) { [12] } == nil)
    }

    @Test func theStoreGivesEachCommitsValuesAndNoneOnceClosed() throws {
        let folder = TestFolder()
        let store = try RocksLedgerStore(directory: folder.path)
        let model = MemoryLedgerStore()
        var stream = CommitStream(seed: 1)
        let keys = (0...UInt8.max).map { [$0, 0xFF] }
        for _ in 0..<40 {
            let commit = stream.next()
            try store.commit(commit)
            try model.commit(commit)
            #expect(try keys.map(store.value) == model.values(for: keys))
        }
        store.close()
        #expect(throws: (any Error).self) { try store.value(for: keys[0]) }
        withExtendedLifetime(folder) {}
    }
}
