import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import Crypto
import FHIR
import FHIRSearch
import FeatureKit
import Foundation
@testable import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Proofs
import RecordStore
import StandardContracts
import Synchronization
import Testing
import struct LedgerCore.Digest

/// A node stores, proves and serves end-to-end encrypted content without being able to read it.
@Suite(.features, .timeLimit(.minutes(5))) struct SealedContentTests {
    private static let text = Array("the test was positive".utf8)

    private static func person(_ node: TestNode) throws -> Wallet {
        var random = SystemRandomNumberGenerator()
        return try Wallet(
            network: node.node.identity.genesis.digest, person: Identifier(using: &random),
            member: nil, label: "Ada Byron", server: nil, keys: [.generate()])
    }

    private static func seal(_ content: [UInt8], _ card: SealingCard) throws -> [UInt8] {
        var rest = content[...]
        var sealed = [UInt8]()
        try Envelope.seal(contentBytes: content.count, to: [card]) { count in
            defer { rest = rest.dropFirst(count) }
            return Array(rest.prefix(count))
        } write: {
            sealed += $0
        }
        return sealed
    }

    /// What somebody reads who has these bytes as a wallet's key, as a key that something is sealed
    /// to, or as the content key itself.
    private static func read(
        _ sealed: [UInt8], _ secret: [UInt8], as person: Wallet
    ) throws -> [UInt8]? {
        var rest = sealed[...]
        func next(_ count: Int) -> [UInt8] {
            defer { rest = rest.dropFirst(count) }
            return Array(rest.prefix(count))
        }
        let head = try EnvelopeHead(read: next)
        let info = Envelope.info(person.network, person.person)
        var keys = [secret]
        for suite in SealingSuite.allCases {
            let wallet = try WalletKey(scheme: .ed25519, secret: secret)
                .flatMap { try PersonSealingKey($0, suite) }
            for key in [try PersonSealingKey(secret: secret, suite), wallet].compactMap({ $0 }) {
                keys += head.recipients.filter { $0.suite == suite }
                    .compactMap { key.open($0.sealed, info: info) }
            }
        }
        let chunk = next(head.size(ofChunk: 0) + Envelope.tagBytes)
        return keys.lazy.compactMap {
            EnvelopeKeys(SymmetricKey(data: $0), head).open(chunk, 0)
        }.first
    }

    /// All that the node's file of keys holds.
    private static func secrets(_ keys: NodeKeys) -> [[UInt8]] {
        let curve = [keys.stamp, keys.checkpoint].map { [UInt8]($0.rawRepresentation) }
        let p256 = [keys.transport, keys.token, keys.authority]
            .map { [UInt8]($0.rawRepresentation) }
        let plain = [keys.storageRoot, keys.claim].map { $0.withUnsafeBytes { [UInt8]($0) } }
        return curve + p256 + plain + [[UInt8](keys.sealing.seedRepresentation)]
    }

    @Test func aNodeKeepsAndProvesWhatItCannotRead() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let records = node.node.records
        let ada = try Self.person(node)
        let sealed = try Self.seal(Self.text, try SealingCard(ada))
        let upload = try FileUpload(records, mediaType: Envelope.mediaType, node.request())
        try await upload.append(sealed)
        let row = try #require(try await upload.finish().row)
        let file = try await records.file(id: row.fhirID)
        #expect(file.sidecar.form == .sealed)
        #expect(try await records.head(of: file, bytes: file.sizeBytes) == sealed)

        let proof = try await node.node.proofs.proof(of: row.record, version: 1, opening: true)
        let trust = ProofTrust.genesis(node.node.identity.genesis.bytes)
        #expect(
            try ProofVerifier(trust: trust, contracts: .standard).verify(proof).content == sealed)

        // With every key of the node, and those of the people whose wallets lie with it.
        let own = Self.secrets(node.node.identity.keys)
        for secret in own + (try node.wallet().keys.map(\.secret)) {
            #expect(try Self.read(sealed, secret, as: ada) == nil)
        }
        // The same procedure finds what is sealed to one of them.
        #expect(try Self.read(sealed, ada.keys[0].secret, as: ada) == Self.text)
        let stamp = WalletKey(node.node.identity.keys.stamp)
        let careless = try Wallet(
            network: ada.network, person: ada.person, member: nil, label: "", server: nil,
            keys: [stamp])
        let other = try Self.seal(Self.text, try SealingCard(careless))
        #expect(try own.contains { try Self.read(other, $0, as: ada) == Self.text })
        try await node.stop()
        #expect(try await DataVerifier(node.directory).run().findings == [])
    }

    /// A proof is made in memory, and a file can be larger than that.
    @Test func noProofBringsALargeFileAlong() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path, configure: { $0.files.provenBytesMax = 3 })
        func prove(_ content: [UInt8], opening: Bool) async throws {
            let upload = try FileUpload(node.node.records, mediaType: "a/b", node.request())
            try await upload.append(content)
            let row = try required(try await upload.finish().row)
            _ = try await node.node.proofs.proof(of: row.record, version: nil, opening: opening)
        }
        try await prove([1, 2, 3], opening: true)
        try await prove([1, 2, 3, 4], opening: false)
        let refused = await #expect(throws: NodeError.self) {
            try await prove([1, 2, 3, 4], opening: true)
        }
        #expect(refused?.code == .unprocessable)
        try await node.stop()
    }

    /// A file's proof and a large record reserve their memory budget before they are loaded.
    @Test func largeReadsReserveMemoryFirst() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let access = node.node.access
        let records = node.node.records
        let upload = try FileUpload(records, mediaType: "a/b", node.request())
        try await upload.append([1, 2, 3])
        let file = try required(try await upload.finish().row)
        let data = String(repeating: "A", count: 2 << 20)
        let body = Array(
            (#"{"resourceType":"DocumentReference","status":"current","#
                + #""content":[{"attachment":{"data":"\#(data)"}}]}"#).utf8)
        let made = try await records.create(
            type: "DocumentReference", body: body, node.request())
        let document = try required(made.row)

        let asked = Mutex<[Int]>([])
        var reader = try access.reader(
            AccessRequest(node.caller, purpose: .treat, workstation: ""), access.trail(), records)
        reader.room = ResponseMemoryBudget { bytes in asked.withLock { $0.append(bytes) } }
        try await reader.lookup.requireProvable(file.record, isOpened: true, version: nil)
        _ = try await reader.read(type: "DocumentReference", id: document.fhirID)
        #expect(asked.withLock { $0 } == [3, body.count])
        try await node.stop()
    }

    /// Whoever searches a patient's records hears that there are some which no search looks into.
    @Test func searchesSayWhatTheyCannotFind() async throws {
        let folder = try TestFolder()
        var node = try await TestNode(folder.path)
        func create(_ type: String, _ more: String) async throws -> String {
            let body = Array(#"{"resourceType":"\#(type)"\#(more)}"#.utf8)
            let made = try await node.node.records.create(type: type, body: body, node.request())
            return try required(made.row).fhirID
        }
        func unread(_ type: String, _ query: String) async throws -> Int {
            try await node.node.records.search(
                try SearchQuery(type: type, parameters: QueryString.pairs(query))
            ).sealedDocuments
        }
        let ada = try await create("Patient", "")
        let bo = try await create("Patient", "")
        for (patient, mediaType) in [
            (ada, Envelope.mediaType), (ada, "application/pdf"), (bo, "application/pdf"),
        ] {
            _ = try await create(
                "DocumentReference",
                #","status":"current","subject":{"reference":"Patient/\#(patient)"},"#
                    + #""content":[{"attachment":{"contentType":"\#(mediaType)"}}]"#)
        }
        for _ in 0..<2 {
            #expect(try await unread("Observation", "patient=\(ada)&code=1") == 1)
            #expect(try await unread("Observation", "subject=Patient/\(ada)") == 1)
            #expect(try await unread("Observation", "patient=\(bo)") == 0)
            #expect(try await unread("Observation", "code=1") == 0)
            #expect(try await unread("Observation", "patient=\(ada)&_summary=count") == 0)
            // Who is told that leaves a receipt for her, though nothing else is found.
            let patient = try await node.node.records.read(type: "Patient", id: ada, for: .rule)
            let nurse = Viewer(node.node, [.nurse], person: node.caller.person)
            #expect(try await nurse.search("Observation", "patient=\(ada)&code=1").total == 0)
            #expect(nurse.notes.all.last?.map(\.subject) == [patient.sidecar.patient])
            // An index that is built anew says the same.
            try await node.stop()
            try FileManager.default.removeItem(atPath: node.directory.index)
            node = try await TestNode(folder.path)
        }
        try await node.stop()
    }
}
