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
import Testing

/// Which times the ordering node vouches for itself, and which time a final checkpoint has.
@Suite("Time of checkpoints", .features, .timeLimit(.minutes(5)))
struct DriftTests {
    private func write(_ node: TestNode, _ name: String) async throws {
        _ = try await node.node.records.create(
            type: "Patient", body: TestNode.patient(name), node.request())
    }

    /// Its clock is set back by more than the bound: blocks go on a millisecond after each other,
    /// in what is the future by then.
    @Test func theOrderingNodeDoesNotCosignItsOwnFuture() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let node = try await TestNode(folder.path + "/node", clock: { clock.now() })
        try await write(node, "First")
        let key = node.node.checkpoints.memberKey
        let log = node.node.checkpoints.logKey
        #expect(key.verify(try node.node.finality.newest()) != nil)
        clock.set(-30_000)
        try await write(node, "Within the bound")
        try await TwoNodes.eventually("it is cosigned") {
            let newest = try node.node.finality.newest()
            return newest.size == node.node.engine.head.tip.log.size && key.verify(newest) != nil
        }
        clock.set(-89_000)
        try await write(node, "Beyond it")
        let size = node.node.engine.head.tip.log.size
        try await TwoNodes.eventually("the log itself signs on") {
            let newest = try node.node.finality.newest()
            return newest.size == size && log.verify(newest) != nil
        }
        #expect(key.verify(try node.node.finality.newest()) == nil)
        #expect(try await node.node.finality.wait(covering: size - 1, atMostMs: 300) == nil)
        clock.set(0)
        #expect(try await node.node.finality.wait(covering: size - 1, atMostMs: 5_000) != nil)
        try await node.stop()
    }

    /// A machine may begin hours ahead until it is told the time. One block of then would keep
    /// everybody from writing for as long.
    @Test func aClockThatWasHoursAheadEndsNoWrites() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let node = try await TestNode(folder.path + "/node", clock: { clock.now() })
        clock.set(3 * 3_600_000)
        try await write(node, "Ahead")
        clock.set(0)
        try await write(node, "Afterwards")
        try await node.stop()
    }

    /// A block from the far future would shut out all that comes after it, for ever.
    @Test func nothingIsOrderedByAClockThatIsDecadesAhead() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let node = try await TestNode(folder.path + "/node", clock: { clock.now() })
        try await write(node, "Before")
        clock.set(20 * 365 * 86_400_000)
        await #expect {
            try await write(node, "Meanwhile")
        } throws: { error in
            (error as? NodeError)?.code == .unavailable
        }
        clock.set(0)
        try await write(node, "Afterwards")
        try await node.stop()
    }

    /// A member's clock says what it likes; what it says of the far future counts for nothing.
    @Test func aCosignatureFromTheFarFutureIsDropped() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        try await write(node, "Cosigned")
        let finality = node.node.finality
        let signer = node.node.checkpoints
        let size = node.node.engine.head.tip.log.size
        let root = try #require(try finality.root(size: size))
        let plain = Checkpoint(origin: signer.origin, size: size, root: root)
        let key = SigningKey.ed25519(node.node.identity.keys.checkpoint)
        let now = TestNode.clock() / 1_000
        let ahead: [UInt64] = [.max, .max / 1_000, now + 3_600]
        for seconds in ahead {
            var line = plain
            line.signatures = [
                try signer.memberKey.sign(plain, timeSeconds: seconds, with: key)
            ]
            #expect(signer.memberKey.verify(line) == seconds)
            try finality.add(line)
        }
        // Of many lines of one key the last is checked, and no other.
        let other = Checkpoint(origin: signer.origin, size: size + 1, root: root)
        var many = plain
        many.signatures = try [plain, other].map {
            try signer.memberKey.sign($0, timeSeconds: 1, with: key)
        }
        try finality.add(many)
        try await TwoNodes.eventually("its own line is there, with its own time") {
            let newest = try finality.newest()
            return newest.size >= size && signer.memberKey.verify(newest) != nil
        }
        let seconds = try #require(signer.memberKey.verify(try finality.newest()))
        #expect(seconds > 1 && seconds < now + 600)
        #expect(try finality.cosignedTime()?.seconds == seconds)
        try await node.stop()
    }

    @Test func aFinalCheckpointHasTheMedianOfItsMembersTimes() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        // The second is half a minute ahead: within the bound.
        nodes.clocks.set(firstMs: 0, secondMs: 30_000)
        _ = try await nodes.first.node.records.create(
            type: "Patient", body: TestNode.patient("Timed"), nodes.first.request())
        let size = nodes.first.node.engine.head.tip.log.size
        #expect(
            try await nodes.first.node.finality.wait(covering: size - 1, atMostMs: 20_000) != nil)
        let (covered, seconds) = try #require(try nodes.first.node.finality.cosignedTime())
        #expect(covered >= size)
        // Of two, the time by which both had signed: the second's.
        let now = TestNode.clock() / 1_000
        #expect((now + 15...now + 45).contains(seconds))
        try await nodes.stop()
    }
}
