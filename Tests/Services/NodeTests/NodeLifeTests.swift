import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
@testable import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Proofs
import RecordStore
import TestSupport
import Testing

@Suite("Life of a node", .features)
struct NodeLifeTests {
    @Test func writesAreReadBackAsSentAndSurviveARestart() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        let written = try await node.node.records.create(
            type: "Patient", body: TestNode.patient("Okafor"), node.request())
        let row = try #require(written.row)
        #expect(written.effect == .created)
        #expect(
            try await node.node.records.read(type: "Patient", id: row.fhirID, for: .rule).content
                == TestNode.patient("Okafor"))
        try await node.stop()

        node = try await TestNode(folder.path)
        #expect(!node.node.isNew)
        // After a stop in good order nothing of the chain is applied again.
        #expect(node.node.recoveredBlocks == 0)
        let again = try await node.node.records.read(type: "Patient", id: row.fhirID, for: .rule)
        #expect(again.content == TestNode.patient("Okafor"))
        try await node.stop()
        let report = try await DataVerifier(node.directory).run()
        #expect(report.findings == [])
        #expect(report.versions == 1)
    }

    @Test(
        .enabled(if: Soak.isOn, "only make soak runs it"),
        .enabled(if: SharedData.isPresent, Comment(rawValue: SharedData.absence)))
    func syntheaBundlesLoadAndVerify() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        var count = 0
        for bundle in try SharedData.files("synthea-r4").map(SharedData.bytes) {
            let outcome = try await BundleProcessor(node.node.records, node.request()).process(
                bundle)
            for entry in outcome.entries {
                guard case .written = entry else {
                    if case .failed(let error) = entry { Testing.Issue.record("\(error)") }
                    continue
                }
                count += 1
            }
        }
        #expect(count == 7516)
        try await node.stop()
        let report = try await DataVerifier(node.directory).run()
        #expect(report.findings == [])
    }

    /// Blocks queue behind one that the index has no space for. Their submitters must not wait, or
    /// they and a stopping server would deadlock.
    @Test(.timeLimit(.minutes(5))) func submissionFailsInsteadOfHangingOnAFullIndex() async throws {
        let folder = try TestFolder()
        let node = try await CairnNode.open(
            NodeConfiguration(directory: DataDirectory(folder.path)), clock: TestNode.clock)
        async let running: Void = node.engine.run { _ in
            throw NodeError(.storageFull, "the disk is full")
        }
        for _ in 0..<2 {
            await #expect(throws: NodeError.self) {
                try await node.engine.act(.basis, [], nowMs: TestNode.clock())
            }
        }
        node.stop()
        try await running
        try node.close()
    }
}
