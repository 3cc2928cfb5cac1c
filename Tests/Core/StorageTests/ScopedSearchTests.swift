import Foundation
import LedgerCore
@testable import SearchIndex
import Synchronization
import TestSupport
import Testing

/// A scope's bound changes what a search costs, and never what it finds.
@Suite struct ScopedSearchTests {
    /// What a search has asked of its scope.
    private final class Asked: Sendable {
        let judged = Mutex(0)
        let hasListedAll = Mutex(false)
    }

    private func patient(_ number: Int) throws -> Identifier {
        let bytes = [UInt8(number >> 8), UInt8(number & 255)] + [UInt8](repeating: 1, count: 14)
        return try #require(Identifier(bytes))
    }

    /// Admits some patients' rows.
    ///
    /// - Parameter areMany: whether a limited listing ends after half of them.
    private func scope(of patients: [Identifier], areMany: Bool, _ asked: Asked = Asked())
        -> IndexScope
    {
        let admitted = Set(patients)
        var scope = IndexScope { row in
            asked.judged.withLock { $0 += 1 }
            return row.subject.map { admitted.contains($0) } ?? false
        }
        let listing: IndexScope.Listing = { patientsMax in
            guard areMany, patientsMax < Int.max else {
                asked.hasListedAll.withLock { $0 = true }
                return IndexScope.Reach(.subject(anyOf: patients))
            }
            let some = Array(patients.prefix(patients.count / 2))
            return IndexScope.Reach(.subject(anyOf: some), isComplete: false)
        }
        scope.bound = { _ in listing }
        return scope
    }

    @Test func pagesAndTotalsAreThoseOfJudgingEveryMatch() throws {
        let folder = TestFolder()
        var planning = IndexPlanning()
        planning.fewRows = 3
        planning.manyRows = 60
        planning.walkMax = 15
        let index = try Index.open(in: folder, planning: planning)
        var fixture = IndexFixture(SeededGenerator(announcing: #function))
        let patients = try (0..<40).map(patient)
        var batch = fixture.batch(1_200)
        for place in batch.versions.indices {
            let number = Int(batch.versions[place].record.bytes[0]) % patients.count
            batch.versions[place].subject = patients[number]
        }
        try index.apply(batch)
        let sorts: [IndexSort] = [
            .creation, .lastUpdatedDescending, .keys([SortKey(.ranges(["date"]))]),
            .keys([SortKey(.strings(["name"]), isDescending: true)]),
        ]
        for round in 0..<(Soak.isOn ? 600 : 60) {
            let treated = Array(patients.prefix(fixture.pick([0, 2, 8, 36])))
            var bounded = scope(of: treated, areMany: fixture.pick([false, true]))
            bounded.countedPatientsMax = fixture.pick([3, 40])
            var plain = bounded
            plain.bound = nil
            let sort = fixture.pick(sorts)
            let clauses = (0..<fixture.pick([0, 0, 1, 2])).map { _ in fixture.clause() }
            var queries = IndexFixture.types.map {
                IndexQuery(type: $0, clauses: clauses, sort: sort, limit: 1_000)
            }
            let all = try index.find(queries, in: plain).rows
            let limit = fixture.pick([1, 7, 40])
            let isCounted =
                all.count <= limit || Set(all.map(\.subject)).count <= bounded.countedPatientsMax
            for place in queries.indices {
                queries[place].limit = limit
                queries[place].wantsTotal = true
                queries[place].countsFewOnly = true
            }
            let first = try index.find(queries, in: bounded)
            let total: UInt64? = isCounted ? UInt64(all.count) : nil
            #expect(first.total == total, "round \(round)")
            #expect(first.rows == Array(all.prefix(limit)), "round \(round)")
            #expect((first.next != nil) == (all.count > limit), "round \(round)")
            guard let cursor = first.next else { continue }
            for place in queries.indices { queries[place].cursor = cursor }
            let second = try index.find(queries, in: bounded)
            #expect(second.rows == Array(all.dropFirst(limit).prefix(limit)), "round \(round)")
        }
        try index.close()
    }

    @Test func manyPatientsAreListedOnlyIfNearlyAllCandidatesAreHidden() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var random = SeededGenerator(announcing: #function)
        let patients = try (0..<1_000).map(patient)
        var batch = IndexBatch(appliedHeight: 1)
        for subject in patients {
            for type in IndexFixture.types {
                let record = Identifier(using: &random)
                batch.versions.append(
                    IndexableVersion(
                        record: record, type: type, fhirId: record.description, version: 1,
                        method: .create, lastUpdatedMs: 0, locator: record, subject: subject,
                        height: 1, transaction: .sha256(record.bytes), entries: []))
            }
        }
        try index.apply(batch)
        func search(treating treated: [Identifier]) throws -> (judged: Int, hasListedAll: Bool) {
            let noted = Asked()
            var limited = scope(of: treated, areMany: true, noted)
            limited.countedPatientsMax = 20
            var queries = IndexFixture.types.map {
                IndexQuery(type: $0, limit: 20, wantsTotal: true)
            }
            for place in queries.indices { queries[place].countsFewOnly = true }
            let page = try index.find(queries, in: limited)
            #expect(page.rows.count == 20 && page.next != nil && page.total == nil)
            return (noted.judged.withLock { $0 }, noted.hasListedAll.withLock { $0 })
        }
        let everyFifth = try search(
            treating: stride(from: 0, to: 1_000, by: 5).map { patients[$0] })
        #expect(!everyFifth.hasListedAll && everyFifth.judged < 350, "\(everyFifth)")
        let last = try search(treating: Array(patients.suffix(50)))
        #expect(last.hasListedAll && last.judged < 700, "\(last)")

        // The same choice serves candidates that come from elsewhere.
        let asked = Asked()
        let few = scope(of: Array(patients.suffix(2)), areMany: false, asked)
        let records = batch.versions.filter { $0.type == "Patient" }.map(\.record)
        let admitted = try index.judging("Patient", in: few) { admits in
            try records.filter { try admits($0) }
        }
        let judged = asked.judged.withLock { $0 }
        #expect(admitted == Array(records.suffix(2)) && judged < 20)
        try index.close()
    }
}
