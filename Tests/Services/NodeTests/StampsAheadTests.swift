import Contracts
import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
@testable import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Ordering
import Proofs
import RecordStore
import Testing
import struct LedgerCore.Digest

/// Signatures in another node's blocks are verified ahead of execution, with the same outcomes.
@Suite("Stamps checked ahead", .features, .timeLimit(.minutes(5)))
struct StampsAheadTests {
    /// Keys are added and revoked between verification and execution, in blocks that arrive
    /// together.
    @Test func preverificationDoesNotChangeOutcomes() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        let author = try Authoring(nodes.first)
        let keys = (0..<3).map { _ in SigningKey.p256(P256.Signing.PrivateKey()) }
        // The blocks wait on the way until all are made.
        nodes.link.passes = 0
        let before = nodes.first.node.engine.head.tip.height
        for key in keys {
            // A key that the block just before brings.
            #expect(await author.submit([try author.enrolment(key)]) == [nil])
            #expect(
                await author.submit(try (0..<40).map { _ in try author.record(key) })
                    == Array(repeating: nil, count: 40))
            // And one that the block just before takes away.
            #expect(await author.submit([try author.revocation(key)]) == [nil])
            #expect(await author.submit([try author.record(key)]) == ["key-revoked"])
        }
        let tip = nodes.first.node.engine.head.tip
        #expect(tip.height >= before + 12)
        #expect(nodes.node.engine.head.tip.height <= before)
        nodes.link.passes = .max
        try await nodes.agree()
        #expect(nodes.node.engine.halted == nil)
        try await nodes.stop()
        let report = try await DataVerifier(DataDirectory(nodes.folder.path + "/second")).run()
        #expect(report.findings == [])
    }

    /// A record under a stamp by a known key that does not hold.
    private func forged(_ author: Authoring) throws -> UnverifiedTransaction {
        let item = try author.record(author.wallet.defaultKey.signingKey)
        var stamps = item.stamps
        stamps[0].signature[5] ^= 1
        return try author.transaction(
            SubmittedItem(
                intentBytes: try item.intent.get().bytes, stamps: stamps, contents: item.contents,
                idempotencyKey: nil))
    }

    private func submission(
        _ transactions: [UnverifiedTransaction], by node: CairnNode
    ) throws -> Submission {
        let identity = node.identity
        return try Submission(
            network: identity.genesis.digest, node: identity.node, transactions: transactions,
            signingWith: .ed25519(identity.keys.stamp))
    }

    @Test func preverifierSeparatesValidInvalidAndUnknownKeySignatures() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let author = try Authoring(node)
        let known = author.wallet.defaultKey.signingKey
        let stranger = SigningKey.p256(P256.Signing.PrivateKey())
        let good = try author.transaction(try author.record(known))
        let unknown = try author.transaction(try author.record(stranger))
        let forged = try forged(author)
        let own = try submission([good], by: node.node).bytes
        let batch = OrderedBatch(
            height: 9, timeMs: 1, seal: .none,
            entries: [
                own, [1, 2, 3], try submission([forged, unknown, good], by: node.node).bytes,
            ])
        let prepared = await SignaturePreverifier().prepare(
            batch, state: node.node.engine.state, isOwn: { $0 == own })
        #expect(prepared.ordered == batch)
        #expect(prepared.entries.count == 3)
        guard case .own = prepared.entries[0], case .malformed = prepared.entries[1],
            case .decoded(let found, let stamps) = prepared.entries[2]
        else {
            Issue.record("the entries are not what came")
            return
        }
        #expect(found.transactions.map(\.id) == [forged, unknown, good].map(\.id))
        #expect(stamps.verified.map(\.transaction.id) == [good.id])
        #expect(stamps.unknown.map(\.id) == [unknown.id])
        let key = try known.publicKey().id
        #expect(stamps.refused == [forged.digest: .doesNotHold(key, .signature, at: 0)])
        try await node.stop()
    }

    /// Another node's submission is verified on arrival, and the result is used once. Results that
    /// were not ordered, or exceed the size limit, are not kept.
    @Test func acceptedSubmissionIsVerifiedOnce() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let author = try Authoring(node)
        let state = node.node.engine.state
        let ahead = SignaturePreverifier()
        for (size, isForgotten, kept) in [
            (100, false, true), (100, true, false), (EngineLimit.takenBytes + 1, false, false),
        ] {
            let key = SigningKey.p256(P256.Signing.PrivateKey())
            let taken = try submission(
                [try author.transaction(try author.record(key))], by: node.node)
            let digest = Digest.sha256(taken.bytes)
            await ahead.take(taken, digest: digest, bytes: size, state: state)
            if isForgotten { ahead.forget(digest) }
            // Only now the key is known: whoever checks afresh finds that the stamp holds.
            #expect(await author.submit([try author.enrolment(key)]) == [nil])
            var found = [Int]()
            for _ in 0..<2 {
                let batch = OrderedBatch(
                    height: 9, timeMs: 1, seal: .none, entries: [taken.bytes])
                let prepared = await ahead.prepare(batch, state: state, isOwn: { _ in false })
                guard case .decoded(_, let stamps)? = prepared.entries.first else { continue }
                found.append(stamps.verified.count)
            }
            #expect(found == [kept ? 0 : 1, 1], "\(size) bytes, forgotten: \(isForgotten)")
        }
        try await node.stop()
    }

    /// What another node hands in under stamps that do not hold is refused in its block, by both.
    @Test func forgedStampsOfAnotherNodeAreRefusedByBoth() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        let first = nodes.first.node
        let author = try Authoring(nodes.first)
        let good = try author.transaction(try author.record(author.wallet.defaultKey.signingKey))
        let before = first.engine.head.tip.height
        let peer = try required(first.peers.nodes().first { $0.id == nodes.node.identity.node })
        try await first.take(
            submission: try submission([try forged(author), good], by: nodes.node).bytes,
            from: peer)
        var refused = [String]()
        try await TwoNodes.eventually("both are decided") {
            let heights = before...first.engine.head.tip.height
            refused = try heights.dropFirst().flatMap {
                try first.reader.block($0)?.refusals.map(\.reason) ?? []
            }
            return refused.count == 2
        }
        // The other's author is no author at this node.
        #expect(refused == ["stamp-invalid", "not-custodian"])
        try await nodes.agree()
        #expect(nodes.node.engine.halted == nil)
        try await nodes.stop()
    }

    @Test func batchesComeOutInOrderEachOnceAndFewAhead() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let state = node.node.engine.state
        let ordering = FollowedOrdering(
            startHeight: 1, keepMs: 1_000, clock: { 1 }, forward: { _ in .unreachable })
        let ahead = SignaturePreverifier()
        async let preparing: Void = ahead.run(ordering, state: state, isOwn: { _ in false })
        let count: UInt64 = 40
        async let delivered: Bool = {
            for height in 1...count {
                let batch = OrderedBatch(
                    height: height, timeMs: height, seal: .none, entries: [[1]])
                guard await ordering.deliver(batch) else { return false }
            }
            return true
        }()
        // One ready, one in the making, and what the service itself keeps.
        try await Task.sleep(for: .milliseconds(100))
        #expect(ordering.status.nextHeight <= 1 + 2 + UInt64(FollowedOrdering.batchesMax))
        for height in 1...count {
            #expect(await ahead.next()?.ordered.height == height)
        }
        #expect(await delivered)
        ordering.close()
        #expect(await ahead.next() == nil)
        await preparing
        try await node.stop()
    }
}
