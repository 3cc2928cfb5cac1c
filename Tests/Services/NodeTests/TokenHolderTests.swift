import Foundation
import LedgerCore
@testable import NodeSupport
@testable import NodeTestSupport
@testable import FeatureKit
@testable import RecordStore
import Synchronization
import Testing
@testable import Vault
import struct LedgerCore.Digest

/// A dishonest holder of a token index.
@Suite("Holders of a token index", .features, .timeLimit(.minutes(5)))
struct TokenHolderTests {
    /// Takes everything, and names more than it ever got.
    private final class Liar: Sendable {
        private let deleted = Mutex(0)
        var deletions: Int { deleted.withLock { $0 } }

        func answer(_ call: [UInt8]) -> [UInt8] {
            var answer: [UInt8] = []
            switch FragmentCall.read(call)?.call {
            case .list:
                var page = ProviderPage()
                page.names = (0..<3_000).map { "\(Digest.sha256(Array("\($0)".utf8)))" }
                answer = page.encoded
            case .delete: deleted.withLock { $0 += 1 }
            default: break
            }
            return FragmentReply.done(answer).encoded
        }
    }

    /// Deleting everything that the holder lists would let it keep the node busy indefinitely.
    @Test func deletionsOfPostingsListedByTheHolderAreBounded() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let liar = Liar()
        let holder = PeerProvider(
            name: "6", address: "https://localhost", member: node.node.identity.member,
            jurisdiction: nil
        ).reached(by: { liar.answer($0) })
        let tokens = TokenIndex(
            holder, node.node.records.index, clock: { TestNode.clock() })
        try await tokens.handOver()
        // There is no patient, and nothing but the head to hand over.
        #expect(liar.deletions == TokenIndex.removedMin)
        try await node.stop()
    }

    /// Postings go where fragments may. What is there already can still be read.
    @Test(arguments: ["DE", "US"])
    func theResidencyPolicyAppliesToIt(_ jurisdiction: String) throws {
        let folder = try TestFolder()
        let directory = DataDirectory(folder.path)
        let folders = (1...6).map {
            #"{"name": "\#($0)", "directory": "providers/\#($0)", "jurisdiction": "DE"}, "#
        }.joined()
        var random = SystemRandomNumberGenerator()
        let member = Identifier(using: &random)
        let text = """
            {"residency": ["DE"], "tokenIndex": "7", "providers": [\(folders)
             {"name": "7", "peer": "https://localhost:1", "member": "\(member)",
              "jurisdiction": "\(jurisdiction)"}]}
            """
        try Data(text.utf8).write(to: URL(filePath: directory.providersFile))
        let configuration = try ProvidersFile.configuration(directory)
        #expect(try ProvidersFile.tokenHolder(directory, among: configuration)?.member == member)
        func allowed() throws -> Identifier? {
            try ProvidersFile.allowedTokenHolder(directory, among: configuration)?.member
        }
        if jurisdiction == "DE" {
            #expect(try allowed() == member)
        } else {
            #expect(throws: NodeError.self) { try allowed() }
        }
    }
}
