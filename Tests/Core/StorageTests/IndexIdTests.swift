import LedgerCore
import SQLite
@testable import SearchIndex
import TestSupport
import Testing

/// FHIR ids are kept in two forms, and share keys with record ids.
@Suite struct IndexIdTests {
    @Test(arguments: [false, true], [0, RecordFilter.versionsMin])
    func aTakenIdGoesToItsFirstOwner(inOneBatch: Bool, others: Int) throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(seed: 1)
        var all = (0..<7).map { _ in fixture.version(of: nil) }
        for place in all.indices { all[place].type = place == 6 ? "Observation" : "Patient" }
        // The id of an earlier record, of a later one, a text twice, and that of another type.
        all[1].fhirId = all[0].fhirId
        all[2].fhirId = all[3].fhirId
        all[4].fhirId = "mrn-1"
        all[5].fhirId = "mrn-1"
        all[6].fhirId = all[0].fhirId
        for versions in inOneBatch ? [all] : all.map({ [$0] }) {
            var batch = IndexBatch(appliedHeight: 1)
            batch.versions = versions + (0..<others).map { _ in fixture.version(of: nil) }
            try index.apply(batch)
        }
        for (place, version) in all.enumerated() {
            let id = [1, 3, 5].contains(place) ? "\(version.locator)" : version.fhirId
            #expect(try index.resource(record: version.record)?.fhirId == id)
            #expect(try index.resource(type: version.type, fhirId: id)?.record == version.record)
        }
        #expect(try index.resource(type: "Patient", fhirId: "\(all[4].record)") == nil)
        #expect(try index.resource(type: "Patient", fhirId: all[0].fhirId.uppercased()) == nil)
    }

    @Test func findingANewRecordCostsTheSameAtAnySize() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder, planning: .tinyLevels)
        var fixture = IndexFixture(seed: 5)
        var steps = [Int]()
        for count in [1, 500] {
            var batch = IndexBatch(appliedHeight: UInt64(count))
            batch.versions = (0..<count).map { _ in fixture.version(of: nil) }
            try index.apply(batch)
            let new = batch.versions[count - 1]
            let before = index.steps
            #expect(try index.resource(record: new.record)?.record == new.record)
            #expect(try index.resource(type: new.type, fhirId: new.fhirId)?.record == new.record)
            #expect(try index.position(of: new.record) != nil)
            #expect(try index.has(new.record, new.version))
            steps.append(index.steps - before)
        }
        #expect(steps[1] <= steps[0])
    }

    @Test func anErasedRecordIsNotFoundInTheRowThatAnotherTook() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(seed: 6)
        let erased = fixture.version(of: nil)
        var next = fixture.version(of: nil)
        next.type = erased.type
        var batches = (1...3).map { IndexBatch(appliedHeight: UInt64($0)) }
        batches[0].versions = [erased]
        batches[1].erased = [erased.record]
        batches[2].versions = [next]
        for batch in batches { try index.apply(batch) }
        #expect(try index.position(of: next.record) == 1)
        #expect(try index.resource(record: erased.record) == nil)
        #expect(try index.resource(type: erased.type, fhirId: erased.fhirId) == nil)
        #expect(try index.history(erased.record).isEmpty)
    }

    /// The filter of known records is made from the postings, here after a restart.
    @Test func aLargeBatchUpdatesTheRecordsThatAreThere() throws {
        let folder = TestFolder()
        var fixture = IndexFixture(seed: 4)
        for _ in 0..<2 {
            let index = try Index.open(in: folder, planning: .tinyLevels)
            for count in [5, 200, 5, 200] { try index.apply(fixture.batch(count)) }
            try fixture.checkRows(of: index)
            try index.close()
        }
    }

    /// Pages that follow the postings, against one page that was collected and sorted.
    @Test(arguments: [false, true]) func sortedPagesGiveEachResourceOnce(isDescending: Bool) throws
    {
        let folder = TestFolder()
        var planning = IndexPlanning.tinyLevels
        planning.fewRows = 3
        planning.manyRows = 12
        let index = try Index.open(in: folder, planning: planning)
        var fixture = IndexFixture(seed: 2)
        var batch = IndexBatch(appliedHeight: 1)
        batch.versions = (0..<300).map { number in
            var version = fixture.version(of: nil)
            let chosen = ["mrn-\(number)", "A\(number)", "\(number)", "a\(number)Z", "c-\(number)"]
            version.fhirId = fixture.pick([version.fhirId, version.fhirId, fixture.pick(chosen)])
            return version
        }
        try index.apply(batch)
        let ids = batch.versions.filter { $0.type == "Patient" }.map(\.fhirId).sorted()
        for values in [SortKey.Values.fhirId, .lastUpdated, .strings(["name"]), .ranges(["date"])] {
            var query = IndexQuery(
                type: "Patient", sort: .keys([SortKey(values, isDescending: isDescending)]),
                limit: 1_000)
            let expected = try index.find(query).rows.map(\.fhirId)
            #expect(expected.sorted() == ids)
            if values == .fhirId { #expect(expected == (isDescending ? ids.reversed() : ids)) }
            query.limit = 2
            var found = [String]()
            repeat {
                let page = try index.find(query)
                found += page.rows.map(\.fhirId)
                query.cursor = page.next
            } while query.cursor != nil
            #expect(found == expected, "\(values)")
        }
    }

    /// Within a scope, a clause of many patients is tested on the rows of a small type.
    @Test func testingManyPatientsFindsWhatSeekingThemDoes() throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(seed: 2)
        var batch = IndexBatch(appliedHeight: 1)
        batch.versions = (0..<300).map { _ in fixture.version(of: nil) }
        try index.apply(batch)
        let subjects = batch.versions.compactMap(\.subject).prefix(2) + batch.versions.map(\.record)
        for type in IndexFixture.types {
            let query = IndexQuery(
                type: type, clauses: [.subject(anyOf: Array(subjects))], limit: 2, wantsTotal: true)
            let sought = try index.find(query)
            let tested = try index.find(query, in: IndexScope { _ in true })
            #expect(tested.rows == sought.rows && tested.total == sought.total)
        }
        try index.close()
    }

    @Test func aLookupFindsItsRecordWhileKeysMoveBetweenLevels() async throws {
        let folder = TestFolder()
        let index = try Index.open(in: folder, planning: .tinyLevels)
        var fixture = IndexFixture(seed: 3)
        let batches = (0..<150).map { height in
            var batch = IndexBatch(appliedHeight: UInt64(height))
            batch.versions = (0..<5).map { _ in fixture.version(of: nil) }
            return batch
        }
        try index.apply(batches[0])
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { for batch in batches.dropFirst() { try index.apply(batch) } }
            for _ in 0..<2_000 {
                let record = batches[Int(try index.appliedHeight ?? 0)].versions[0].record
                #expect(try index.resource(record: record) != nil)
            }
            try await group.waitForAll()
        }
    }
}
