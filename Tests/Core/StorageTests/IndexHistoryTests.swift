import Foundation
import LedgerCore
import SearchIndex
import Synchronization
import TestSupport
import Testing

@Suite struct IndexHistoryTests {
    /// The scope admits a few records by their code, and deletions, which no bound matches.
    @Test func aBoundSavesDecisionsAndChangesNoPage() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(SeededGenerator(announcing: #function))
        try index.apply(fixture.batch(600))
        let bound = IndexClause.token(parameter: "code", anyOf: [.noSystem(code: "a")])
        func versions(isBounded: Bool) throws -> (locators: [Identifier], judged: Int) {
            let judged = Mutex(0)
            var scope = IndexScope { row in
                judged.withLock { $0 += 1 }
                return try row.isDeleted || index.holds([bound], for: row.record)
            }
            let listing: IndexScope.Listing = { _ in IndexScope.Reach(bound) }
            if isBounded { scope.bound = { _ in listing } }
            let query = IndexHistoryQuery(type: "Patient", sinceMs: nil, limit: 1_000, cursor: nil)
            let page = try index.history(query, in: scope)
            return (page.versions.map(\.version.locator), judged.withLock { $0 })
        }
        let all = try versions(isBounded: false)
        let bounded = try versions(isBounded: true)
        #expect(!all.locators.isEmpty && bounded.locators == all.locators)
        #expect(bounded.judged < all.judged)
        try index.close()
    }

    @Test func aPageOfATypeCostsTheSameAmongMoreRecords() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(SeededGenerator(announcing: #function))
        func steps(adding count: Int) throws -> Int {
            fixture.height += 1
            var batch = IndexBatch(appliedHeight: fixture.height)
            for number in 0..<count {
                var version = fixture.version(of: nil)
                version.lastUpdatedMs = Int64(count + number)
                batch.versions.append(version)
            }
            try index.apply(batch)
            let query = IndexHistoryQuery(type: "Patient", sinceMs: nil, limit: 5, cursor: nil)
            let before = index.steps
            #expect(try index.history(query, in: .whole).versions.count == 5)
            return index.steps - before
        }
        let small = try steps(adding: 100)
        #expect(try steps(adding: 1_000) <= 2 * small)
        try index.close()
    }

    @Test func aRecordIsRevisedInEachPeriodWithOneOfItsLaterVersions() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(SeededGenerator(announcing: #function))
        let batch = fixture.batch(300)
        try index.apply(batch)
        let times = batch.versions.map(\.lastUpdatedMs)
        for _ in 0..<20 {
            let type = fixture.pick(IndexFixture.types)
            let ends = [fixture.pick(times), fixture.pick(times)].sorted()
            let period = ends[0]...ends[1]
            let expected = batch.versions.filter {
                $0.type == type && $0.version > 1 && period.contains($0.lastUpdatedMs)
            }
            let found = try index.revised(type: type, in: period).map(\.record)
            #expect(found.sorted() == Set(expected.map(\.record)).sorted())
        }
        try index.close()
    }

    /// Whether versions are collected or walked, and whether pages end early or not.
    @Test(arguments: [false, true])
    func pagesHaveEachVersionOnceNewestFirst(tightPlanning: Bool) async throws {
        for await item in Soak.cases(usual: 1, long: 50) {
            let folder = TestFolder()
            var planning = IndexPlanning()
            if tightPlanning {
                planning.manyRows = 3
                planning.judgesFor = .zero
            }
            let index = try Index.open(in: folder, planning: planning)
            var fixture = IndexFixture(item.random)
            let batch = fixture.batch(300)
            try index.apply(batch)
            let scope = IndexScope { $0.record.bytes[0] % 3 != 0 }
            let newest = Dictionary(batch.versions.map { ($0.record, $0) }) { $1 }
            for round in 0..<20 {
                var query = IndexHistoryQuery(
                    type: fixture.pick(IndexFixture.types + ["Nothing", nil]),
                    sinceMs: fixture.pick([nil, batch.versions[round].lastUpdatedMs]),
                    limit: fixture.pick([3, 1_000]), cursor: nil)
                query.subjects = fixture.pick([nil, batch.versions[round].subject.map { [$0] }])
                let expected = batch.versions.filter { version in
                    let subject = newest[version.record]?.subject
                    return version.record.bytes[0] % 3 != 0
                        && (query.type ?? version.type) == version.type
                        && version.lastUpdatedMs >= (query.sinceMs ?? .min)
                        && (query.subjects?.contains { $0 == subject } ?? true)
                }
                var found = [IndexVersionRow]()
                repeat {
                    let page = try index.history(query, in: scope)
                    found += page.versions.map(\.version)
                    query.cursor = page.next
                } while query.cursor != nil
                #expect(
                    found.map(\.locator).sorted() == expected.map(\.locator).sorted(), "\(item)")
                #expect(found.map(\.lastUpdatedMs) == expected.map(\.lastUpdatedMs).sorted(by: >))
            }
            try index.close()
        }
    }
}
