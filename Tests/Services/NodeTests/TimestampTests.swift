import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Replication
import Synchronization
import TestSupport
import Testing

/// When a node asks for timestamps, what it keeps, and what happens while none come. The authority
/// is `openssl ts`; between it and the node stands, in place of a network, a line that can be cut.
@Suite(
    "Timestamps", .features, .timeLimit(.minutes(5)), .serialized,
    .enabled(if: StampingAuthority.isThere, Comment(rawValue: StampingAuthority.absence)))
struct TimestampTests {
    private func open(
        _ folder: TestFolder, _ line: TimestampLine, _ clock: HandClock, required: Bool
    ) async throws -> TestNode {
        let plan = try line.plan(required: required)
        return try await TestNode(
            folder.path + "/node", clock: { clock.now() }, outside: line.transport,
            configure: { $0.timestamps = plan })
    }

    private func write(_ node: TestNode, _ name: String) async throws {
        _ = try await node.node.records.create(
            type: "Patient", body: TestNode.patient(name), node.request())
    }

    private func stamped(_ node: TestNode) async throws {
        try await TwoNodes.eventually("all is stamped", seconds: 60) {
            let size = node.node.timestamps.sizes(below: .max, atMost: 1).first ?? 0
            return size >= node.node.engine.head.tip.log.size
        }
    }

    @Test func checkpointsAreTimestampedAndTheTokensPersist() async throws {
        let folder = try TestFolder()
        let line = try TimestampLine()
        var node = try await open(folder, line, HandClock(), required: true)
        try await write(node, "First")
        try await stamped(node)
        let sizes = node.node.timestamps.sizes(below: .max, atMost: 10)
        let size = try #require(sizes.first)
        #expect(size >= node.node.engine.head.tip.log.size)
        func check(_ node: TestNode) async throws {
            let kept = try #require(try node.node.timestamps.kept(size))
            let text = try #require(String(validating: kept.note, as: UTF8.self))
            let checkpoint = try Checkpoint(note: text)
            #expect(checkpoint.size == size)
            #expect(node.node.checkpoints.memberKey.verify(checkpoint) != nil)
            let authority = try TimestampAuthority(pem: try line.authority.root())
            let timestamp = try await authority.check(
                kept.response, of: Digest.sha256(kept.note))
            #expect(timestamp.timeMs + 60_000 > TestNode.clock())
            #expect(try node.node.timestamps.kept(size + 1) == nil)
        }
        try await check(node)
        try await node.stop()
        // And is there after a restart, without the authority.
        line.set("silent")
        node = try await open(folder, line, HandClock(), required: true)
        #expect(node.node.timestamps.sizes(below: .max, atMost: 10) == sizes)
        try await check(node)
        try await node.stop()
    }

