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
import Testing

/// A node that follows and is behind: for a day, because its machine stood still, or because the
/// clocks differ.
@Suite("Lag of a node that follows", .features, .timeLimit(.minutes(5)))
struct LagTests {
    private static let day: Int64 = 86_400_000
    /// Beyond the genesis' bound of a minute.
    private static let beyond: Int64 = 90_000

    private func write(_ nodes: TwoNodes, _ count: Int) async throws {
        for number in 0..<count {
            _ = try await nodes.first.node.records.create(
                type: "Patient", body: TestNode.patient("First \(number)"),
                nodes.first.request())
        }
    }

    /// Waits until the first node's head is cosigned by both.
    private func final(_ nodes: TwoNodes, atMostMs ms: Int = 20_000) async throws -> Bool {
        let size = nodes.first.node.engine.head.tip.log.size
        return try await nodes.first.node.finality.wait(covering: size - 1, atMostMs: ms) != nil
    }

    /// The second sees the jump of its clock as a silence and connects again; then the stream is
    /// live.
    private func afterJump(_ nodes: TwoNodes) async throws {
        try await TwoNodes.eventually("the silence is noticed") {
            nodes.node.follower?.status.problem?.contains("nothing was received") == true
        }
        try await nodes.connect()
    }

    @Test func aDayBehindItCatchesUpAgreesAndCosigns() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        try await nodes.stopSecond()
        let before = nodes.first.node.engine.head.tip.height
        try await write(nodes, 150)
        #expect(nodes.first.node.engine.head.tip.height >= before + 150)
        nodes.clocks.set(firstMs: LagTests.day, secondMs: LagTests.day)
        try await nodes.startSecond()
        try await nodes.agree()
        #expect(try await final(nodes))
        try await nodes.connect()
        #expect(nodes.node.follower?.status.blocksBehind == 0)
        // And goes on, a day later.
        _ = try await nodes.node.records.create(
            type: "Patient", body: TestNode.patient("Later"), nodes.request())
        #expect(try await final(nodes))
        try await nodes.stop()
    }

    /// Has the first node make a block at these clocks, and sees that the second applies it and
    /// does not cosign it.
    private func writeOutsideTheBound(
        _ nodes: TwoNodes, firstMs: Int64, secondMs: Int64
    ) async throws {
        try await nodes.connect()
        try await nodes.agree()
        #expect(try await final(nodes))
        nodes.clocks.set(firstMs: firstMs, secondMs: secondMs)
        if secondMs > 0 { try await afterJump(nodes) }
        nodes.clocks.freeze()
        try await write(nodes, 1)
        try await nodes.agree()
        // Enough for the first node's next checkpoint, which the second is shown.
        nodes.clocks.set(firstMs: firstMs + 500, secondMs: secondMs + 500)
        let head = nodes.first.node.engine.head.tip.log.size
        #expect(try nodes.first.node.finality.newest().size == head)
        #expect(try await !final(nodes, atMostMs: 2_000))
        #expect(nodes.node.engine.halted == nil)
        nodes.clocks.thaw()
    }

    /// It is cosigned once its time has come, by the second node's clock.
    @Test func aBlockFromTheFutureIsCosignedInItsTime() async throws {
        let nodes = try await TwoNodes()
        try await writeOutsideTheBound(nodes, firstMs: LagTests.beyond, secondMs: 0)
        #expect(nodes.node.follower?.status.misdated.count == 0)
        let ahead = LagTests.beyond + 500
        nodes.clocks.set(firstMs: ahead, secondMs: ahead)
        try await afterJump(nodes)
        try await write(nodes, 1)
        #expect(try await final(nodes))
        try await nodes.stop()
    }

    /// A block that comes at once and is dated long ago. The next one in time is cosigned, and
    /// covers it: it stays known.
    @Test func aBlockFromThePastIsNotCosignedAndStaysKnown() async throws {
        let nodes = try await TwoNodes()
        try await writeOutsideTheBound(nodes, firstMs: 0, secondMs: LagTests.beyond)
        #expect(nodes.node.follower?.status.isNewestMisdated == true)
        let height = nodes.node.engine.head.tip.height
        let ahead = LagTests.beyond + 500
        nodes.clocks.set(firstMs: ahead, secondMs: ahead)
        try await write(nodes, 1)
        #expect(try await final(nodes))
        let status = try #require(nodes.node.follower?.status)
        #expect(!status.isNewestMisdated && status.misdated.count >= 1)
        #expect(status.misdated.newest.map { $0.height <= height } == true)
        try await nodes.stop()
    }

    /// A block that waits in transit while a machine is paused is not treated as backdated.
    @Test func blocksDelayedInTransitAreCosigned() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        nodes.link.passes = 0
        try await write(nodes, 1)
        nodes.clocks.set(firstMs: LagTests.beyond, secondMs: LagTests.beyond)
        nodes.link.passes = .max
        try await nodes.agree()
        #expect(try await final(nodes))
        try await nodes.stop()
    }

    /// Blocks that arrive faster than the node applies them are not treated as backdated.
    @Test func slowFollowerCosignsItsBacklog() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        nodes.link.passes = 0
        nodes.clocks.freeze()
        try await write(nodes, 60)
        for step in 1...14 {
            let ms = Int64(step) * 6_000
            nodes.clocks.set(firstMs: ms, secondMs: ms)
            let now = nodes.clocks.second()
            nodes.link.passes = 1
            try await TwoNodes.eventually("a message is taken") {
                nodes.node.follower?.status.heardMs ?? 0 >= now
            }
        }
        #expect(nodes.node.follower?.status.isConnected == true)
        nodes.link.passes = .max
        try await nodes.agree()
        nodes.clocks.thaw()
        #expect(try await final(nodes))
        try await nodes.stop()
    }

    /// It is on its way for longer than anybody may be silent, and would be each time anew.
    @Test func aLargeBlockComesOverASlowConnection() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        nodes.clocks.freeze()
        // 12 kB a second.
        nodes.link.onTheWay = { [clocks = nodes.clocks] in clocks.pass(Int64($0 / 12)) }
        let node = nodes.first.node
        let now = nodes.clocks.first()
        var random = SystemRandomNumberGenerator()
        let intent = try ReceivedIntent(
            bytes: Intent(
                network: node.engine.network, channel: node.engine.channel,
                author: node.identity.node, notBeforeMs: now - 30_000, notAfterMs: now + 120_000,
                nonce: Identifier(using: &random), contract: "records", contractVersion: 1,
                command: [UInt8](repeating: 1, count: 400_000)
            ).bytes)
        let stamp = try EStamp(
            intent: intent.id, purpose: .author, signingWith: .ed25519(node.identity.keys.stamp))
        let made = try await node.engine.submit(
            UnverifiedTransaction(intent, stamps: [stamp], attachment: Attachment()))
        // A block has it all the same.
        #expect(made.refusal != nil)
        try await nodes.agree()
        #expect(nodes.clocks.first() > now + 30_000)
        nodes.link.onTheWay = nil
        nodes.clocks.thaw()
        try await nodes.stop()
    }

    /// Where blocks are made faster than they come, each checkpoint is ahead of them.
    @Test func constantlyLaggingFollowerStillCosigns() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        nodes.clocks.freeze()
        nodes.link.passes = 0
        let leader = nodes.first.node
        let before = nodes.node.engine.head.tip.log.size
        func seen() throws -> UInt64 {
            try nodes.link.seen.map { try Checkpoint(note: $0).size } ?? 0
        }
        try await write(nodes, 1)
        // Enough for the first node's next checkpoint.
        nodes.clocks.set(firstMs: 500, secondMs: 500)
        try await TwoNodes.eventually("a checkpoint is ahead of it") { try seen() > before }
        let size = try seen()
        try await write(nodes, 1)
        nodes.clocks.set(firstMs: 1_000, secondMs: 1_000)
        // Whoever gives up in that time sees a newer one next, which is ahead as well.
        try await Task.sleep(for: .seconds(6))
        while nodes.node.engine.head.tip.log.size < size {
            nodes.link.passes = 1
            try await TwoNodes.eventually("a message passes") { nodes.link.passes == 0 }
            try await Task.sleep(for: .milliseconds(100))
        }
        #expect(try await leader.finality.wait(covering: size - 1, atMostMs: 10_000) != nil)
        nodes.link.passes = .max
        nodes.clocks.thaw()
        try await nodes.agree()
        try await nodes.stop()
    }

    @Test func bothSidesSayHowFarItIsBehind() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        #expect(try await final(nodes))
        let second = nodes.node.identity.member
        let first = nodes.first.node.identity.member
        #expect(try nodes.first.node.finality.blocksBehind() == [first: 0, second: 0])
        nodes.link.isUp = false
        try await TwoNodes.eventually("the link is noticed") {
            nodes.node.follower?.status.isConnected == false
        }
        nodes.clocks.set(firstMs: 30_000, secondMs: 30_000)
        try await write(nodes, 20)
        // Its checkpoint is at most a tenth of a second old, and then of this block.
        try await TwoNodes.eventually("the first node cosigned its head") {
            try nodes.first.node.finality.blocksBehind() == [first: 0, second: 20]
        }
        nodes.clocks.freeze()
        // Of the stream the first message comes, which says where the other stands.
        nodes.link.passes = 1
        nodes.link.isUp = true
        try await TwoNodes.eventually("the second hears how far it is behind") {
            nodes.node.follower?.status.blocksBehind == 20
        }
        let status = try #require(nodes.node.follower?.status)
        #expect(!status.isConnected)
        #expect(status.msBehind ?? 0 >= 29_000, "\(status)")
        nodes.clocks.thaw()
        nodes.link.passes = .max
        try await nodes.agree()
        try await nodes.connect()
        #expect(nodes.node.follower?.status.blocksBehind == 0)
        #expect(nodes.node.follower?.status.msBehind == 0)
        #expect(try await final(nodes))
        #expect(try nodes.first.node.finality.blocksBehind() == [first: 0, second: 0])
        try await nodes.stop()
    }
}
