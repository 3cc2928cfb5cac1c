@testable import ChainStore
import LedgerCore
import Testing

@Suite struct TreePageCacheTests {
    @Test func givesOnlyTheVersionThatWasStoredLast() {
        let cache = TreePageCache()
        let names = [UInt64(1), 2].map { PageName.versioned([1, 0x10], $0) }
        cache.note(names[0], [1])
        cache.note(names[1], [2])
        #expect(names.map(cache.page) == [nil, [2]])
        #expect(cache.page(PageName.versioned([2, 0x10], 2)) == nil)
        cache.note(names[1], nil)
        #expect(cache.page(names[1]) == nil)
    }

    @Test func leavesItsRoomToTheUpperPages() {
        let cache = TreePageCache()
        let places: [[UInt8]] = [[5, 1, 2, 0x30], [6, 1, 2, 0x34], PageName.root]
        let names = places.map { PageName.versioned($0, 1) }
        for name in names { cache.note(name, [7]) }
        #expect(names.map(cache.page) == [[7], nil, nil])
    }

    @Test func aFullCacheRenewsItsPlacesAndTakesNoOthers() {
        let cache = TreePageCache(bytesMax: 1)
        let names = [
            PageName.versioned([0], 1), PageName.versioned([1, 0x10], 1),
            PageName.versioned([0], 2),
        ]
        for name in names { cache.note(name, [7]) }
        #expect(names.map(cache.page) == [nil, nil, [7]])
    }
}
