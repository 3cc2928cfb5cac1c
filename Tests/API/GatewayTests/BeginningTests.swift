import CairnServer
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Replication
import Synchronization
import Testing

/// What a node that began with a snapshot serves of the time before, over a live socket.
@Suite("A node that began with a snapshot", .timeLimit(.minutes(5)))
struct BeginningTests {
    private static let ledger = "/api/v1/ledger/main"
    /// Twelve minutes: no transaction of before can come again.
    private static let beyondWindowMs: UInt64 = 720_000

    /// Founds a node, has it write before and after the window's length, and leaves of its ledger a
    /// snapshot alone. Gives the receipt of the older write.
    private static func begin(_ directory: DataDirectory) async throws -> WriteReceipt {
        let isLater = Mutex(false)
        let node = try await CairnNode.open(
            NodeConfiguration(directory: directory, reserveBytes: 1 << 20),
            clock: {
                UInt64(Date().timeIntervalSince1970 * 1_000)
                    - (isLater.withLock { $0 } ? 0 : beyondWindowMs)
            })
        let wallet = try WalletFile.read(directory.administratorWallet).unlock(passphrase: nil)
        let caller = Caller(
            person: wallet.person, member: node.identity.member, roles: [.practitioner],
            tier: .ownKey, key: nil, evidence: .zero)
        func write() async throws -> WriteReceipt {
            let written = try await node.records.create(
                type: "Patient", body: Array(#"{"resourceType":"Patient"}"#.utf8),
                WriteRequest(caller: caller, reader: nil))
            return try #require(written.receipt)
        }
        let snapshot = Mutex<[UInt8]>([])
        let receipt = try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await node.run() }
            defer { node.stop() }
            let receipt = try await write()
            isLater.withLock { $0 = true }
            _ = try await write()
            _ = try await node.snapshots.prepare().run { piece in
                snapshot.withLock { $0 += piece }
            }
            return receipt
        }
        try node.close()
        for gone in [directory.chain, directory.state, directory.index] {
            try FileManager.default.removeItem(atPath: gone)
        }
        try Data(snapshot.withLock { $0 }).write(to: URL(filePath: directory.snapshot))
        return receipt
    }

    @Test func showsEveryHeaderAndProvesOldReceipts() async throws {
        let old = Mutex<WriteReceipt?>(nil)
        try await TestServer.withStop(
            prepare: { directory in
                let receipt = try await Self.begin(directory)
                old.withLock { $0 = receipt }
            }
        ) { server, _ in
            let receipt = try #require(old.withLock { $0 })
            try await exploresAll(server, receipt)
            try await proves(server, receipt)
        }
    }

    /// Pages, single blocks and events reach back to block 0; transactions to the snapshot.
    private func exploresAll(_ server: TestServer, _ receipt: WriteReceipt) async throws {
        let first = try #require(server.node.reader.firstBody)
        let header = try Header(bytes: receipt.headerBytes)
        try #require(header.height < first)
        let page = try await server.send("GET", Self.ledger + "/blocks?count=100")
        let blocks = try #require(page.json["blocks"] as? [[String: Any]], "\(page.text)")
        #expect(blocks.last?["height"] as? Int == 0)
        for (newer, older) in zip(blocks, blocks.dropFirst()) {
            #expect(newer["previous"] as? String == older["hash"] as? String)
        }
        let hash = BlockHash.of(header: receipt.headerBytes)
        for name in ["\(header.height)", "\(hash)"] {
            let block = try await server.send("GET", Self.ledger + "/blocks/\(name)")
            #expect(block.json["header"] as? String == Base64.encode(receipt.headerBytes))
        }
        #expect(try await server.events(after: "0", blocks: first) == Array(1...first))
        #expect(try await server.send("GET", "/network").status == 200)
        for (path, status) in [
            ("/blocks/\(header.height)/transactions", 410), ("/blocks/\(first)/transactions", 200),
            ("/transactions/\(receipt.transaction)", 410), ("/log/tile/entries/000.p/1", 410),
        ] {
            let answer = try await server.send("GET", Self.ledger + path)
            #expect(answer.status == status, "\(path) \(answer.text)")
        }
    }

    /// The receipt's digest is the leaf that the path begins with.
    private func proves(_ server: TestServer, _ receipt: WriteReceipt) async throws {
        let proof = try await server.send(
            "GET", Self.ledger + "/transactions/\(receipt.transaction)/proof")
        #expect(proof.status == 200 && proof.json["digest"] == nil, "\(proof.text)")
        let checkpoint = try Checkpoint(note: try #require(proof.json["checkpoint"] as? String))
        #expect(server.node.checkpoints.memberKey.verify(checkpoint) != nil)
        let leaf = UInt64(try #require(proof.json["leaf"] as? Int))
        func digest(_ text: String) throws -> Digest {
            try #require(Base64.decode(text).flatMap { Digest($0) })
        }
        let path = try #require(proof.json["path"] as? [String]).map(digest)
        #expect(
            MerkleTree.root(
                leaf: receipt.digest, index: leaf, size: checkpoint.size, path: path)
                == checkpoint.root)
        // A tree of one leaf has its hash as the root.
        let alone = MerkleTree.root(leaf: receipt.digest, index: 0, size: 1, path: [])
        #expect(try digest(try #require(proof.json["leafHash"] as? String)) == alone)
    }
}
