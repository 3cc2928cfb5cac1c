import ClientKit
import Contracts
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Replication
import Synchronization
import Testing

/// What a node hands out for a comparison, taken apart to be altered.
private struct AuditParts {
    var head: WireAuditHead
    var blocks: [[UInt8]]
    /// What the auditor has from elsewhere.
    var known: AuditDiff.Known

    init(_ node: CairnNode, from: AuditSource.Place, known: AuditDiff.Known) async throws {
        let bytes = Mutex<[UInt8]>([])
        try await node.audit.range(from: from, to: .newest).run { piece in
            bytes.withLock { $0 += piece }
        }
        var frames = FrameReader(bytesMax: AuditDiff.messageBytesMax)
        let messages = try frames.add(bytes.withLock { $0 })
        head = try Wire.decode(
            WireAuditHead.self, from: try #require(messages.first), what: "audit",
            limitBytes: AuditDiff.messageBytesMax)
        blocks = Array(messages.dropFirst())
        self.known = known
    }

    func compared() throws -> AuditReport {
        var diff = try AuditDiff(head: Wire.encode(head), known: known)
        for block in blocks { try diff.add(block) }
        return try diff.finish()
    }

    /// Changes the first block that accepted a transaction.
    mutating func alter(_ change: (Block, Header) throws -> Block) throws {
        for place in blocks.indices {
            let block = try Block(bytes: blocks[place])
            let header = try Header(bytes: block.headerBytes)
            guard header.acceptedCount > 0 else { continue }
            blocks[place] = try change(block, header).bytes
            return
        }
        throw CocoaError(.featureUnsupported)
    }

    /// Changes the newer state's note.
    mutating func alterNote(_ change: (inout Checkpoint) -> Void) throws {
        var note = try Checkpoint(note: String(decoding: head.checkpoint, as: UTF8.self))
        change(&note)
        head.checkpoint = Data(note.note.utf8)
    }
}

/// What a malicious node could send to somebody who compares two states of its log: each is refused
/// by its own reason.
@Suite("Forged comparisons", .features, .timeLimit(.minutes(5)))
struct AuditForgeryTests {
    private typealias Forgery = (String, AuditRefusal.Reason, (inout AuditParts) throws -> Void)

    private static var heads: [Forgery] {
        [
            ("another genesis is trusted", .otherLog, { $0.known.trust = .genesis([1]) }),
            ("the channel", .otherLog, { $0.head.channel = "other" }),
            (
                "a newer checkpoint of another log", .otherLog,
                { $0.known.to = Checkpoint(origin: "log.example/x", size: 9, root: .zero) }
            ),
            (
                "the older state's header", .damaged,
                { $0.head.fromHeader = Data(try Block(bytes: $0.blocks[0]).headerBytes) }
            ),
            ("a hash of the older log", .fork, { $0.head.edge[0][0] ^= 1 }),
            ("a hash too few", .damaged, { $0.head.edge.removeLast() }),
            ("an admission's path", .damaged, { $0.head.membership[0].path[0][0] ^= 1 }),
            // One of two members would be a quorum of those that are left.
            ("an admission left out", .damaged, { $0.head.membership = [] }),
            ("heights that go back", .damaged, { $0.head.toHeight = $0.head.fromHeight - 1 }),
            ("a height that is not sent", .damaged, { $0.head.toHeight += 1 }),
            (
                "a height that none can follow", .damaged,
                { parts in
                    var header = try Header(bytes: [UInt8](parts.head.fromHeader))
                    header.height = .max
                    parts.head.fromHeader = Data(header.bytes)
                    parts.head.fromHeight = .max
                    parts.head.toHeight = .max
                }
            ),
        ]
    }

