import AccessPolicy
import Contracts
import Foundation
import Identity
import LedgerCore
import NodeSupport
import Vault
@testable import NodeTestSupport
import RecordStore
import SearchIndex
import Testing

/// Writes of records that name files.
@Suite(.features, .timeLimit(.minutes(5)))
struct NamedFileTests {
    private static func content(_ patient: String, _ urls: [String]) -> String {
        let content = urls.map { #"{"attachment":{"url":"\#($0)"}}"# }.joined(separator: ",")
        return #","status":"current","subject":{"reference":"Patient/\#(patient)"},"#
            + #""content":[\#(content)]"#
    }

    @Test func anUpdateKeepsItsFilesAndAddsNoHiddenOne() async throws {
        try await ErasureStage.with { stage in
            let known = try await stage.create("Patient")
            let other = try await stage.create("Patient")
            let own = "Binary/\(try await stage.file())"
            let hidden = "Binary/\(try await stage.file())"
            let id = try await stage.create("DocumentReference", Self.content(known, [own]))
            _ = try await stage.create("DocumentReference", Self.content(other, [hidden]))
            let nurse = Viewer(stage.node.node, [.nurse], person: stage.node.caller.person)
            try await stage.forbid(nurse, other)
            func update(_ urls: [String]) async throws -> WriteOutcome {
                let body =
                    #"{"resourceType":"DocumentReference","id":"\#(id)""#
                    + Self.content(known, urls) + "}"
                return try await stage.records.update(
                    type: "DocumentReference", id: id, body: Array(body.utf8), try nurse.writing())
            }
            #expect(try await update([own]).effect == .updated)
            let refused = await #expect(throws: NodeError.self) { try await update([own, hidden]) }
            #expect(refused?.code == .forbidden && refused?.message.contains(hidden) == true)
        }
    }

    /// The sizes are those of a compressed chunk, and of more than a pack.
    @Test(arguments: [3_000, 9 << 20])
    func aTransactionStoresItsFileOrNothing(_ size: Int) async throws {
        try await ErasureStage.with { stage in
            let records = stage.records
            let patient = try await stage.create("Patient")
            let url = "urn:uuid:00000000-0000-4000-8000-000000000001"
            let bytes = Array(String(repeating: "0123456789", count: size / 10).utf8)
            func store(condition: String) async throws -> BundleOutcome {
                let body = """
                    {"resourceType":"Bundle","type":"transaction","entry":[
                    {"fullUrl":"\(url)",
                    "resource":{"resourceType":"Binary","contentType":"image/png"},
                    "request":{"method":"POST","url":"Binary"}},
                    {"resource":{"resourceType":"DocumentReference","id":"d"
                    \(Self.content(patient, [url]))},
                    "request":{"method":"PUT","url":"DocumentReference/d"\(condition)}}]}
                    """
                return try await BundleProcessor(records, stage.node.request()).transaction(
                    Array(body.utf8), files: [url: bytes])
            }
            await #expect(throws: NodeError.self) {
                try await store(condition: #","ifMatch":"W/\"7\"""#)
            }
            #expect(try records.index.rows(IndexQuery(type: "Binary"), in: .whole).isEmpty)

            _ = try await store(condition: "")
            let erased = try await records.erasure.scope(.subject(patient))
            let file = try await records.file(
                id: try #require(erased.first { $0.type == "Binary" }).fhirID)
            #expect(file.sidecar.mediaType == "image/png" && file.sizeBytes == bytes.count)
            var part: [UInt8] = []
            for try await piece in try records.stream(file, range: 1_003..<bytes.count) {
                part += piece
            }
            #expect(Data(part) == Data(bytes[1_003...]))
        }
    }
}