    @Test func overdueRequiredTimestampStopsWrites() async throws {
        let folder = try TestFolder()
        let line = try TimestampLine()
        let clock = HandClock()
        let node = try await open(folder, line, clock, required: true)
        try await write(node, "Stamped")
        try await stamped(node)
        line.set("silent")
        // While all is covered, any time may pass.
        clock.set(25_000)
        try await write(node, "Not stamped")
        clock.set(40_000)
        try await write(node, "Within the window")
        clock.set(50_000)
        let status = try #require(try node.node.timestamps.status())
        #expect(status.isLate && status.isClosed && status.pendingMs > 20_000)
        await #expect {
            try await write(node, "Too late")
        } throws: { error in
            (error as? NodeError)?.code == .unavailable
                && (error as? NodeError)?.message.contains("timestamp") == true
        }
        #expect(throws: Never.self) { try node.node.head() }
        line.set("good")
        // The authority's clock is this machine's: the node's must be near it.
        clock.set(0)
        try await stamped(node)
        try await write(node, "Goes on")
        try await node.stop()
    }

    /// Nobody waits until a clock that was ahead is there once more.
    @Test func aClockThatWasAheadEndsNoWrites() async throws {
        let folder = try TestFolder()
        let line = try TimestampLine()
        let clock = HandClock()
        line.set("silent")
        let node = try await open(folder, line, clock, required: true)
        try await write(node, "Not stamped")
        clock.set(86_400_000)
        let before = try #require(try node.node.timestamps.status()).failures
        // The first may have begun earlier.
        try await TwoNodes.eventually("it was asked meanwhile", seconds: 60) {
            try #require(try node.node.timestamps.status()).failures > before + 1
        }
        clock.set(0)
        line.set("good")
        try await stamped(node)
        try await write(node, "Goes on")
        try await node.stop()
    }

    /// Its oldest blocks are headers alone, and count like any other.
    @Test func overdueTimestampAlsoStopsANodeStartedFromASnapshot() async throws {
        let folder = try TestFolder()
        let line = try TimestampLine()
        let clock = HandClock()
        clock.set(-SnapshotStage.beyondWindowMs)
        let node = try await TestNode(folder.path + "/node", clock: { clock.now() })
        try await write(node, "Old")
        clock.set(0)
        try await write(node, "New")
        let snapshot = try await SnapshotStage.export(node.node)
        try await node.stop()
        let copy = try SnapshotStage.copy(
            of: node.directory, beginningWith: snapshot, at: folder.path + "/begun")
        line.set("silent")
        let plan = try line.plan(required: true)
        let begun = try await TestNode(
            copy.path, clock: { clock.now() }, outside: line.transport,
            configure: { $0.timestamps = plan })
        #expect(try begun.node.reader.block(0) == nil)
        let status = try #require(try begun.node.timestamps.status())
        #expect(status.isClosed && status.pendingMs >= UInt64(SnapshotStage.beyondWindowMs))
        await #expect(throws: NodeError.self) { try await write(begun, "Too late") }
        line.set("good")
        try await stamped(begun)
        try await write(begun, "Goes on")
        try await begun.stop()
    }

    @Test func overdueOptionalTimestampOnlyWarns() async throws {
        let folder = try TestFolder()
        let line = try TimestampLine()
        let clock = HandClock()
        line.set("error")
        let node = try await open(folder, line, clock, required: false)
        try await write(node, "First")
        clock.set(30_000)
        try await write(node, "Second")
        try await TwoNodes.eventually("it was asked") {
            try node.node.timestamps.status()?.problem?.contains("500") == true
        }
        let status = try #require(try node.node.timestamps.status())
        #expect(status.isLate && !status.isClosed && status.failures > 0)
        #expect(node.node.timestamps.sizes(below: .max, atMost: 10).isEmpty)
        try await node.stop()
    }

    @Test(arguments: [
        ("nonce", "wrong-nonce"), ("imprint", "wrong-imprint"), ("expired", "untrusted"),
        ("foreign", "untrusted"), ("refused", "refused"), ("garbage", "malformed"),
    ])
    func invalidTimestampIsNotStored(mode: String, reason: String) async throws {
        let folder = try TestFolder()
        let line = try TimestampLine()
        line.set(mode)
        let node = try await open(folder, line, HandClock(), required: false)
        try await TwoNodes.eventually("it is refused", seconds: 60) {
            try node.node.timestamps.status()?.problem?.hasPrefix(reason) == true
        }
        #expect(node.node.timestamps.sizes(below: .max, atMost: 10).isEmpty)
        try await node.stop()
    }

    @Test func timestampFarFromTheNodesClockIsRefused() async throws {
        let folder = try TestFolder()
        let line = try TimestampLine()
        let clock = HandClock()
        clock.set(-90_000)
        let node = try await open(folder, line, clock, required: false)
        try await TwoNodes.eventually("it is refused", seconds: 60) {
            try node.node.timestamps.status()?.problem?.hasPrefix("wrong-time") == true
        }
        clock.set(0)
        try await stamped(node)
        try await node.stop()
    }
}
