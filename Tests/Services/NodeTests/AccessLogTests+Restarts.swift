import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import Proofs
import RecordStore
import StandardContracts
import Testing
@testable import NodeTestSupport

/// The journal of reads and its map, across restarts and restores.
extension AccessLogTests {
    /// Backups omit the map.
    @Test func missingAccessMapIsCreatedByTheSecondStart() async throws {
        let folder = try TestFolder()
        for isThere in [false, true] {
            let node = try await TestNode(folder.path, configure: { $0.accessCommitMs = nil })
            let map = node.directory.accessMap
            #expect(FileManager.default.fileExists(atPath: map) == isThere)
            try await Self.read(Self.subject(), 1, at: node)
            try await node.stop()
        }
    }

    /// Roots are committed automatically. A journal from an older backup continues, and the ledger
    /// counts the restart.
    @Test func rolledBackJournalIsDetected() async throws {
        let folder = try TestFolder()
        let path = folder.path + "/node"
        let patient = Self.subject()
        var node = try await TestNode(path, configure: { $0.accessCommitMs = 20 })
        func root() throws -> WireAccessRootState? {
            try node.node.engine.state.accessRoot(of: node.node.identity.node)
        }
        try await Self.read(patient, 2, at: node)
        try await TwoNodes.eventually("the first root") { try root()?.receipts == 2 }
        try await node.stop()
        let journal = path + "/access/log"
        let copy = folder.path + "/copy"
        try FileManager.default.copyItem(atPath: journal, toPath: copy)

        // A start goes on from what is there, also where the map is made anew.
        try FileManager.default.removeItem(atPath: path + "/access/map")
        node = try await TestNode(path, configure: { $0.accessCommitMs = 20 })
        try await Self.read(patient, 2, at: node)
        let verifier = AccessListVerifier(
            trust: .genesis(node.node.identity.genesis.bytes), contracts: .standard)
        let first = try verifier.verify(try await node.node.accessList(of: patient))
        try await Self.read(patient, 1, at: node)
        try await TwoNodes.eventually("the next root") { try root()?.receipts == 5 }
        #expect(try root()?.restarts == 0)
        let earlier = try verifier.verify(try await node.node.accessList(of: patient))
        try earlier.require(continuing: first)
        #expect(throws: AccessListRefusal.self) { try first.require(continuing: earlier) }
        try await node.stop()

        try FileManager.default.removeItem(atPath: journal)
        try FileManager.default.copyItem(atPath: copy, toPath: journal)
        func severities() async throws -> [VerificationReport.Finding.Severity] {
            try await DataVerifier(node.directory).run().findings.filter { $0.part == "access" }
                .map(\.severity)
        }
        // Some are missing of which the ledger has the root: damage, but for who has just restored.
        #expect(try await severities() == [.damage])
        // So it is where other reads stand in their place.
        node = try await TestNode(path, configure: { $0.accessCommitMs = nil })
        try await Self.read(patient, 4, at: node)
        try await node.stop()
        #expect(try await severities() == [.damage])
        #expect(FileManager.default.createFile(atPath: path + "/access/restored", contents: nil))
        #expect(try await severities() == [.warning])
        node = try await TestNode(path, configure: { $0.accessCommitMs = 20 })
        try await Self.read(patient, 1, at: node)
        try await TwoNodes.eventually("the ledger counts it") {
            try root()?.receipts == 7 && root()?.restarts == 1
        }
        try await TwoNodes.eventually("the journal is the ledger's again") {
            !FileManager.default.fileExists(atPath: path + "/access/restored")
        }
        let list = try await node.node.accessList(of: patient)
        let found = try verifier.verify(list)
        #expect(found.restarts == 1 && found.entries.count == 7)
        // It holds by itself. Who kept the one from before sees that three reads are gone.
        let refusal = #expect(throws: AccessListRefusal.self) {
            try found.require(continuing: earlier)
        }
        #expect(refusal?.reason == .rewritten)
        try await node.stop()
    }

    /// Backups omit the map, and rebuilding it from years of reads takes hours.
    @Test func startDoesNotWaitForTheAccessMapRebuild() async throws {
        let folder = try TestFolder()
        let path = folder.path + "/node"
        var node = try await TestNode(path, configure: { $0.accessCommitMs = nil })
        let patient = Self.subject()
        try await Self.read(patient, 1_002, at: node)
        try await node.stop()
        try? FileManager.default.removeItem(atPath: path + "/access/map")
        for isFull in [true, false] {
            var configuration = NodeConfiguration(directory: DataDirectory(path))
            if isFull { configuration.reserveBytes = 1 << 50 }
            let late = try await CairnNode.open(configuration, clock: { TestNode.clock() })
            #expect(late.access.log.problem != nil)
            #expect(throws: NodeError.self) {
                _ = try late.access.log.receipts(of: patient, newest: 1)
            }
            late.stop()
            try await late.run()
            try late.close()
        }
        node = try await TestNode(path, configure: { $0.accessCommitMs = nil })
        let log = node.node.access.log
        try await TwoNodes.eventually("the list is made") { log.problem == nil }
        #expect(try log.receipts(of: patient, newest: 1).total == 1_002)
        try await node.stop()
    }
}