    private static var blocks: [Forgery] {
        [
            ("a block left out", .fork, { $0.blocks.remove(at: 0) }),
            ("two blocks exchanged", .fork, { $0.blocks.swapAt(0, 1) }),
            ("the answer cut short", .damaged, { $0.blocks.removeLast() }),
            ("a block more", .fork, { $0.blocks.append($0.blocks[0]) }),
            ("a block cut short", .damaged, { $0.blocks[1].removeLast() }),
            (
                "a batch", .blockMismatch,
                { parts in
                    try parts.alter { block, _ in
                        var batch = try Batch(bytes: block.batchBytes)
                        batch.timeMs += 1
                        return Block(
                            headerBytes: block.headerBytes, batchBytes: batch.bytes,
                            refusals: block.refusals)
                    }
                }
            ),
            (
                "an accepted transaction shown as refused", .blockMismatch,
                { parts in
                    try parts.alter { block, _ in
                        Block(
                            headerBytes: block.headerBytes, batchBytes: block.batchBytes,
                            refusals: [Block.Refusal(index: 0, reason: "expired")])
                    }
                }
            ),
            (
                "the same under a header that fits", .fork,
                { parts in try parts.alter(AuditForgeryTests.refused) }
            ),
            (
                "the newest header", .fork,
                { parts in
                    let block = try Block(bytes: try #require(parts.blocks.last))
                    var header = try Header(bytes: block.headerBytes)
                    header.timeMs += 1
                    parts.blocks[parts.blocks.count - 1] =
                        Block(
                            headerBytes: header.bytes, batchBytes: block.batchBytes,
                            refusals: block.refusals
                        ).bytes
                }
            ),
        ]
    }

    private static var signatures: [Forgery] {
        [
            (
                "one cosignature less", .notTrusted,
                { try $0.alterNote { note in note.signatures.removeLast() } }
            ),
            ("no checkpoint", .notTrusted, { $0.head.checkpoint = Data() }),
            (
                "one cosignature less on the older one", .notTrusted,
                { $0.known.from?.signatures.removeLast() }
            ),
            (
                "keys of strangers", .notTrusted,
                { parts in
                    let key = [UInt8](repeating: 7, count: 32)
                    parts.known.trust = .keys([
                        NoteKey(name: "x", algorithm: .cosignature, publicKey: key)
                    ])
                }
            ),
            (
                "another newer checkpoint", .fork,
                { parts in
                    let from = try #require(parts.known.from)
                    parts.known.to = Checkpoint(
                        origin: from.origin, size: from.size + 2, root: .zero)
                }
            ),
        ]
    }

    /// The block with all that it accepted refused, roots and counts included.
    private static func refused(_ block: Block, _ header: Header) throws -> Block {
        let accepted = try SnapshotBlock.contents(block, header, firstLeaf: 0).accepted
        let leaves = accepted.map { Block.Refusal.leaf(id: $0.id, reason: "expired") }
        var changed = header
        changed.acceptedCount = 0
        changed.acceptedRoot = MerkleTree(leaves: []).root
        changed.refusedCount = accepted.count
        changed.refusedRoot = MerkleTree(leaves: leaves).root
        return Block(
            headerBytes: changed.bytes, batchBytes: block.batchBytes,
            refusals: accepted.map { Block.Refusal(index: Int($0.index), reason: "expired") })
    }

    private func reason(_ body: () throws -> Void) -> AuditRefusal.Reason? {
        do {
            try body()
            return nil
        } catch {
            return (error as? AuditRefusal)?.reason
        }
    }

    private func write(_ nodes: TwoNodes, _ count: Int) async throws -> Checkpoint {
        for number in 0..<count {
            _ = try await nodes.first.node.records.create(
                type: "Patient", body: TestNode.patient("Seen \(number)"),
                nodes.first.request())
        }
        let size = nodes.first.node.engine.head.tip.log.size
        return try #require(
            try await nodes.first.node.finality.wait(covering: size - 1, atMostMs: 20_000))
    }

