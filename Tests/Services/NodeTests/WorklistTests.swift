import CairnKit
import Ordering
import Testing

@testable import FeatureKit
@testable import NodeTestSupport

/// A read waits only for the rebuilding that it needs.
@Suite(.features) struct WorklistTests {
    /// Lists all Locations, and counts how often it judges one.
    private struct Places: WorklistRule {
        static let name = "places"

        let judged = Watched(0)
        var loadsOnFirstRead = false
        var summarises = false

        func candidates() -> [IndexQuery] { [IndexQuery(type: "Location")] }
        func follows(_ change: FoundRecord) -> Bool { change.row.type == "Location" }

        func item(for found: FoundRecord, wasListed: Bool) -> String? {
            judged.withLock { $0 += 1 }
            return found.row.fhirID
        }

        func summary(of item: String) -> [UInt8]? { summarises ? Array(item.utf8) : nil }

        func item(for found: FoundRecord, summary: [UInt8]) -> String? {
            String(decoding: summary, as: UTF8.self)
        }
    }

    /// With services of its own, a list has no worker.
    private func detachedContext(of node: CairnNode) -> NodeContext {
        NodeContext(
            configuration: node.configuration, identity: node.identity, access: node.access,
            records: node.records, finality: node.finality, clock: node.access.clock,
            services: FeatureServices())
    }

    @Test(arguments: [false, true]) func aStartMayLeaveOldItemsToTheFirstRead(leaves: Bool)
        async throws
    {
        try await TestNetwork.with(["Clinic"]) { network in
            let site = network[0]
            for id in ["a", "b", "c"] { try await site.put("Location", id) }
            let node = site.node
            let former = Worklist(Places(), detachedContext(of: node))
            #expect(try await former.entries().count == 3)
            former.close()

            let list = Worklist(Places(loadsOnFirstRead: leaves), detachedContext(of: node))
            let hasCaughtUp = Watched(false)
            list.afterChanges { hasCaughtUp.change { $0 = true } }
            try await site.put("Location", "d")
            let environment = WorkerEnvironment(outside: nil, consortium: node.consortium) { true }
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { await list.run(environment) }
                try await hasCaughtUp.until { $0 }
                group.cancelAll()
            }
            #expect(list.rule.judged.withLock { $0 } == (leaves ? 1 : 4))
            #expect(try await list.entries().map(\.item) == ["a", "b", "c", "d"])
        }
    }

    @Test func summariesStandOnlyForWhatIsUnchangedSinceACleanStop() async throws {
        try await TestNetwork.with(["Clinic"]) { network in
            let site = network[0]
            for id in ["a", "b", "c"] { try await site.put("Location", id) }
            let node = site.node
            func start() -> Worklist<Places> {
                Worklist(
                    Places(loadsOnFirstRead: true, summarises: true), detachedContext(of: node))
            }
            func judgements(reading list: Worklist<Places>) async throws -> Int {
                #expect(try await list.entries().map(\.item).starts(with: ["a", "b", "c"]))
                return list.rule.judged.withLock { $0 }
            }
            let first = start()
            #expect(try await judgements(reading: first) == 3)
            first.close()

            // Nobody reads this one, and it stops with a record yet to judge.
            let second = start()
            let row = try #require(try node.records.index.current(type: "Location", fhirID: "b"))
            second.review([row.record])
            second.close()
            let third = start()
            #expect(try await judgements(reading: third) == 1)

            // That one was not closed, as in a crash.
            let fourth = start()
            #expect(try await judgements(reading: fourth) == 3)
            fourth.close()

            try await site.put("Location", "d")
            #expect(try await judgements(reading: start()) == 4)
        }
    }

    @Test func reviewedRecordsAreListedBeforeTheRestIsRebuilt() async throws {
        try await TestNetwork.with(["Clinic"]) { network in
            let site = network[0]
            for id in ["a", "b", "c"] { try await site.put("Location", id) }
            let node = site.node
            let list = Worklist(Places(), detachedContext(of: node))
            let row = try #require(try node.records.index.current(type: "Location", fhirID: "b"))
            list.review([row.record])
            try await site.put("Location", "d")

            #expect(try await list.reviewedEntries { _ in true }.map(\.item) == ["b", "d"])
            #expect(list.rule.judged.withLock { $0 } == 2)
            #expect(try await list.entries().map(\.item) == ["a", "b", "c", "d"])
        }
    }

    @Test func theBackgroundPausesWhileAReaderRebuilds() async throws {
        let scheduler = WorklistScheduler()
        let steps = Watched([String]())
        try await withThrowingTaskGroup(of: Void.self) { group in
            try await scheduler.runForReader {
                if steps.withLock({ $0.isEmpty }) {
                    group.addTask {
                        try await scheduler.runInBackground {
                            steps.withLock { $0.append("background") }
                            return false
                        }
                    }
                }
                return steps.withLock { steps in
                    steps.append("reader")
                    return steps.count < 1_000
                }
            }
            try await group.waitForAll()
        }
        #expect(steps.withLock { $0.firstIndex(of: "background") } == 1_000)
    }
}
