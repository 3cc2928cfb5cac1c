@testable import Erasure
import FeatureKit
import LedgerCore
@testable import RecordStore
import Testing

/// A patient's records when one of them cannot be decrypted.
@Suite(.serialized, .sharedServer) struct UnreadRecordTests {
    private func store(_ type: String, _ more: String) async throws -> String {
        let answer = try await SharedServer.server.send(
            "POST", "/fhir/\(type)", json: #"{"resourceType":"\#(type)",\#(more)}"#)
        #expect(answer.status == 201, "\(answer.text)")
        return try #require(answer.json["id"] as? String)
    }

    /// Destroys a record's keys: it is found, and does not open.
    private func lose(_ type: String, _ id: String) throws {
        let node = try SharedServer.server.node
        let row = try #require(try node.records.index.current(type: type, fhirID: id))
        let version = ErasurePlan.Version(
            record: row.record, version: row.version, locator: row.locator, transaction: nil)
        _ = try node.eraser.destroyKeys(.sha256(row.record.bytes), of: [version])
    }

    @Test func unreadableRecordIsReportedAndHidesNoOther() async throws {
        let server = try SharedServer.server
        let patient = try await store("Patient", #""name":[{"family":"Unread"}]"#)
        func allergy(_ name: String) async throws -> String {
            try await store(
                "AllergyIntolerance",
                #""code":{"text":"\#(name)"},"patient":{"reference":"Patient/\#(patient)"}"#)
        }
        let lost = try await allergy("Latex")
        let kept = try await allergy("Penicillin")
        try lose("AllergyIntolerance", lost)
        let search = "/fhir/AllergyIntolerance?patient=\(patient)"
        let found = try await server.send("GET", search)
        #expect(found.status == 200 && found.text.contains("Penicillin"), "\(found.text)")
        #expect(found.text.contains("AllergyIntolerance/\(lost)"), "\(found.text)")
        for path in ["", "/timeline"] {
            let page = try await server.send("GET", "/patients/\(patient)\(path)")
            #expect(page.status == 200 && page.text.contains("Penicillin"), "\(page.text)")
            #expect(page.text.contains("cannot be read at the moment"), "\(page.text)")
        }
        // Nobody takes an empty answer for a patient without allergies.
        try lose("AllergyIntolerance", kept)
        #expect(try await server.send("GET", search).status >= 500)
    }
}