    @Test func eachIsRefusedByItsOwnReason() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let older = try await write(nodes, 2)
        _ = try await write(nodes, 4)
        let genesis = ProofTrust.genesis(nodes.first.node.identity.genesis.bytes)
        let parts = try await AuditParts(
            nodes.first.node, from: .size(older.size),
            known: AuditDiff.Known(from: older, to: nil, trust: genesis))
        let report = try parts.compared()
        #expect(report.accepted == 4 && report.refused == 0)
        #expect(report.from.signatures == "2 of 2 (given)")
        #expect(report.to.signatures == "2 of 2 (from the node)")
        for (what, expected, forge) in Self.heads + Self.blocks + Self.signatures {
            var forged = parts
            try forge(&forged)
            #expect(reason { _ = try forged.compared() } == expected, "\(what)")
        }
        #expect(reason { _ = try AuditDiff(head: [1, 2, 3], known: parts.known) } == .damaged)
        // Where the auditor has no older checkpoint, the blocks show that its log was altered.
        var first = try await AuditParts(
            nodes.first.node, from: .height(0),
            known: AuditDiff.Known(from: nil, to: nil, trust: genesis))
        #expect(try first.compared().to.signatures == "2 of 2 (from the node)")
        first.head.edge[0][0] ^= 1
        #expect(reason { _ = try first.compared() } == .fork)
        try await nodes.stop()
    }

    /// Contracts are not run, so that an admission by proposal shows by the member's signature.
    @Test func aMemberWhoCameByProposalCounts() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let joining = try await nodes.third(byProposal: true)
        try joining.finish(genesis: nodes.first.node.identity.genesis.bytes)
        let third = try await TwoNodes.open(joining.directory, nodes.link, nodes.clocks)
        let finality = nodes.first.node.finality
        // The log's own line, and one of each member.
        var signed: Checkpoint?
        try await TwoNodes.eventually("all have signed") {
            let newest = try finality.newest()
            if newest.signatures.count == 4 { signed = newest }
            return signed != nil
        }
        let older = try #require(signed)
        _ = try await write(nodes, 1)
        var parts = try await AuditParts(
            nodes.first.node, from: .size(older.size),
            known: AuditDiff.Known(
                from: older, to: nil,
                trust: .genesis(nodes.first.node.identity.genesis.bytes)))
        let report = try parts.compared()
        #expect(report.from.signatures == "3 of 3 (given)")
        #expect(report.to.signatures.contains(" of 3 "))
        parts.head.membership.removeLast()
        #expect(reason { _ = try parts.compared() } == .damaged)
        third.node.stop()
        try await third.work.value
        try third.node.close()
        try await nodes.stop()
    }

    /// Only a checkpoint that the log does not extend is evidence against it.
    @Test func unavailableLogStateGetsASpecificErrorCode() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        _ = try await write(nodes, 1)
        nodes.link.isUp = false
        try await TwoNodes.eventually("the link is noticed") {
            nodes.node.follower?.status.isConnected == false
        }
        _ = try await nodes.first.node.records.create(
            type: "Patient", body: TestNode.patient("Not yet there"), nodes.first.request())
        let tip = nodes.first.node.engine.head.tip
        func code(_ node: CairnNode, _ place: AuditSource.Place) -> NodeError.Code? {
            do {
                _ = try node.audit.range(from: place, to: place)
                return nil
            } catch {
                return (error as? NodeError)?.code
            }
        }
        #expect(code(nodes.first.node, .size(tip.log.size)) == nil)
        #expect(code(nodes.node, .size(tip.log.size)) == .unavailable)
        #expect(code(nodes.node, .height(tip.height)) == .unavailable)
        #expect(code(nodes.first.node, .height(tip.height + 1_000)) == .notFound)
        #expect(code(nodes.first.node, .size(tip.log.size + 1_000)) == .rolledBack)
        // Between a transaction and its block's seal no state of the log ends.
        let header = try #require(try nodes.first.node.reader.header(1))
        try #require(header.acceptedCount > 0)
        #expect(code(nodes.first.node, .size(header.logSize)) == .conflict)
        try await nodes.stop()
    }
}
