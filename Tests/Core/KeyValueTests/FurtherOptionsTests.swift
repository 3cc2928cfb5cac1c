import Foundation
import KeyValue
import Testing

/// Options that RocksDB knows by their text alone.
@Suite struct FurtherOptionsTests {
    /// It is told where the last row went, and finds every row all the same.
    @Test func rowsComeBackInOrderHoweverTheyWerePut() throws {
        let folder = TestFolder()
        var options = KeyValueOptions()
        // Small, so that memtables follow each other.
        options.writeBufferBytes = 128 << 10
        let store = try KeyValueStore.open(path: folder.path, options: options)
        var expected = [[UInt8]: [UInt8]]()
        for round in 0..<60 {
            // 4,001 is prime: the numbers of a batch differ, and each is far from the one before.
            var numbers = (0..<100).map { (round * 100 + $0) * 1_777 % 4_001 }
            if round % 3 == 1 { numbers.sort() }
            if round % 3 == 2 { numbers.sort(by: >) }
            var batch = WriteBatch()
            for number in numbers {
                let key = [UInt8(number % 3)] + Array("\(10_000 + number)".utf8)
                if number % 7 == round % 7 {
                    batch.delete(key)
                    expected[key] = nil
                } else {
                    let value = [UInt8](repeating: UInt8(round), count: 60)
                    batch.put(key, value)
                    expected[key] = value
                }
            }
            try store.write(batch, durable: false)
        }
        var found = [[UInt8]]()
        try store.scan(from: [], to: nil) { key, value in
            let key = Array(key)
            if expected[key]?.elementsEqual(value) == true { found.append(key) }
            return .continue
        }
        let isAll = found == expected.keys.sorted { $0.lexicographicallyPrecedes($1) }
        #expect(isAll)
        #expect(try store.verifyChecksums() == UInt64(expected.count))
        for (key, value) in expected { #expect(try store.get(key) == value) }
    }

    /// RocksDB notes in the folder what it was opened with.
    @Test func theOptionsAreOnesThatRocksDBKnows() throws {
        let folder = TestFolder()
        let store = try KeyValueStore.open(path: folder.path)
        store.close()
        let notes = try folder.contents().filter { $0.key.hasPrefix("OPTIONS-") }
        #expect(!notes.isEmpty)
        for line in [
            "memtable_insert_with_hint_prefix_extractor=rocksdb.FixedPrefix.1",
            "strict_bytes_per_sync=true", "table_cache_numshardbits=0",
        ] {
            #expect(notes.values.allSatisfy { $0.range(of: Data(line.utf8)) != nil }, "\(line)")
        }
    }
}
