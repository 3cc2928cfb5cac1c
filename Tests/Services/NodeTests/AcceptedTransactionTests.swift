import ChainStore
import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
@testable import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing
import struct LedgerCore.Digest

/// One transaction is read without the others of its block, and is what the log says.
@Suite("One transaction of many", .features)
struct AcceptedTransactionTests {
    /// A node with a block of 41 transactions, of which one was refused.
    private struct Stage {
        let folder: TestFolder
        let node: TestNode
        let accepted: [Digest]
        let refused: Digest

        init() async throws {
            folder = try TestFolder()
            node = try await TestNode(folder.path)
            let author = try Authoring(node)
            let revoked = SigningKey.p256(P256.Signing.PrivateKey())
            #expect(await author.submit([try author.enrolment(revoked)]) == [nil])
            #expect(await author.submit([try author.revocation(revoked)]) == [nil])
            let own = author.wallet.defaultKey.signingKey
            let items = try (0..<41).map { try author.record($0 == 20 ? revoked : own) }
            let answers = await author.submit(items)
            #expect(answers[20] == "key-revoked" && answers.count { $0 == nil } == 40)
            var ids = try items.map { try $0.intent.get().id }
            refused = ids.remove(at: 20)
            accepted = ids
        }

        var reader: LedgerReader { node.node.reader }
    }

    @Test func singleTransactionReadMatchesTheFullBlock() async throws {
        let stage = try await Stage()
        for id in stage.accepted {
            let whole = try #require(try stage.reader.transaction(id))
            let alone = try #require(try stage.reader.alone(id, whole.place))
            #expect(alone.transaction.bytes == whole.transaction.bytes)
            #expect(alone.header == whole.header)
            #expect(alone.node == whole.submission.node)
            #expect(try stage.reader.accepted(id)?.place == whole.place)
        }
        #expect(try stage.reader.accepted(stage.refused) == nil)
        // Another's place is not believed.
        let other = try #require(try stage.reader.transaction(stage.accepted[7]))
        #expect(try stage.reader.alone(stage.accepted[8], other.place) == nil)
        try await stage.node.stop()
    }

    /// A bit flips on the disk.
    @Test func corruptTransactionIsAnError() async throws {
        let stage = try await Stage()
        let id = stage.accepted[3]
        let found = try #require(try stage.reader.transaction(id))
        let block = try #require(try stage.reader.state.store.block(found.place.height))
        let place = try #require(block.transactions.place(of: Int(found.place.index)))
        let path = stage.node.directory.chain + "/" + block.position.fileName
        let record = try stage.reader.chain.part(0..<Int(block.position.length), of: block.position)
        let bytes = try [UInt8](Data(contentsOf: URL(filePath: path)))
        let start = try #require(
            Data(bytes).range(of: Data(record))?.lowerBound, "the block is in its segment")
        let file = try FileHandle(forUpdating: URL(filePath: path))
        // A signature, the log's leaf over it, and the node's id.
        for offset in [place.length + found.transaction.bytes.count / 2, place.node.lowerBound] {
            func write(_ byte: UInt8) throws {
                try file.seek(toOffset: UInt64(start + offset))
                try file.write(contentsOf: Data([byte]))
            }
            try write(bytes[start + offset] ^ 4)
            #expect(throws: (any Error).self) { try stage.reader.accepted(id) }
            try write(bytes[start + offset])
            #expect(try stage.reader.accepted(id) != nil)
        }
        try file.close()
        try await stage.node.stop()
    }
}
