import FHIR
import Foundation
import LedgerCore
import Testing

/// `$meta` and its changes, `$document`, and operations inside a batch.
@Suite(.serialized, .sharedServer) struct ResourceOperationTests {
    private let hiv =
        #""security":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","code":"HIV"}]"#

    private func parameters(_ meta: String) -> String {
        #"{"resourceType":"Parameters","parameter":[{"name":"meta","valueMeta":{\#(meta)}}]}"#
    }

    /// The version, profiles and codes of the answer, or the status of a refusal.
    private func meta(
        _ path: String, _ change: String? = nil, as who: TestServer.Credential? = nil,
        headers: [(String, String)] = []
    ) async throws -> String {
        let answer = try await SharedServer.server.send(
            "POST", "/fhir/" + path, as: who,
            json: change.map(parameters) ?? #"{"resourceType":"Parameters"}"#, headers: headers)
        guard answer.status == 200 else { return "\(answer.status)" }
        let meta = try JSONDocument(parsing: answer.body).root.value(named: "return")
        return ["versionId", "profile", "security", "tag"].flatMap {
            meta?[$0]?.elementsOrSelf.map { $0 } ?? []
        }
        .compactMap { ($0["code"] ?? $0).string }.joined(separator: " ")
    }

    private func diagnose(_ id: String, _ more: String = "") async throws {
        try await SharedServer.server.put("Patient/" + id)
        try await SharedServer.server.put(
            "Condition/" + id, #","subject":{"reference":"Patient/\#(id)"}"# + more)
    }

    @Test func tagsAndProfilesAreSets() async throws {
        let server = try SharedServer.server
        try await server.put("Patient/t", #","meta":{"tag":[{"system":"urn:t","code":"a"}]}"#)
        let more = #""profile":["urn:p"],"tag":[{"system":"urn:t","code":"b"}]"#
        for _ in 0..<2 { #expect(try await meta("Patient/t/$meta-add", more) == "2 urn:p a b") }
        try await server.expectResults(["Patient?_tag=urn:t|b": "t"])
        #expect(try await meta("Patient/t/_history/1/$meta") == "1 a")
        #expect(try await meta("Patient/$meta") == "urn:p a b")
        #expect(try await meta("$meta").contains("urn:p"))
        let nurse = try await server.nurse(refusedBy: "t")
        #expect(try await meta("Patient/$meta", as: nurse) == "")
        #expect(try await !meta("$meta", as: nurse).contains("urn:p"))
        #expect(try await meta("Patient/t/$meta-add", more, as: nurse) == "404")
        #expect(
            try await meta("Patient/t/$meta-delete", more, headers: [("if-match", #"W/"1""#)])
                == "412")
        for _ in 0..<2 { #expect(try await meta("Patient/t/$meta-delete", more) == "3 a") }
        for typo in [
            nil, #""tags":[{"code":"a"}]"#, #""tag":["a"]"#, #""tag":[{"system":"urn:t"}]"#,
        ] {
            #expect(try await meta("Patient/t/$meta-delete", typo) == "400")
        }
        try await withThrowingTaskGroup(of: String.self) { tasks in
            for code in 0..<6 {
                tasks.addTask {
                    try await meta("Patient/t/$meta-add", #""tag":[{"code":"\#(code)"}]"#)
                }
            }
            try await tasks.waitForAll()
        }
        #expect(try await meta("Patient/t/$meta").split(separator: " ").count == 8)
    }

    @Test func onlyAPrivacyOfficerLowersALabel() async throws {
        let server = try SharedServer.server
        let nurse = try await server.staff(.nurse)
        let officer = try await server.staff(.privacyOfficer)
        func label() async throws -> String? {
            try await server.send("GET", "/fhir/Condition/l").headers["cairn-sensitivity"]
        }
        try await diagnose("l", #","meta":{"tag":[{"code":"own"}]}"#)
        let add = "Condition/l/$meta-add"
        let delete = "Condition/l/$meta-delete"
        #expect(try await meta(add, hiv, as: nurse) == "2 HIV own")
        #expect(try await meta(delete, hiv, as: nurse) == "403")
        #expect(
            try await meta(add, #""security":[{"code":"DECLASSIFYLABEL"}]"#, as: nurse) == "422")
        #expect(try await meta(delete, #""tag":[{"code":"own"}]"#, as: officer) == "403")
        #expect(try await label() == "hiv")
        #expect(try await meta(delete, hiv, as: officer) == "")
        #expect(try await label() == nil)
        #expect(try await meta(add, hiv, as: officer) == "HIV")
        let both = try await server.staff(.privacyOfficer, .nurse)
        #expect(
            try await meta(delete, hiv + #","tag":[{"code":"own"}]"#, as: both)
                == "6 DECLASSIFYLABEL")
        #expect(try await label() == nil)
        // The rules' own label is listed and guarded too.
        try await diagnose("r", #","code":{"text":"HIV infection"}"#)
        #expect(try await meta("Condition/r/$meta") == "1 HIV")
        #expect(try await meta("Condition/r/$meta-delete", hiv, as: nurse) == "403")
    }

    @Test func aDocumentIsWholeOrRefused() async throws {
        let server = try SharedServer.server
        try await server.put("Practitioner/dr")
        try await diagnose("kin")
        try await diagnose(
            "d",
            #","meta":{\#(hiv)},"asserter":{"reference":"Practitioner/dr"},"#
                + #""evidence":[{"detail":[{"reference":"Condition/kin"}]}]"#)
        try await diagnose("d")
        func compose(_ entry: String) async throws {
            try await server.put(
                "Composition/d",
                #","status":"final","type":{"text":"x"},"date":"2020","title":"x","#
                    + #""subject":{"reference":"Patient/d"},"author":[{"reference":"Patient/d"}],"#
                    + #""section":[{"section":[{"entry":[{"reference":"\#(entry)"}]}]}]"#)
        }
        try await compose("Condition/d/_history/1")
        for path in ["Composition/d/$document", "Composition/$document?id=d&persist=false"] {
            let document = try await server.invoke(path)
            #expect(
                document.entryResources.map(\.reference)
                    == ["Composition/d", "Patient/d", "Condition/d", "Practitioner/dr"])
            #expect(
                document["type"]?.string == "document" && document["meta"]?.source == "{\(hiv)}")
            #expect(ResourceValidator().validate(document, expectedType: "Bundle").isEmpty)
        }
        try await compose("Condition/kin")
        let path = "/fhir/Composition/d/$document"
        #expect(try await server.send("GET", path, as: server.nurse(refusedBy: "d")).status == 404)
        let hidden = try await server.send("GET", path, as: server.nurse(refusedBy: "kin"))
        _ = try await server.send("DELETE", "/fhir/Condition/kin")
        #expect(try await server.send("GET", path).text == hidden.text && hidden.status == 422)
        try await server.expectRefusals([
            ("Composition/d/$document?persist=true", 400, "POST the document"),
            ("Composition/$document", 400, "parameter id"),
        ])
    }

    @Test func aBatchAnswersOperationsAsTheirRoutesDo() async throws {
        let server = try SharedServer.server
        let patient = #"{"resourceType":"Patient","id":"b"}"#
        let batch = try await server.bundle(
            "batch",
            [
                ("GET metadata?_elements=fhirVersion", nil), ("PUT Patient/b", patient),
                ("GET /Patient/b/%24everything", nil), ("POST Patient/$validate", patient),
                ("POST Patient/b/$meta-add", parameters(#""tag":[{"code":"b"}]"#)),
                ("POST Patient/_search?_tag=b&_id=b", nil), ("GET Patient/b/$evrything", nil),
                ("GET Patient/none/$summary", nil), ("GET $export", nil), ("GET Nothing", nil),
            ])
        #expect(batch.entryStatuses == [200, 201, 200, 200, 200, 200, 404, 404, 422, 400])
        let resources = try JSONDocument(parsing: batch.body).root.entryResources
        #expect(
            resources.map { $0["resourceType"]?.string }
                == ["CapabilityStatement", "Bundle", "OperationOutcome", "Parameters", "Bundle"])
        #expect(resources.last?.entryIDs == ["b"])
        let urls = ["Patient/b/$everything", "$reindex"].map {
            #"{"request":{"method":"GET","url":"\#($0)"}}"#
        }
        let refused = try await server.send(
            "POST", "/fhir", as: server.nurse(refusedBy: "b"), json: Family.bundle("batch", urls))
        #expect(refused.entryStatuses == [404, 403])
        let many = try await server.bundle(
            "batch", Array(repeating: ("GET $none", nil), count: 101))
        #expect(many.entryStatuses.suffix(2) == [404, 413])
        #expect(
            try await server.bundle("transaction", [("GET Patient/b/$meta", nil)]).status == 400)
    }
}
