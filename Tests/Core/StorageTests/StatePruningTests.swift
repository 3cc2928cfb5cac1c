import ChainStore
import Foundation
import KeyValue
import LedgerCore
import TestSupport
import Testing

/// Old versions of state tree pages are pruned only when no retained state needs them.
@Suite struct StatePruningTests {
    /// Commits page versions at a few places, with tombstones, and prunes on the way.
    @Test(arguments: StoreKind.allCases)
    func pruningKeepsThePagesOfRetainedStates(kind: StoreKind) throws {
        let folder = TestFolder()
        let store = try kind.make(folder)
        defer { store.close() }
        var random = SeededGenerator(seed: 11)
        var written: [[UInt8]: [UInt8]] = [:]
        let places = (0..<6).map { [UInt8(2), $0, 0xa0] } + [PageName.root]
        let heights = UInt64(40)
        let floor = UInt64(29)
        for height in 0..<heights {
            var commit = Self.commit(at: height)
            for place in places where Int.random(in: 0..<3, using: &random) == 0 {
                let isGone =
                    Int.random(in: 0..<5, using: &random) == 0 && place != PageName.root
                let name = PageName.versioned(place, height)
                written[name] = isGone ? [] : [UInt8(height)]
                commit.nodes.append((name, written[name]))
            }
            commit.nodes.append((PageName.root, [UInt8(height)]))
            commit.nodes.append(([0xff, UInt8(height), 0, 0, 0, 0, 0, 0, 9], [1]))
            try store.commit(commit)
            if height == floor + 2 { try store.prune(below: floor) }
            try store.flush()
        }
        try store.prune(below: floor)
        // The state that counts at the floor is that of the newest root up to it.
        let versions = written.keys.compactMap { PageName.split($0) }
            .filter { Array($0.place) == PageName.root }.map(\.version)
        let oldest = try #require(versions.filter { $0 <= floor }.max())
        #expect(oldest < floor)
        let needed = written.filter { StatePruningTests.isNeeded($0.key, oldest, written) }
        #expect(needed.count < written.count / 2)
        // A page can outlive its tombstone, if that was compacted first.
        let tombstones = written.filter { PageName.split($0.key)?.version ?? 0 > oldest }
            .count { $0.value.isEmpty }
        let leftMax = needed.count + tombstones + places.count
        #expect(leftMax < written.count * 2 / 3)
        let left = try pages(of: store, from: heights, whenAtMost: leftMax)
        #expect(left.count <= leftMax)
        for (name, bytes) in left { #expect(written[name] == bytes) }
        for (name, bytes) in needed { #expect(left[name] == bytes, "\(name)") }
        // What has no version stays whatever happens.
        #expect(try store.stateNode(PageName.root) == [UInt8(heights - 1)])
        #expect(try store.stateNode([0xff, 0, 0, 0, 0, 0, 0, 0, 9]) == [1])
    }

    private static func commit(at height: UInt64) -> LedgerCommit {
        let position = ChainPosition(segment: 0, offset: 0, length: 1)
        return LedgerCommit(
            height: height, head: [], block: BlockPlace(position: position, firstLeaf: 0))
    }

    /// Whether a state at or above the floor reads the page.
    private static func isNeeded(
        _ name: [UInt8], _ floor: UInt64, _ written: [[UInt8]: [UInt8]]
    ) -> Bool {
        guard let (place, version) = PageName.split(name), written[name] != [] else { return false }
        if version > floor { return true }
        return !written.keys.contains { other in
            guard let (otherPlace, otherVersion) = PageName.split(other) else { return false }
            return otherPlace == place && otherVersion > version && otherVersion <= floor
        }
    }

    /// Goes on with the chain until few enough of its earlier pages are left, and returns those.
    ///
    /// RocksDB prunes a file only when it compacts it with enough new files whose keys overlap its
    /// own. So each commit writes on both sides of the pages, and a root, which is in the other
    /// column family. A flush waits when compaction falls behind, so this holds under load.
    private func pages(of store: any LedgerStore, from first: UInt64, whenAtMost count: Int) throws
        -> [[UInt8]: [UInt8]]
    {
        var found: [[UInt8]: [UInt8]] = [:]
        for height in first..<first + 200 {
            var commit = Self.commit(at: height)
            for place in [[1, 0], [3, 0, 0], PageName.root] {
                commit.nodes.append((PageName.versioned(place, height), [1]))
            }
            try store.commit(commit)
            try store.flush()
            found = [:]
            try store.forEach(.node, from: []) { name, bytes in
                if PageName.split(name)?.version ?? first < first { found[name] = bytes }
                return .continue
            }
            if found.count <= count { break }
        }
        return found
    }
}
