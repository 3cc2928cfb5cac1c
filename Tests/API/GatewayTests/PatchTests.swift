import Foundation
import TestSupport
import Testing

/// PATCH, alone and in bundles.
@Suite(.serialized, .sharedServer) struct PatchTests {
    private static let female = #"{"op":"add","path":"/gender","value":"female"}"#

    private static func binary(_ operations: String) -> String {
        #"{"resourceType":"Binary","contentType":"application/json-patch+json","data":""#
            + Data("[\(operations)]".utf8).base64EncodedString() + #""}"#
    }

    private static let parameters = """
        {"resourceType":"Parameters","parameter":[{"name":"operation","part":[
        {"name":"type","valueCode":"replace"},{"name":"path","valueString":"Patient.gender"},
        {"name":"value","valueCode":"other"}]}]}
        """

    @Test func eachFormatMakesTheNextVersion() async throws {
        let server = try SharedServer.server
        try await server.put("Patient/p", #","extension":[{"url":"urn:x","valueDecimal":1.50}]"#)
        for (index, (type, body, gender)) in [
            ("application/json-patch+json", "[\(Self.female)]", "female"),
            ("application/fhir+json", Self.parameters, "other"),
            ("application/merge-patch+json", #"{"gender":"male"}"#, "male"),
            ("application/json", Self.parameters, "other"),
            ("application/json", "[\(Self.female)]", "female"),
            ("application/json+fhir", Self.parameters, "other"),
            ("application/fhir+json", "[\(Self.female)]", "female"),
            ("application/json; charset=utf-8", #"{"gender":"unknown"}"#, "unknown"),
        ].enumerated() {
            let answer = try await server.send(
                "PATCH", "/fhir/Patient/p",
                headers: [("content-type", type), ("if-match", "W/\"\(index + 1)\"")],
                body: Array(body.utf8))
            #expect(answer.status == 200 && answer.text.contains(":1.50"), "\(answer.text)")
            #expect(answer.headers["etag"] == "W/\"\(index + 2)\"")
            #expect(try await server.total("Patient?_id=p&gender=\(gender)") == 1)
        }
        let minimal = try await server.patch(
            "Patient?_id=p", Self.female, headers: [("prefer", "return=minimal")])
        #expect(minimal.status == 200 && minimal.body.isEmpty)
    }

    @Test func aRefusedPatchWritesNothing() async throws {
        let server = try SharedServer.server
        for id in ["r1", "r2", "gone"] { try await server.put("Patient/\(id)") }
        _ = try await server.send("DELETE", "/fhir/Patient/gone")
        _ = try await server.send(
            "PUT", "/fhir/Binary/file", headers: [("content-type", "text/plain")], body: [1])
        let height = try server.height
        for (target, operation, status) in [
            ("Patient/r1", #"{"op":"add"}"#, 400), ("Patient/r1", "{", 400),
            ("Patient/r1", Self.female + #",{"op":"test","path":"/id","value":"x"}"#, 422),
            ("Patient/r1", #"{"op":"replace","path":"/id","value":"r2"}"#, 422),
            ("Patient/r1", #"{"op":"replace","path":"/resourceType","value":"Person"}"#, 422),
            ("Patient/r1", #"{"op":"add","path":"/gender","value":"x"}"#, 422),
            ("Patient/none", Self.female, 404), ("Patient/gone", Self.female, 410),
            ("Patient?_id=none", Self.female, 404), ("Patient?_id=r1,r2", Self.female, 412),
            ("Patient", Self.female, 400), ("Patient?_id=r1&gender=", Self.female, 400),
            ("Binary/file", #"{"op":"add","path":"/language","value":"en"}"#, 422),
        ] {
            let answer = try await server.patch(target, operation)
            #expect(answer.status == status && answer.isOutcome, "\(target): \(answer.text)")
        }
        let late = [("if-match", "W/\"2\"")]
        #expect(try await server.patch("Patient/r1", Self.female, headers: late).status == 412)
        let text = try await server.send(
            "PATCH", "/fhir/Patient/r1", headers: [("content-type", "text/plain")], body: [1])
        #expect(text.status == 415)
        #expect(try server.height == height)
    }

    @Test func concurrentPatchesAllApplyOnce() async throws {
        let server = try SharedServer.server
        try await server.put("Patient/many", #","name":[{"given":["first"]}]"#)
        @Sendable func add(_ number: Int, key: Int) async throws -> Int {
            try await server.patch(
                number.isMultiple(of: 2) ? "Patient/many" : "Patient?_id=many",
                #"{"op":"add","path":"/name/0/given/-","value":"n\#(number)"}"#,
                headers: [("idempotency-key", "patch-\(key)")]
            ).status
        }
        try await withThrowingTaskGroup(of: Int.self) { group in
            for number in 0..<12 { group.addTask { try await add(number % 6, key: number % 6) } }
            for try await status in group { #expect(status == 200) }
        }
        #expect(try await add(8, key: 0) == 422)
        let names = try await server.send("GET", "/fhir/Patient/many").json["name"]
        #expect(((names as? [[String: Any]])?.first?["given"] as? [String])?.count == 7)
    }

    @Test func aTransactionPatchesWithWhatItCreates() async throws {
        let server = try SharedServer.server
        try await server.put(
            "Patient/t1", #","link":[{"type":"seealso","other":{"reference":"Patient/t2"}}]"#)
        try await server.put("Patient/t2", #","gender":"male""#)
        let urn = "urn:uuid:0c5f3b0a-0000-4000-8000-00000000000d"
        let manage = #"{"op":"add","path":"/managingOrganization","value":{"reference":"\#(urn)"}}"#
        let requests: [(line: String, resource: String?)] = [
            ("PATCH Patient/t1", Self.binary(manage)), ("PATCH Patient?_id=t2", Self.parameters),
            ("POST Organization \(urn)", #"{"resourceType":"Organization","name":"x"}"#),
            // Its id in the bundle must not redirect the link that t1 has.
            ("POST Patient", #"{"resourceType":"Patient","id":"t2"}"#), ("GET Patient/t1", nil),
        ]
        for _ in 0..<2 {
            let answer = try await server.bundle(
                "transaction", requests, headers: [("idempotency-key", "patches")])
            #expect(answer.entryStatuses == [200, 200, 201, 201, 200], "\(answer.text)")
        }
        let patched = try await server.send("GET", "/fhir/Patient/t1")
        #expect(patched.headers["etag"] == "W/\"2\"")
        #expect(patched.text.contains("\"Organization/") && patched.text.contains("\"Patient/t2\""))
        #expect(try await server.total("Patient?_id=t2&gender=other") == 1)
        let height = try server.height
        for second in ["PATCH Patient?_id=t1", "PATCH Patient/none"] {
            let refused = try await server.bundle(
                "transaction",
                [
                    ("PATCH Patient/t1", Self.binary(Self.female)),
                    (second, Self.binary(Self.female)),
                ])
            #expect(refused.status == (second.hasSuffix("none") ? 404 : 400), "\(refused.text)")
        }
        #expect(try server.height == height)
    }

    /// Each of these batches writes a Patient and then patches it.
    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func anotherServersBatchesApply() async throws {
        let files = SharedData.files("server-fixtures").filter { $0.path.hasSuffix("Patch.json") }
        #expect(!files.isEmpty)
        for file in files {
            let answer = try await SharedServer.server.send(
                "POST", "/fhir",
                headers: [
                    ("content-type", "application/fhir+json"), ("prefer", "return=representation"),
                ], body: try SharedData.bytes(file))
            #expect(answer.entryStatuses.allSatisfy { $0 < 300 }, "\(answer.text)")
            let last = answer.bundleEntries.last?["resource"] as? [String: Any]
            #expect(last?["gender"] as? String == "female", "\(answer.text)")
        }
    }
}
