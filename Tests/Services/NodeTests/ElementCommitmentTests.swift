import ClientKit
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import Proofs
import RecordStore
import Testing
import struct LedgerCore.Digest

/// Resources are committed to by their elements wherever the ledger takes it, all else by its
/// bytes.
@Suite(.features) struct ElementCommitmentTests {
    /// By which scheme a write's transaction committed to it, and under which version of the
    /// contract.
    private static func commitment(_ node: TestNode, _ outcome: WriteOutcome) throws -> String {
        let id = try #require(outcome.receipt?.transaction)
        let found = try #require(try node.node.reader.transaction(id))
        let intent = found.transaction.intent
        let write = try #require(try RecordsCommand.writes(intent.command).first)
        return "\(write.commitment.scheme) \(intent.contractVersion)"
    }

    @Test func nodeCommitsToResourcesByElements() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let records = node.node.records
        let patient = try await records.create(
            type: "Patient", body: TestNode.patient("Okafor"), node.request())
        #expect(try Self.commitment(node, patient) == "elements 2")
        let row = try #require(patient.row)
        let gone = try await records.delete(type: "Patient", id: row.fhirID, node.request())
        #expect(try Self.commitment(node, gone) == "bytes 1")
        let upload = try FileUpload(records, mediaType: "text/plain", node.request())
        try await upload.append(Array("a letter".utf8))
        #expect(try Self.commitment(node, try await upload.finish()) == "bytes 1")
        let binary = #"{"resourceType":"Binary","contentType":"text/plain","data":"AAAA"}"#
        let resource = try await records.create(
            type: "Binary", body: Array(binary.utf8), node.request())
        #expect(try Self.commitment(node, resource) == "bytes 1")
        try await node.stop()
        let report = try await DataVerifier(node.directory).run()
        #expect(report.findings == [] && report.versions == 4)
    }

    @Test(arguments: [false, true]) func authorChoosesTheScheme(_ byElements: Bool) async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let records = node.node.records
        let stamps = StampBuilder(
            wallet: try node.wallet(), channel: CairnNode.channel, byElements: byElements)
        let expected = byElements ? "elements 2" : "bytes 1"
        let content = TestNode.patient("Okafor")
        let stamp = try StampedRequest(header: try stamps.write(content[...]).header)
        let written = try await records.create(
            type: "Patient", body: content, node.request(stamp: stamp))
        #expect(try Self.commitment(node, written) == expected)
        for kind in ["transaction", "batch"] {
            let entries = (0..<3).map { number in
                let resource = String(
                    decoding: TestNode.patient("\(kind)\(number)"), as: UTF8.self)
                return #"{"resource":\#(resource),"request":{"method":"POST","url":"Patient"}}"#
            }
            let all = entries.joined(separator: ",")
            let bundle = Array(
                #"{"resourceType":"Bundle","type":"\#(kind)","entry":[\#(all)]}"#.utf8)
            let reader = try BundleReader(try JSONDocument(parsing: bundle).root)
            let stamp = try StampedRequest(header: try #require(try stamps.bundle(reader)).header)
            let outcome = try await BundleProcessor(records, node.request(stamp: stamp)).process(
                bundle)
            #expect(outcome.entries.count == 3)
            for entry in outcome.entries {
                guard case .written(let written) = entry else {
                    Testing.Issue.record("\(entry)")
                    continue
                }
                #expect(try Self.commitment(node, written) == expected)
            }
        }
        try await node.stop()
        #expect(try await DataVerifier(node.directory).run().findings == [])
    }

    /// A resource that spans packs is compared with its commitment and the index like any other.
    @Test func resourceOfSeveralPacksIsSound() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let picture = String(repeating: "QUJD", count: 9 << 18)
        let text = #"""
            {"resourceType":"Patient","name":[{"family":"Okafor"}],\#
            "photo":[{"contentType":"image/png","data":"\#(picture)"}]}
            """#
        let written = try await node.node.records.create(
            type: "Patient", body: Array(text.utf8), node.request())
        #expect(try Self.commitment(node, written) == "elements 2")
        try await node.stop()
        #expect(try await DataVerifier(node.directory).run().findings == [])
    }

    /// What an author commits to who lies about the elements is not stored.
    @Test func elementsThatTheContentHasNotAreRefused() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let author = try Authoring(node)
        let content = TestNode.patient("Okafor")
        let secret = Digest.sha256([1])
        func submit(_ commitment: Commitment) async throws -> String? {
            var random = SystemRandomNumberGenerator()
            let write = RecordsCommand.Write(
                record: Identifier(using: &random), previous: 0, commitment: commitment)
            let intent = author.intent("records", RecordsCommand.bytes([write]), version: 2).bytes
            let item = SubmittedItem(
                intentBytes: intent,
                stamps: [
                    try EStamp(
                        intent: Intent.id(of: intent), purpose: .author,
                        signingWith: author.wallet.defaultKey.signingKey)
                ],
                contents: [
                    SubmittedContent(
                        content: content, secret: secret, isSealed: false,
                        mediaType: "application/fhir+json")
                ], idempotencyKey: nil)
            return await author.submit([item])[0]
        }
        let honest = Commitment(content: content, secret: secret) {
            ElementLines.visit(content, $0)
        }
        #expect(try await submit(honest) == nil)
        let lying = Commitment(content: content, secret: secret) { take in
            take(Array(#"resourceType="Patient""#.utf8))
            return true
        }
        let refusal = try #require(try await submit(lying))
        #expect(refusal.contains("does not match its commitment"), "\(refusal)")
        try await node.stop()
    }
}
