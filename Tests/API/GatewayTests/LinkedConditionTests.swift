import FHIR
import Foundation
import Testing

/// Conditions that follow references, or mean other entries of their transaction.
@Suite(.serialized, .sharedServer) struct LinkedConditionTests {
    private func patient(_ number: String) -> String {
        #"{"resourceType":"Patient","identifier":[{"system":"urn:n","value":"\#(number)"}]}"#
    }

    private func result(of subject: String) -> String {
        #"{"resourceType":"Observation","status":"final","code":{"coding":[{"code":"k"}]},"#
            + #""subject":{"reference":"\#(subject)"}}"#
    }

    private func entry(_ line: String, _ resource: String, unless: String? = nil, urn: Int? = nil)
        throws -> String
    {
        let words = line.split(separator: " ").map(String.init)
        return try JSONObject([
            "fullUrl": urn.map { "urn:uuid:\($0)" },
            "resource": try JSONDocument(parsing: resource).root,
            "request": JSONObject(["method": words[0], "url": words[1], "ifNoneExist": unless]),
        ]).parsed().source
    }

    private func transact(_ entries: [String]) async throws -> TestResponse {
        try await SharedServer.server.send(
            "POST", "/fhir", json: Family.bundle("transaction", entries),
            headers: [("prefer", "return=representation")])
    }

