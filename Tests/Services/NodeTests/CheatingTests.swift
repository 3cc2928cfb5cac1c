import Contracts
import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
@testable import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import Ordering
import RecordStore
@testable import Replication
import Testing

@Suite("A node that orders and shows two histories", .features, .timeLimit(.minutes(5)))
struct CheatingTests {
    private func cut(_ nodes: TwoNodes) async throws {
        nodes.link.isUp = false
        try await TwoNodes.eventually("the link is noticed") {
            nodes.node.follower?.status.isConnected == false
        }
    }

    /// The first node goes on from an older copy of its own data, with its own keys.
    private func cheat(
        _ nodes: TwoNodes, after: Int, instead: Int, asStranger: Bool = false
    ) async throws -> (copy: TestNode, fork: UInt64) {
        try await nodes.agree()
        try await cut(nodes)
        try await nodes.first.stop()
        let copyPath = nodes.folder.path + "/copy"
        try FileManager.default.copyItem(atPath: nodes.first.directory.path, toPath: copyPath)
        let honest = try await TestNode(nodes.first.directory.path)
        nodes.link.leader = honest.node
        nodes.link.isUp = true
        try await nodes.connect()
        let fork = honest.node.engine.head.tip.height
        for number in 0..<after {
            _ = try await honest.node.records.create(
                type: "Patient", body: TestNode.patient("True \(number)"), honest.request())
        }
        try await TwoNodes.eventually("the second follows") {
            nodes.node.engine.head.tip.hash == honest.node.engine.head.tip.hash
        }
        try await cut(nodes)
        try await honest.stop()
        let copy = try await TestNode(copyPath)
        for number in 0..<instead {
            _ = try await copy.node.records.create(
                type: "Patient", body: TestNode.patient("False \(number)"), copy.request())
        }
        nodes.link.leader = copy.node
        nodes.link.isStrange = asStranger
        nodes.link.isUp = true
        return (copy, fork)
    }

