import ChainStore
import Contracts
import Crypto
@testable import FeatureKit
import Foundation
import LedgerCore
@testable import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
import StandardContracts
import Testing
@testable import Vault

/// Replay of the chain at a start.
@Suite("Blocks applied again", .features, .timeLimit(.minutes(5)))
struct RecoveryTests {
    /// Small blocks take long to fill the store's write buffer, so it is flushed earlier.
    @Test func fewBlocksAreReplayedAfterAKill() async throws {
        let folder = try TestFolder()
        let directory = DataDirectory(folder.path + "/node")
        try await TestNode(directory.path).stop()
        let recovery = try RecoveryTests.open(directory)
        var tip = try await recovery.applyChain().tip
        let writer = BlockWriter(
            chain: recovery.chain, store: recovery.state.store, hasSpace: { true })
        while tip.height < EngineLimit.flushingBlocks + 100 {
            let executed = try recovery.execution.apply(
                Batch(timeMs: tip.timeMs + 1, seal: .now, submissions: []), submissions: [],
                verified: [:], after: tip)
            _ = try await writer.write(
                executed, header: nil, waitForSpace: {}, applied: { tip = $0.tip })
        }
        // A copy of the folder is what a kill leaves: the memory is lost, the files stay. One that
        // was taken while they were written shows more blocks, or does not open.
        var again = Int.max
        let end = ContinuousClock.now + .seconds(30)
        while again > 100, ContinuousClock.now < end {
            let copy = DataDirectory(folder.path + "/copy")
            try? FileManager.default.copyItem(atPath: directory.path, toPath: copy.path)
            if let killed = try? RecoveryTests.open(copy) {
                let applied = try await killed.applyChain()
                #expect(applied.tip.hash == tip.hash)
                again = applied.replayed
                killed.state.store.close()
            }
            try? FileManager.default.removeItem(atPath: copy.path)
        }
        #expect(again == 100)
        recovery.state.store.close()
    }

    /// A restore replays every block. Keeping each intermediate state would take many times the
    /// space.
    @Test func replayKeepsOnlyRecentStateHistory() async throws {
        let folder = try TestFolder()
        let directory = DataDirectory(folder.path + "/node")
        try await TestNode(directory.path).stop()
        let recovery = try RecoveryTests.open(directory)
        defer { recovery.state.store.close() }
        var tip = try await recovery.applyChain().tip
        let writer = BlockWriter(
            chain: recovery.chain, store: recovery.state.store, hasSpace: { true })
        while tip.height < 200 {
            let executed = try recovery.execution.apply(
                Batch(timeMs: tip.timeMs + 1, seal: .now, submissions: []), submissions: [],
                verified: [:], after: tip)
            _ = try await writer.write(
                executed, header: nil, waitForSpace: {}, applied: { tip = $0.tip })
        }
        let store = MemoryLedgerStore()
        let state = LedgerState(store: store, contracts: .standard)
        var again = Recovery(
            identity: recovery.identity, chain: recovery.chain, state: state,
            execution: state.execution(
                network: recovery.identity.genesis.digest, channel: CairnNode.channel))
        again.stateHistoryBlocks = 8
        #expect(try await again.applyChain().replayed == 201)
        #expect(try store.stateVersion(atMost: 200) == 200)
        #expect(try store.stateVersion(atMost: 150) == nil)
    }

    /// Also with keys that are added and revoked within one batch of replayed blocks.
    @Test func replayReachesTheSameState() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        let author = try Authoring(node)
        for _ in 0..<2 {
            let key = SigningKey.p256(P256.Signing.PrivateKey())
            #expect(await author.submit([try author.enrolment(key)]) == [nil])
            for _ in 0..<40 { #expect(await author.submit([try author.record(key)]) == [nil]) }
            #expect(await author.submit([try author.revocation(key)]) == [nil])
            #expect(await author.submit([try author.record(key)]) == ["key-revoked"])
        }
        let tip = node.node.engine.head.tip
        try await node.stop()
        try FileManager.default.removeItem(atPath: node.directory.state)
        node = try await TestNode(folder.path)
        #expect(node.node.recoveredBlocks == Int(tip.height) + 1)
        #expect(node.node.engine.head.tip.hash == tip.hash)
        try await node.stop()
    }

    /// A file can be larger than memory. The rebuild succeeds even without a file's first pack.
    @Test func indexRebuildReadsNoFileContent() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        let upload = try FileUpload(node.node.records, mediaType: "a/b", node.request())
        try await upload.append([UInt8](repeating: 1, count: 8_500_000))
        let row = try #require(try await upload.finish().row)
        try await node.stop()
        // The second pack has the last 100 kB.
        for place in node.directory.providers + [node.directory.cache] {
            for name in FileManager.default.subpaths(atPath: place) ?? [] {
                let path = "\(place)/\(name)"
                let size = FileManager.default.contents(atPath: path)?.count ?? 0
                if size > 1_000_000 { try FileManager.default.removeItem(atPath: path) }
            }
        }
        try FileManager.default.removeItem(atPath: node.directory.index)
        node = try await TestNode(folder.path)
        #expect(try await node.node.records.file(id: row.fhirID).sizeBytes == 8_500_000)
        try await node.stop()
    }

    /// An upgrade rebuilds the index, and one lost version must not stop the node.
    @Test func indexRebuildSkipsALostVersion() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        func write(_ year: Int) async throws -> WriteOutcome {
            let body = #"{"resourceType":"Patient","id":"a","birthDate":"\#(year)"}"#
            return try await node.node.records.update(
                type: "Patient", id: "a", body: Array(body.utf8), node.request())
        }
        _ = try await write(1980)
        let lost = try #require(try await write(1981).row)
        try await node.node.vault.lose(lost.locator)
        try await node.stop()
        try FileManager.default.removeItem(atPath: node.directory.index)
        node = try await TestNode(folder.path)
        #expect(
            try await node.node.records.read(type: "Patient", id: "a", for: .rule).row.version == 1)
        #expect(node.node.lostVersions == 1)
        // The ledger has the lost one all the same.
        #expect(try await write(1982).row?.version == 3)
        try await node.stop()
    }

    private static func open(_ directory: DataDirectory) throws -> Recovery {
        try Recovery(
            NodeConfiguration(directory: directory), try NodeIdentity.open(directory),
            channel: CairnNode.channel, contracts: .standard)
    }
}
