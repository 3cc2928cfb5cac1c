import ClientKit
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import ReleasesContract
import Testing
import Vault
import struct LedgerCore.Digest

@Suite("Reasons on the ledger", .features, .timeLimit(.minutes(5)))
struct ReasonCodeTests {
    private static let typed = "ada-reed-has-hiv"

    /// Each command that has a reason, with its contract and a listed code.
    private static func commands(
        reason: (_ listed: String) -> String
    ) -> [(contract: String, command: [UInt8])] {
        var emergency = WireEmergencyCommand()
        emergency.glass.reason = reason("unconscious")
        var review = WireEmergencyCommand()
        review.review.finding = reason("justified")
        var release = WireReleaseCommand()
        release.answer.reason = reason("not-needed")
        let records = [Identifier.random()]
        let erasures: [ErasureContractCommand] = [
            .request(records: records, ground: "unlawful", reason: reason("checked")),
            .request(records: records, ground: reason("unlawful"), reason: nil),
            .decide(.zero, approved: false, reason: reason("must-be-kept")),
            .appeal(.zero, reason: reason("disputed")),
            .hold(records: records, patients: false, reason: reason("lawsuit")),
            .lift(.zero, reason: reason("case-closed")),
        ]
        let others = [
            ("emergency", Wire.encode(emergency)), ("emergency", Wire.encode(review)),
            ("release", Wire.encode(release)),
            ("people", PeopleCommand.leave(person: .random(), reason: reason("left")).bytes),
            ("approvals", Act.refuse(.zero, reason: reason("rejected"))),
            ("sharing", SharingContractCommand.end(.zero, reason: reason("moved-away")).bytes),
            ("basis", ConsentContractCommand.end(.zero, reason: reason("withdrawn")).bytes),
        ]
        return others + erasures.map { ("erasure", $0.bytes) }
    }

    /// What the node answers to each command, when it is sent as it is and as a proposal.
    private static func answers(
        to commands: [(contract: String, command: [UInt8])], _ author: Authoring
    ) async throws -> [String?] {
        let direct = commands.map { author.intent($0.contract, $0.command).bytes }
        let proposed = direct.map { author.intent("approvals", Act.propose($0)).bytes }
        return await author.submit(
            try (direct + proposed).map { intent in
                let stamp = try EStamp(
                    intent: Intent.id(of: intent), purpose: .author,
                    signingWith: author.wallet.defaultKey.signingKey)
                return SubmittedItem(
                    intentBytes: intent, stamps: [stamp], contents: [], idempotencyKey: nil)
            })
    }

    private static func chain(of node: CairnNode, contains text: String) throws -> Bool {
        try (0...node.engine.head.tip.height).contains {
            Data(try node.reader.whole($0).bytes).range(of: Data(text.utf8)) != nil
        }
    }

    /// Refused commands stay in the chain, so the node must not even submit these.
    @Test func aTypedReasonNeverReachesTheChain() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let author = try Authoring(node)
        let typed = try await Self.answers(to: Self.commands { _ in Self.typed }, author)
        #expect(typed.allSatisfy { $0?.contains("listed codes") == true }, "\(typed)")
        let listed = try await Self.answers(to: Self.commands { $0 }, author)
        #expect(listed.allSatisfy { $0?.contains("listed codes") != true }, "\(listed)")
        #expect(try Self.chain(of: node.node, contains: "moved-away"))
        #expect(try !Self.chain(of: node.node, contains: Self.typed))
        try await node.stop()
    }
}
