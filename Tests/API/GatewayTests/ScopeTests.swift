import Identity
import LedgerCore
import Testing

extension ApplicationTests {
    /// Who is a patient sees their record for good, long after the application is out.
    @Test func anApplicationMakesNobodyAPatient() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let answer = try await stage.exchange(try await stage.code(["scope": "user/Patient.*"]))
        let token = try #require(answer.json["access_token"] as? String, "\(answer.text)")
        let guest = try await stage.server.enrol(nil, roles: [.patient])
        func name(as credential: TestServer.Credential, _ more: String) async throws -> Int {
            try await stage.server.send(
                "PUT", "/fhir/Patient/\(stage.patient)", as: credential,
                json: #"{"resourceType":"Patient","id":"\#(stage.patient)","identifier":"#
                    + #"[{"system":"urn:cairn:person","value":"\#(guest)"}]\#(more)}"#
            ).status
        }
        #expect(try await name(as: .token(token), "") == 403)
        #expect(try await name(as: stage.server.own, "") == 200)
        // What colleagues said stands there when it changes the rest.
        #expect(try await name(as: .token(token), #","gender":"female""#) == 200)
    }

    /// Applications show at once who is at work.
    @Test func anApplicationReadsWhoLetItIn() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let own = try await Stage.create(
            stage.server, "Practitioner",
            #","identifier":[{"system":"urn:cairn:person","value":"\#(stage.person)"}]"#)
        let other = try await Stage.create(stage.server, "Practitioner", "")
        let answer = try await stage.exchange(
            try await stage.code(["scope": "openid fhirUser user/Observation.rs"]))
        let token = try #require(answer.json["access_token"] as? String, "\(answer.text)")
        #expect(try await stage.get("/fhir/Practitioner/\(own)", token) == 200)
        #expect(try await stage.get("/fhir/Practitioner/\(other)", token) == 404)
    }

    /// Whoever may see who read can let an application see it, of all patients or of one.
    @Test func anApplicationSeesWhoReadWhereItsScopeSaysSo() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        var command = WirePeopleCommand()
        command.grantRole.person = stage.person.bytes.field
        command.grantRole.role = Role.auditor.rawValue
        try await stage.server.govern(command)
        for (scope, seen) in [
            ("user/AuditEvent.read", [stage.patient, stage.other]),
            ("launch patient/AuditEvent.rs", [stage.patient]), ("user/Patient.read", []),
        ] as [(String, [String])] {
            let answer = try await stage.exchange(
                try await stage.code(["scope": scope, "launch": stage.patient]))
            let token = try #require(answer.json["access_token"] as? String, "\(answer.text)")
            for patient in [stage.patient, stage.other] {
                let found = try await stage.server.send(
                    "GET", "/fhir/AuditEvent?patient=\(patient)", as: .token(token))
                // To see it is a read, which stands there, too.
                let isSeen = found.json["total"] as? Int ?? 0 > 0
                #expect(
                    found.status == (seen.isEmpty ? 403 : 200) && isSeen == seen.contains(patient),
                    "\(found.text)")
            }
            // What clients stored.
            #expect(try await stage.get("/fhir/AuditEvent", token) == (seen.isEmpty ? 403 : 200))
        }
    }

    @Test func eachLetterOfAScopeCountsByItself() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let scope = "user/Observation.cs user/Basic.ru"
        let answer = try await stage.exchange(try await stage.code(["scope": scope]))
        #expect(answer.json["scope"] as? String == scope, "\(answer.text)")
        let token = try #require(answer.json["access_token"] as? String)
        #expect(try await stage.get("/directory/PractitionerRole", token) == 403)
        func send(_ method: String, _ path: String, _ json: String) async throws -> TestResponse {
            try await stage.server.send(method, "/fhir\(path)", as: .token(token), json: json)
        }
        func count(_ search: String) async throws -> Int? {
            let path = "/fhir/\(search)&_summary=count"
            return try await stage.server.send("GET", path, as: .token(token)).json["total"] as? Int
        }
        let made = try await send(
            "POST", "/Observation",
            #"{"resourceType":"Observation","status":"final","code":{"text":"x"}}"#)
        let id = try #require(made.json["id"] as? String, "\(made.text)")
        #expect(try await count("Observation?_id=\(id)") == 1)
        #expect(try await stage.get("/fhir/Observation/\(id)", token) == 403)

        // An update may create, as SMART has it.
        let note = #"{"resourceType":"Basic","id":"lettered","code":{"text":"x"}}"#
        #expect(try await send("PUT", "/Basic/lettered", note).status == 201)
        #expect(try await stage.get("/fhir/Basic?_id=lettered", token) == 403)
        let asked = [("POST", "Basic"), ("GET", "Basic/lettered"), ("DELETE", "Basic/lettered")]
        let entries = asked.map { method, url in
            #"{"request":{"method":"\#(method)","url":"\#(url)"}"#
                + (method == "POST" ? #","resource":\#(note)}"# : "}")
        }.joined(separator: ",")
        let batch = try await send(
            "POST", "", #"{"resourceType":"Bundle","type":"batch","entry":[\#(entries)]}"#)
        let answers = (batch.json["entry"] as? [[String: Any]] ?? []).map { entry in
            ((entry["response"] as? [String: Any])?["status"] as? String ?? "").prefix(3)
        }
        #expect(answers == ["403", "200", "403"], "\(batch.text)")
    }

    /// Other patients' prescriptions name the same medication, and whose a file is nobody has said.
    @Test func aLaunchReachesNothingOfOthersByWhatIsAboutNobody() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let answer = try await stage.exchange(
            try await stage.code(["scope": "launch patient/*.cruds", "launch": stage.patient]))
        let token = try #require(answer.json["access_token"] as? String, "\(answer.text)")
        let id = try await Stage.create(stage.server, "Medication", "")
        let path = "/fhir/Medication/\(id)"
        let file = try await stage.server.send(
            "PUT", "/fhir/Binary/unnamed", headers: [("content-type", "text/plain")], body: [1])
        #expect(file.status == 201, "\(file.text)")
        #expect(try await stage.get("/fhir/Binary/unnamed", token) == 404)
        #expect(try await stage.get(path, token) == 200)
        let changed = try await stage.server.send(
            "PUT", path, as: .token(token), json: #"{"resourceType":"Medication","id":"\#(id)"}"#)
        #expect(changed.status == 403, "\(changed.text)")
        #expect(try await stage.server.send("DELETE", path, as: .token(token)).status == 403)
    }
}