    @Test(arguments: [(3, 2), (3, 3), (2, 6)])
    func isCaughtWithEvidence(_ after: Int, _ instead: Int) async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let (copy, fork) = try await cheat(nodes, after: after, instead: instead)
        try await TwoNodes.eventually("the second halts") { nodes.node.engine.halted != nil }
        let halted = try #require(nodes.node.engine.halted)
        #expect(halted.message.contains("signed two histories"), "\(halted.message)")
        let files = try FileManager.default.contentsOfDirectory(atPath: nodes.directory.evidence)
        let name = try #require(files.first)
        let bytes = [UInt8](
            try Data(contentsOf: URL(filePath: nodes.directory.evidence + "/" + name)))
        let evidence = try Evidence(file: bytes)
        #expect(evidence.first.header.height > fork)
        let identity = copy.node.identity
        let key = try SigningKey.ed25519(identity.keys.stamp).publicKey()
        let notes = [copy.node.checkpoints.logKey, copy.node.checkpoints.memberKey]
        #expect(
            try evidence.shows(stampKeys: [key], noteKeys: notes).contains(
                "height \(evidence.first.header.height)"))
        // Under another key, and with any byte altered, it shows nothing.
        let other = try SigningKey.ed25519(.init()).publicKey()
        #expect(throws: Evidence.Problem.unsigned) {
            try evidence.shows(stampKeys: [other], noteKeys: [])
        }
        for position in stride(from: 20, to: bytes.count, by: 7) {
            var altered = bytes
            altered[position] ^= 1
            let read = try? Evidence(file: altered)
            #expect(
                read.flatMap { try? $0.shows(stampKeys: [key], noteKeys: notes) } == nil
                    || read?.network != evidence.network, "byte \(position)")
        }
        try await nodes.stopSecond()
        try await copy.stop()
    }

    /// Blocks come from whoever answers. One with a stolen stamp key, and no more, stops nobody.
    @Test func aStrangerWithItsStampKeyHaltsNobody() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let (copy, _) = try await cheat(nodes, after: 2, instead: 2, asStranger: true)
        try await TwoNodes.eventually("the stranger is named") {
            nodes.node.follower?.status.problem?.contains("a stranger answers") == true
        }
        #expect(nodes.node.engine.halted == nil)
        #expect(!FileManager.default.fileExists(atPath: nodes.directory.evidence))
        nodes.link.isStrange = false
        try await TwoNodes.eventually("the second halts") { nodes.node.engine.halted != nil }
        try await nodes.stopSecond()
        try await copy.stop()
    }

    /// Nor does one without any key: whoever has a receipt has a header that is signed.
    @Test func aSignedHeaderWithAnotherBatchHaltsNobody() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await cut(nodes)
        let leader = nodes.first.node
        _ = try await leader.records.create(
            type: "Patient", body: TestNode.patient("True"), nodes.first.request())
        let next = nodes.node.engine.ordering.status.nextHeight
        let headerBytes = try #require(try leader.reader.headerBytes(next))
        let message = BlockMessage(
            head: try SignedHeader(
                headerBytes: headerBytes, node: leader.identity.node,
                signingWith: .ed25519(leader.identity.keys.stamp)),
            block: Block(
                headerBytes: headerBytes,
                batchBytes: Batch(timeMs: 1, seal: .now, submissions: []).bytes, refusals: []))
        let follower = try #require(nodes.node.follower)
        // Without the length before it.
        let bytes = Array(message.framed.dropFirst(4))
        await #expect(throws: NodeError.self) { try await follower.take(bytes) }
        nodes.link.isUp = true
        try await nodes.agree()
        #expect(nodes.node.engine.halted == nil)
        try await nodes.stop()
    }

    /// Its blocks are one history, and a checkpoint that it signs is another.
    @Test func aCheckpointOfAnotherLogIsCaughtWithEvidence() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        let cheat = nodes.first.node
        let own = try cheat.finality.newest()
        let key = SigningKey.ed25519(cheat.identity.keys.checkpoint)
        let logKey = cheat.checkpoints.logKey
        let memberKey = cheat.checkpoints.memberKey
        var other = Checkpoint(origin: own.origin, size: own.size, root: .sha256([1]))
        other.signatures = [
            try logKey.sign(other, timeSeconds: 1, with: key),
            try memberKey.sign(other, timeSeconds: 1, with: key),
        ]
        nodes.link.checkpoint = other.note
        try await TwoNodes.eventually("the second halts") { nodes.node.engine.halted != nil }
        let halted = try #require(nodes.node.engine.halted)
        let height = nodes.node.engine.head.tip.height
        #expect(halted.message.contains("halted at height \(height): the ordering node signed"))
        let path = nodes.directory.evidence + "/height-\(height).evidence"
        let bytes = [UInt8](try Data(contentsOf: URL(filePath: path)))
        let evidence = try Evidence(file: bytes)
        guard case .checkpoint(let kept, _) = evidence.contradiction else {
            Testing.Issue.record("\(evidence)")
            return
        }
        // One line convicts; the other would be bytes that anyone could alter.
        #expect(kept.signatures == [other.signatures[0]])
        let stampKey = try SigningKey.ed25519(cheat.identity.keys.stamp).publicKey()
        let keys = [logKey, memberKey]
        #expect(
            try evidence.shows(stampKeys: [stampKey], noteKeys: keys).contains("height \(height)"))
        #expect(throws: Evidence.Problem.unsigned) {
            try evidence.shows(stampKeys: [stampKey], noteKeys: [memberKey])
        }
        for position in 20..<bytes.count {
            var altered = bytes
            altered[position] ^= 1
            let read = try? Evidence(file: altered)
            #expect(
                read.flatMap { try? $0.shows(stampKeys: [stampKey], noteKeys: keys) } == nil
                    || read?.network != evidence.network
                    || read?.first.node != evidence.first.node, "byte \(position)")
        }
        try await nodes.stop()
    }

    /// A node that claims to be ahead must show a signed header, or any member could halt the rest.
    @Test func followerCannotHaltTheOrdererWithoutEvidence() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let leader = nodes.first.node
        let member = nodes.node.identity.member
        let peer = try required(leader.peers.nodes().first { $0.member == member })
        try leader.noteFollower(peer, from: 1 << 40)
        // That it has.
        let newest = try SignedHeader(
            headerBytes: leader.engine.head.headerBytes, node: leader.identity.node,
            signingWith: .ed25519(leader.identity.keys.stamp))
        #expect(throws: PeerRefusal.self) {
            try leader.take(lost: Wire.encode(newest.wire), from: peer)
        }
        #expect(leader.engine.halted == nil)
        try await nodes.stop()
    }

    /// A member may submit a signature line before the log signs. Taken as the log's, it would keep
    /// all others from cosigning.
    @Test func memberCannotPreemptTheLogsCheckpointSignature() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        try await cut(nodes)
        let leader = nodes.first.node
        let member = nodes.node
        _ = try await leader.records.create(
            type: "Patient", body: TestNode.patient("True"), nodes.first.request())
        let size = leader.engine.head.tip.log.size
        let root = try #require(try leader.finality.root(size: size))
        var note = Checkpoint(origin: leader.checkpoints.origin, size: size, root: root)
        note.signatures = [
            try member.checkpoints.logKey.sign(
                note, timeSeconds: 0, with: .ed25519(member.identity.keys.checkpoint))
        ]
        try leader.take(note: note.note)
        nodes.link.isUp = true
        #expect(try await leader.finality.wait(covering: size - 1, atMostMs: 20_000) != nil)
        try await nodes.stop()
    }

    /// A node that lost its newest blocks has not contradicted itself; it is not followed either.
    @Test func lostBlocksAreNotEvidence() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let (copy, _) = try await cheat(nodes, after: 2, instead: 0)
        try await TwoNodes.eventually("the loss is named") {
            nodes.node.follower?.status.problem?.contains("has lost blocks") == true
        }
        #expect(nodes.node.engine.halted == nil)
        #expect(!FileManager.default.fileExists(atPath: nodes.directory.evidence))
        try await nodes.stopSecond()
        try await copy.stop()
    }
}
