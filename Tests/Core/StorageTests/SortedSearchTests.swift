import LedgerCore
@testable import SearchIndex
import Synchronization
import TestSupport
import Testing

/// A search that is sorted by date follows the dates' postings, and stops when its page is full.
@Suite struct SortedSearchTests {
    /// Thresholds under which a dozen rows are many.
    private var planning: IndexPlanning {
        var planning = IndexPlanning.tinyLevels
        planning.fewRows = 3
        planning.manyRows = 12
        planning.walkMax = 15
        return planning
    }

    private func byDate(isDescending: Bool) -> IndexSort {
        .keys([SortKey(.ranges(["date"]), isDescending: isDescending)])
    }

    @Test(arguments: [40, 1_000])
    func pagesAreThoseOfSortingEveryMatch(collectMax: Int) throws {
        let folder = TestFolder()
        var limited = planning
        limited.collectMax = collectMax
        let index = try Index.open(in: folder, planning: limited)
        var fixture = IndexFixture(SeededGenerator(announcing: #function))
        for _ in 0..<6 { try index.apply(fixture.batch(80)) }
        var walkedTwice = 0
        for round in 0..<(Soak.isOn ? 1_000 : 100) {
            let code = IndexClause.token(
                parameter: "code", anyOf: [.anySystem(code: fixture.code())])
            let other = fixture.clause()
            let choices: [[IndexClause]] = [[code], [other], [code, other]]
            let clauses = fixture.pick(choices)
            var query = IndexQuery(
                type: fixture.pick(IndexFixture.types), clauses: clauses,
                limit: fixture.pick([2, 7]), wantsTotal: true)
            let matches = fixture.answer(query)
            query.sort = byDate(isDescending: fixture.pick([false, true]))
            let keys = matches.map { query.sort.key(of: fixture.newest[$0]?.entries ?? []) }
            let places = matches.indices.sorted {
                keys[$0] == keys[$1] ? $0 < $1 : keys[$0].lexicographicallyPrecedes(keys[$1])
            }
            if try index.sources(of: query).filter(Self.descends).count == 2 { walkedTwice += 1 }
            var records = [Identifier]()
            repeat {
                let page = try index.find(query)
                #expect(page.total == UInt64(matches.count), "round \(round)")
                records += page.rows.map(\.record)
                query.cursor = page.next
            } while query.cursor != nil
            let expected = places.map { matches[$0] }
            #expect(records == expected, "round \(round)")
        }
        #expect(walkedTwice > 0)
        try index.close()
    }

    private static func descends(_ source: QueryPlan.Source) -> Bool {
        if case .along(_, let isDescending) = source { isDescending } else { false }
    }

    @Test func aCodeThatIsRareAmongTheLatestIsNotReadWhole() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder, planning: planning)
        var fixture = IndexFixture(seed: 1)
        var batch = IndexBatch(appliedHeight: 1)
        for time in Int64(0)..<400 {
            var version = fixture.version(of: nil)
            version.type = "Observation"
            version.entries = [
                SearchEntry("code", .token(system: "urn:s", code: time < 100 ? "a" : "b")),
                SearchEntry("date", .date(lowMs: time, highMs: time)),
            ]
            batch.versions.append(version)
        }
        try index.apply(batch)
        // In the order of creation each match is the newest so far, and so would be judged.
        let judged = Counter()
        let scope = IndexScope { _ in
            judged.rows.withLock { $0 += 1 }
            return true
        }
        let code = IndexClause.token(parameter: "code", anyOf: [.exact(system: "urn:s", code: "a")])
        let query = IndexQuery(
            type: "Observation", clauses: [code], sort: byDate(isDescending: true), limit: 5)
        let records = try index.find(query, in: scope).rows.map(\.record)
        let expected: [Identifier] = batch.versions[95..<100].reversed().map(\.record)
        let rows = judged.rows.withLock { $0 }
        #expect(records == expected)
        #expect(rows == query.limit + 1)
        try index.close()
    }

    private final class Counter: Sendable {
        let rows = Mutex(0)
    }
}
