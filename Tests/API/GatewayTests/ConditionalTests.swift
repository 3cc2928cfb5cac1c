import Foundation
import Testing

/// Conditional create, update and delete, alone and in bundles.
@Suite(.serialized, .sharedServer) struct ConditionalTests {
    private static func patient(_ number: String, id: String? = nil) -> String {
        #"{"resourceType":"Patient","identifier":[{"system":"urn:c","value":"\#(number)"}]"#
            + (id.map { #","id":"\#($0)"}"# } ?? "}")
    }

    @Test func conditionalUpdateAndDeleteDependOnTheMatches() async throws {
        let server = try SharedServer.server
        for id in ["twin1", "twin2"] {
            _ = try await server.send("PUT", "/fhir/Patient/\(id)", json: Self.patient("t", id: id))
        }
        for (number, id, ifMatch, status) in [
            ("a", nil, "*", 412), ("a", nil, nil, 201), ("a", nil, "W/\"1\"", 200),
            ("a", nil, "W/\"1\"", 412), ("a", "other", nil, 400), ("b", "own", nil, 201),
            ("b", "own", nil, 200), ("b", nil, nil, 200), ("c", "own", nil, 409),
            ("t", nil, nil, 412), ("", nil, nil, 400),
        ] as [(String, String?, String?, Int)] {
            let answer = try await server.send(
                "PUT", "/fhir/Patient?identifier=\(number)&_format=json",
                json: Self.patient(number.isEmpty ? "x" : number, id: id),
                headers: ifMatch.map { [("if-match", $0)] } ?? [])
            #expect(answer.status == status, "\(number): \(answer.text)")
        }
        #expect(try await server.total("Patient?identifier=a,b,c,x") == 2)
        #expect(try await server.send("GET", "/fhir/Patient/own").headers["etag"] == "W/\"3\"")
        for (query, status, left) in [
            ("", 400, 4), ("?identifier=", 400, 4), ("?_count=1", 400, 4),
            ("?identifier=t", 412, 4),
            ("?identifier=none", 204, 4), ("?identifier=b", 204, 3),
        ] {
            #expect(try await server.send("DELETE", "/fhir/Patient\(query)").status == status)
            #expect(try await server.total("Patient?identifier=a,b,t") == left, "\(query)")
        }
    }

    /// The criteria are spelt in several ways, so that the ledger has to decide between requests.
    @Test(arguments: [nil, "raced"])
    func concurrentRequestsCreateOnce(id: String?) async throws {
        let server = try SharedServer.server
        let number = "race-\(id ?? "new")"
        let json = Self.patient(number, id: id)
        let statuses = try await withThrowingTaskGroup(of: Int.self) { group in
            for bar in ["|", "%7C", "%7c"] {
                let criteria = "identifier=urn:c\(bar)\(number)"
                for _ in 0..<3 {
                    group.addTask {
                        try await server.send("PUT", "/fhir/Patient?\(criteria)", json: json).status
                    }
                }
                group.addTask {
                    try await server.bundle("transaction", [("PUT Patient?\(criteria)", json)])
                        .entryStatuses.first ?? 0
                }
            }
            return try await group.reduce(into: [Int]()) { $0.append($1) }
        }
        #expect(statuses.sorted() == Array(repeating: 200, count: 11) + [201])
        #expect(try await server.total("Patient?identifier=\(number)") == 1)
    }

    @Test(arguments: [
        ("m+0200", "m+0200"), ("n 0200", "n+0200"), ("o+0200", "o%2B0200"), ("p+1", "urn:c%7Cp+1"),
        ("50%25", "50%25"), ("q,r", "q,r"), ("Öst", "Öst"), ("Örn", "%C3%96rn"),
    ])
    func aCreateDoesNotDuplicateWhateverItsEscaping(number: String, written: String) async throws {
        let server = try SharedServer.server
        let token = TestServer.Credential.token(try await server.token())
        let json = Self.patient(number)
        for status in [201, 200] {
            let answer = try await server.send(
                "POST", "/fhir/Patient", as: token, json: json,
                headers: [("if-none-exist", "identifier=\(written)")])
            #expect(answer.status == status, "\(answer.text)")
        }
        let update = try await server.bundle("batch", [("PUT Patient?identifier=\(written)", json)])
        #expect(update.entryStatuses == [200], "\(update.text)")
    }

    /// Criteria that went through another encoding, case or system than the identifier.
    @Test(arguments: [("Ö6", "?6"), ("Ö7", "O%CC%887"), ("abc", "ABC"), ("z", "urn:other|z")])
    func aResourceThatMissesItsConditionIsCreatedOnce(number: String, written: String) async throws
    {
        let server = try SharedServer.server
        let json = Self.patient(number)
        let criteria = "identifier=\(written)"
        @Sendable func create() async throws -> TestResponse {
            try await server.send(
                "POST", "/fhir/Patient", json: json, headers: [("if-none-exist", criteria)])
        }
        let update: (line: String, resource: String?) = ("PUT Patient?\(criteria)", json)
        #expect(try await server.bundle("transaction", [update, update]).status == 400)
        async let one = create()
        async let other = create()
        let answers = try await [one, other].sorted { $0.status < $1.status }
        #expect(answers.map(\.status) == [201, 400] && answers[1].text.contains("duplicate"))
        #expect(try await server.bundle("batch", [update]).entryStatuses == [400])
        let id = try #require(answers[0].json["id"] as? String)
        #expect(try await server.send("DELETE", "/fhir/Patient/\(id)").status == 204)
        #expect(try await create().status == 201)
    }

    @Test func aTransactionDoesNotRepeatAConditionThatItsResourceMisses() async throws {
        let entry =
            #"{"resource":\#(Self.patient("missed")),"request":{"method":"POST","url":"Patient","#
            + #""ifNoneExist":"identifier=MISSED"}}"#
        let answer = try await SharedServer.server.send(
            "POST", "/fhir", json: Family.bundle("transaction", [entry, entry]))
        #expect(answer.status == 400 && answer.text.contains("duplicate"), "\(answer.text)")
    }

    @Test func aConditionInLatin1IsRefused() async throws {
        let server = try SharedServer.server
        let body = Array(Self.patient("Ö").utf8)
        let head = try server.head(
            "POST", "/fhir/Patient", .token(try await server.token()),
            [("content-type", "application/fhir+json"), ("if-none-exist", "identifier=Ö")],
            length: body.count)
        let answer = try await server.exchange(head.replacing(Array("Ö".utf8), with: [0xD6]) + body)
        #expect(answer.status == 400 && answer.text.contains("UTF-8"), "\(answer.text)")
    }

    @Test func aTransactionResolvesConditionsAfterItsDeletions() async throws {
        let server = try SharedServer.server
        for id in ["x1", "x2"] {
            _ = try await server.send("PUT", "/fhir/Patient/\(id)", json: Self.patient(id, id: id))
        }
        let urn = "urn:uuid:0c5f3b0a-0000-4000-8000-00000000000e"
        let requests: [(line: String, resource: String?)] = [
            ("PUT Patient?identifier=x1 \(urn)", Self.patient("x1")),
            ("PUT Patient?identifier=urn:c|x2", Self.patient("x2")),
            ("DELETE Patient?identifier=x2", nil), ("DELETE Patient?identifier=x9", nil),
            ("POST Condition", #"{"resourceType":"Condition","subject":{"reference":"\#(urn)"}}"#),
        ]
        for _ in 0..<2 {
            let answer = try await server.bundle(
                "transaction", requests, headers: [("idempotency-key", "conditions")])
            #expect(answer.entryStatuses == [200, 201, 204, 204, 201], "\(answer.text)")
        }
        #expect(try await server.total("Condition?patient=x1") == 1)
        #expect(try await server.total("Patient?identifier=x2") == 1)
        #expect(try await server.send("GET", "/fhir/Patient/x2").status == 410)
        let height = try server.height
        for overlapping: [(line: String, resource: String?)] in [
            [
                ("PUT Patient/x1", Self.patient("x1", id: "x1")),
                ("DELETE Patient?identifier=x1", nil),
            ],
            ["|", "%7C"].map { ("PUT Patient?identifier=urn:c\($0)x3", Self.patient("x3")) },
        ] {
            #expect(try await server.bundle("transaction", overlapping).status == 400)
        }
        #expect(try server.height == height)
    }
}
