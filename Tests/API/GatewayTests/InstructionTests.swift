import FHIR
import Foundation
import Testing

@Suite("A FHIR request's instructions are followed or refused", .serialized, .sharedServer)
struct InstructionTests {
    private static let provenance = """
        {"resourceType":"Provenance","recorded":"2024-03-01T08:00:00Z",\
        "agent":[{"who":{"display":"Müller"}}]}
        """

    private static func patient(_ id: String, active: Bool = true) -> String {
        #"{"resourceType":"Patient","id":"\#(id)","active":\#(active)}"#
    }

    private func put(_ id: String, active: Bool = true, _ headers: (String, String)...) async throws
        -> TestResponse
    {
        try await SharedServer.server.send(
            "PUT", "/fhir/Patient/\(id)", json: Self.patient(id, active: active), headers: headers)
    }

    private func get(_ path: String) async throws -> JSONView {
        try JSONDocument(parsing: try await SharedServer.server.send("GET", path).body).root
    }

    /// The targets of each Provenance that names a Patient.
    private func targets(_ id: String) async throws -> [[String]] {
        try await get("/fhir/Provenance?target=Patient/\(id)").items("entry").map {
            $0["resource"]?.items("target").compactMap { $0["reference"]?.string } ?? []
        }
    }

    @Test func aProvenanceIsStoredWithItsWritesOrNothingIs() async throws {
        let server = try SharedServer.server
        let header = ("x-provenance", Self.provenance)
        for _ in 0..<2 {
            #expect(try await put("p1", header, ("idempotency-key", "k")).status == 201)
        }
        #expect(try await targets("p1") == [["Patient/p1/_history/1"]])
        let filed = try await server.send("GET", "/fhir/Provenance?patient=p1")
        #expect(filed.text.contains("Müller"))
        for bad in ["{", Self.patient("x"), #"{"resourceType":"Provenance"}"#] {
            let refused = try await put("p2", ("x-provenance", bad))
            #expect([400, 422].contains(refused.status), "\(refused.text)")
        }
        let entries = ["p1", "p2"].map {
            #"{"request":{"method":"PUT","url":"Patient/\#($0)"},"resource":\#(Self.patient($0))}"#
        }.joined(separator: ",")
        for (kind, status) in [("batch", 400), ("transaction", 200)] {
            let bundle = #"{"resourceType":"Bundle","type":"\#(kind)","entry":[\#(entries)]}"#
            let answer = try await server.send("POST", "/fhir", json: bundle, headers: [header])
            #expect(answer.status == status, "\(answer.text)")
        }
        #expect(try await targets("p2") == [["Patient/p1/_history/2", "Patient/p2/_history/1"]])
        let upload = try await server.send(
            "POST", "/fhir/Binary", headers: [header, ("content-type", "text/plain")], body: [1])
        #expect(upload.status == 400 && upload.text.contains("not supported"), "\(upload.text)")
        #expect(try await server.send("GET", "/fhir/Patient/p1", headers: [header]).status == 200)
    }

    @Test func aDateConditionGuardsWritesAndReads() async throws {
        let server = try SharedServer.server
        let modified = try #require(try await put("d").headers["last-modified"])
        let old = ("if-unmodified-since", "Sun, 06 Nov 1994 08:49:37 GMT")
        #expect(try await put("d", active: false, old).status == 412)
        for method in ["GET", "DELETE"] {
            #expect(try await server.send(method, "/fhir/Patient/d", headers: [old]).status == 412)
        }
        #expect(try await put("d", ("if-unmodified-since", "yesterday")).status == 400)
        let met = try await put("d", active: false, ("if-unmodified-since", modified))
        #expect(met.status == 200 && met.headers["etag"] == #"W/"2""#)
    }

    @Test func cascadesAndOtherReleasesAreRefused() async throws {
        let server = try SharedServer.server
        _ = try await put("c")
        let deleted = try await server.send(
            "DELETE", "/fhir/Patient/c", headers: [("x-cascade", "delete")])
        #expect(deleted.status == 400 && deleted.text.contains("X-Cascade"))
        let json = "application/fhir+json"
        for (accept, status) in [
            ("\(json); fhirVersion=5.0", 406), ("\(json); fhirVersion=4.0", 200),
            ("\(json); fhirVersion=5.0, \(json); fhirVersion=4.0.1; q=0.5", 200),
        ] {
            let read = try await server.send(
                "GET", "/fhir/Patient/c", headers: [("accept", accept)])
            #expect(read.status == status, "\(accept)")
        }
        let written = try await server.send(
            "PUT", "/fhir/Patient/c", headers: [("content-type", "\(json); fhirVersion=3.0")],
            body: Array(Self.patient("c").utf8))
        #expect(written.status == 415 && written.text.contains("R4"))
    }

    @Test func anUnknownOperationIsNotFoundAtEveryLevel() async throws {
        for level in ["", "/Patient", "/Patient/1", "/Patient/1/_history/1", "/Binary"] {
            for method in ["GET", "POST"] {
                let answer = try await SharedServer.server.send(method, "/fhir\(level)/$expunge")
                #expect(answer.status == 404, "\(method) \(level)")
                #expect(answer.text.contains("the operation $expunge is not supported"))
            }
        }
    }

    @Test func anUnchangedUpdateIsSkippedOnRequest() async throws {
        let skip = ("prefer", "no-op=skip")
        let answers = [
            try await put("s", skip), try await put("s", skip),
            try await put("s", active: false, skip), try await put("s", active: false),
        ]
        #expect(answers.map { $0.headers["etag"]?.filter(\.isNumber) } == ["1", "1", "2", "3"])
        #expect(answers.map { $0.headers["preference-applied"] } == [nil, "no-op=skip", nil, nil])
    }

    @Test(arguments: ["Patient?_id=a1,a2,a3&", "Patient/a1/_history?", "Patient/_history?"])
    func previousLinksLeadBackToTheFirstPage(path: String) async throws {
        for id in ["a1", "a1", "a1", "a2", "a3"] { _ = try await put(id) }
        var pages = [SearchSet(bundle: try await get("/fhir/\(path)_count=1"))]
        for relation in ["next", "next", "previous", "previous"] {
            pages.append(SearchSet(bundle: try await get(try #require(pages.last?.link(relation)))))
        }
        let entries = pages.map { $0.bundle["entry"]?.rawBytes }
        #expect(entries == entries.reversed() && Set(entries).count == 3)
        #expect(pages.last?.link("previous") == nil)
    }

    @Test func r4sValueSetsExpandWithoutAPackage() async throws {
        let url = "http://hl7.org/fhir/ValueSet/administrative-gender"
        let set = try await get("/fhir/ValueSet/$expand?url=\(url)%7C4.0.1")
        let displays = set["expansion"]?.items("contains").map { $0["display"]?.string }
        #expect(displays == ["Male", "Female", "Other", "Unknown"])
        let byID = try await get("/fhir/ValueSet/administrative-gender/$expand")
        #expect(byID["expansion"]?.items("contains").count == 4)
        #expect(ResourceValidator().validate(set).filter { $0.isError }.isEmpty)
        #expect(try await get("/fhir/ValueSet/$expand?url=\(url)%7C5.0.0")["expansion"] == nil)
    }
}
