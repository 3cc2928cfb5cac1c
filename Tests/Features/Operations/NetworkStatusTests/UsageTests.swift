import ChainStore
import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
@testable import NetworkStatus
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing

@Suite("Usage per member and month", .features, .timeLimit(.minutes(5)))
struct UsageTests {
    private static func report(
        _ node: CairnNode, from: String? = nil, to: String? = nil, atMost: Duration = .seconds(60)
    ) throws -> UsageReport {
        let head = node.engine.head.tip.height
        return UsageReport(
            try node.usage.count(through: head, atMost: atMost), head: head,
            try MonthRange(from: from, to: to), try node.peers.members())
    }

    @Test func blocksAreCountedOnceByMonthAndASnapshotIsDeclared() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let test = try await TestNode(folder.path + "/node", clock: { clock.now() })
        let node = test.node
        var months: [String] = []
        for (days, count) in [(Int64(0), 3), (40, 2)] {
            clock.set(days * 86_400_000)
            for _ in 0..<count {
                _ = try await node.records.create(
                    type: "Patient", body: TestNode.patient("Ada"), test.request())
            }
            months.append(String(FHIRTime.date(Int64(node.engine.head.tip.timeMs)).prefix(7)))
        }
        // Without time, each call counts one more block.
        let steps = try (0..<3).map { _ in try Self.report(node, atMost: .zero) }
        #expect(steps.map(\.throughBlock) == [0, 1, 2] && !steps.contains(where: \.complete))
        let whole = try Self.report(node)
        #expect(whole.complete && whole.firstBlock == 0)
        #expect(whole.months.map(\.month) == months && whole.months.map(\.transactions) == [3, 2])
        #expect(whole.totals.map(\.transactions) == [5] && whole.totals[0].recordBytes > 0)
        #expect(try Self.report(node, from: months[1]).totals.map(\.transactions) == [2])
        #expect(try Self.report(node, to: months[0]).totals.map(\.transactions) == [3])

        // A changed digit in the kept sums means counting again.
        let file = test.directory.path + "/usage"
        var bytes = try Data(contentsOf: URL(filePath: file))
        let digit = try #require(bytes.range(of: Data(#""transactions":3"#.utf8))).upperBound - 1
        bytes[digit] += 1
        try bytes.write(to: URL(filePath: file))
        #expect(try Self.report(node).totals.map(\.transactions) == [5])

        let snapshot = try await SnapshotStage.export(node)
        try await test.stop()
        let copy = try SnapshotStage.copy(
            of: test.directory, beginningWith: snapshot, at: folder.path + "/copy")
        let other = try await CairnNode.open(
            NodeConfiguration(directory: copy), clock: { clock.now() })
        let partial = try Self.report(other)
        #expect(partial.complete && partial.firstBlock > 0)
        #expect(partial.totals.reduce(0) { $0 + $1.transactions } < 5)
        try other.close()
    }

    @Test(
        arguments: [
            ("2026-13", nil), ("2026-1", nil), (nil, "２０２６-01"), ("", nil), ("2026-02", "2026-01"),
        ] as [(String?, String?)])
    func badMonthsAreRefused(from: String?, to: String?) {
        #expect(throws: NodeError.self) { try MonthRange(from: from, to: to) }
    }
}