    @Test func everyConditionalInteractionTakesAChain() async throws {
        let server = try SharedServer.server
        try await server.put("Patient/a", #","identifier":[{"value":"a"}]"#)
        let query = "patient.identifier=a&code=k"
        let body = result(of: "Patient/a")
        let path = "/fhir/Observation?" + query
        for status in [201, 200] {
            let answer = try await server.send(
                "POST", "/fhir/Observation", json: body, headers: [("if-none-exist", query)])
            #expect(answer.status == status, "\(answer.text)")
        }
        for _ in 0..<2 { #expect(try await server.send("PUT", path, json: body).status == 200) }
        let amend = #"{"op":"replace","path":"/status","value":"amended"}"#
        let nurse = try await server.nurse(refusedBy: "a")
        #expect(try await server.patch("Observation?" + query, amend, as: nurse).status == 404)
        #expect(try await server.patch("Observation?" + query, amend).status == 200)
        let second = try await server.send(
            "POST", "/fhir/Observation",
            json: result(of: "Patient?_has:Observation:patient:status=amended"))
        #expect(second.text.contains("Patient/a"), "\(second.text)")
        #expect(try await server.send("DELETE", path).status == 412)
        #expect(try await server.send("DELETE", path + "&code:not-in=urn:v").status == 400)
        #expect(try await server.send("DELETE", path + "&status=amended").status == 204)
        #expect(try await server.total("Observation?" + query) == 1)
    }

    @Test(arguments: [
        ("b", "patient=urn:uuid:1&code=k"), ("c", "subject:Patient=urn%3Auuid%3A1"),
        ("d", "patient.identifier=urn:n|d"), ("e", "_filter=subject+re+urn:uuid:1"),
    ])
    func aTransactionThatIsSentAgainCreatesNothing(_ number: String, _ query: String) async throws {
        let person = try entry(
            "POST Patient", patient(number), unless: "identifier=" + number, urn: 1)
        let create = try entry("POST Observation", result(of: "urn:uuid:1"), unless: query)
        let first = try await transact([create, person, create])
        #expect(first.entryStatuses == [201, 201, 200], "\(first.text)")
        #expect(try await transact([create, person, create]).entryStatuses == [200, 200, 200])
        let update = try entry("PUT Observation?" + query, result(of: "urn:uuid:1"))
        #expect(try await transact([update, person]).entryStatuses == [200, 200])
        #expect(
            try await SharedServer.server.total("Observation?patient.identifier=" + number) == 1)
    }

    @Test func aConditionFindsAnEarlierEntry() async throws {
        let answer = try await transact([
            entry("POST Patient", patient("f")),
            entry("POST Patient", patient("f"), unless: "identifier=urn:n|f", urn: 1),
            entry("POST Observation", result(of: "urn:uuid:1")),
            entry(
                "POST Basic",
                #"{"resourceType":"Basic","code":{"text":"x"},"#
                    + #""subject":{"reference":"Observation?patient.identifier=f"}}"#),
        ])
        try #require(answer.entryStatuses == [201, 200, 201, 201], "\(answer.text)")
        let stored = try JSONDocument(parsing: answer.body).root.entryResources
        #expect(stored[1].source == stored[0].source)
        #expect(stored[2]["subject"]?["reference"]?.string == stored[0].reference)
        #expect(stored[3]["subject"]?["reference"]?.string == stored[2].reference)
    }

    @Test(arguments: [
        ("h", "POST Patient"), ("j", "PUT Patient?identifier=j"),
    ])
    func aConditionFindsALaterEntry(_ number: String, _ request: String) async throws {
        let entries = try [
            entry("POST Patient", patient(number), unless: "identifier=" + number, urn: 1),
            entry("POST Observation", result(of: "urn:uuid:1")),
            entry(request, #"{"id":"\#(number)","# + patient(number).dropFirst()),
        ]
        let keyed = try await SharedServer.server.send(
            "POST", "/fhir", json: Family.bundle("transaction", entries),
            headers: [("idempotency-key", number)])
        #expect(keyed.status == 400 && keyed.text.contains("later entry 2"), "\(keyed.text)")
        let answer = try await transact(entries)
        try #require(answer.entryStatuses == [200, 201, 201], "\(answer.text)")
        let stored = try JSONDocument(parsing: answer.body).root.entryResources
        #expect(stored[0].source == stored[2].source)
        #expect(stored[1]["subject"]?["reference"]?.string == stored[2].reference)
        #expect(try await SharedServer.server.total("Patient?identifier=" + number) == 1)
    }

    @Test(arguments: ["before", "after"]) func aCreateComesBeforeAnUpdate(_ id: String) async throws
    {
        let entries = try [
            entry("POST Patient", patient(id), unless: "identifier=" + id),
            entry("PUT Patient/" + id, #"{"id":"\#(id)","# + patient(id).dropFirst()),
        ]
        #expect(
            try await transact(id == "before" ? entries : entries.reversed()).entryStatuses == [
                201, 201,
            ])
        #expect(try await SharedServer.server.total("Patient?identifier=" + id) == 2)
    }

    @Test(arguments: ["family=OST", "name:exact=Öster", "death-date=1960-03-01", "death-date=1960"])
    func textsAndDatesFindAnEarlierEntry(_ query: String) async throws {
        let json =
            #"{"resourceType":"Patient","name":[{"family":"Öster"}],"#
            + #""deceasedDateTime":"1960-03-01T23:30:00-11:00"}"#
        let create = try entry("POST Patient", json, unless: query)
        #expect(try await transact([create, create]).entryStatuses == [201, 200])
        _ = try await SharedServer.server.send("DELETE", "/fhir/Patient?family=ost")
    }

    @Test func whatWouldDuplicateOrCannotBeResolvedIsRefused() async throws {
        let plain = try entry("POST Patient", patient("g"))
        let named = try entry("POST Patient", patient("g"), urn: 1)
        let cases: [([String], Int)] = try [
            ([entry("PUT Patient?identifier=g", patient("g")), plain], 400),
            ([plain, plain, entry("POST Patient", patient("g"), unless: "identifier=g")], 412),
            ([entry("POST Patient", patient("g"), unless: "link=urn:uuid:1", urn: 1)], 400),
            ([named, #"{"request":{"method":"DELETE","url":"Flag?patient=urn:uuid:1"}}"#], 400),
        ]
        for (entries, status) in cases {
            let answer = try await transact(entries)
            #expect(answer.status == status, "\(answer.text)")
        }
        #expect(try await SharedServer.server.total("Patient?identifier=g") == 0)
        // An identifier may be the same URN: that is no reference.
        let own = try entry(
            "POST Patient", patient("urn:uuid:1"), unless: "identifier=urn:uuid:1", urn: 1)
        for status in [201, 200] { #expect(try await transact([own]).entryStatuses == [status]) }
    }
}
