import Testing

/// What an application hears that is known here and asks wrongly.
extension ApplicationTests {
    /// It waits for an answer, and the person can do nothing about it.
    @Test func anApplicationHearsWhatIsWrongWithItsQuestion() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let issuer = "http%3A%2F%2F127.0.0.1%3A\(stage.server.port)"
        func expectBack(_ location: String?, _ code: String) {
            let start = "\(Self.redirect)&error=\(code)&iss=\(issuer)&state=a%20b"
            #expect(location?.hasPrefix("\(start)&error_description=") == true, "\(location ?? "")")
        }
        let faults: [(change: [String: String], code: String)] = [
            (["response_type": ""], "invalid_request"),
            (["response_type": "token"], "unsupported_response_type"),
            (["code_challenge": ""], "invalid_request"),
            (["code_challenge_method": "plain"], "invalid_request"),
            (["aud": ""], "invalid_request"),
            (["aud": "https://evil.example/fhir"], "invalid_request"),
            (["scope": ""], "invalid_scope"),
        ]
        let twice = "\(try stage.question())&scope=openid"
        var questions = try faults.map { (try stage.question($0.change), $0.code) }
        questions.append((twice, "invalid_request"))
        // Nobody has to log in for that.
        for (question, code) in questions {
            let answer = try await stage.server.send(
                "GET", "/oauth/authorize?\(question)", as: TestServer.Credential.none)
            #expect(answer.status == 302, "\(code): \(answer.text)")
            expectBack(answer.headers["location"], code)
        }
        // What somebody can give, only they tell.
        for scope in ["email", "system/*.read"] {
            let question = try stage.question(["scope": scope])
            let asked = try await stage.server.send(
                "GET", "/oauth/request?\(question)", as: .wallet(stage.nurse))
            #expect(asked.status == 302, "\(asked.text)")
            expectBack(asked.headers["location"], "invalid_scope")
            let answered = try await stage.server.send(
                "POST", "/oauth/request?\(question)", as: .wallet(stage.nurse),
                body: Array(#"{"answer":"allow"}"#.utf8))
            expectBack(answered.json["location"] as? String, "invalid_scope")
        }
    }

    /// It may be a stranger's.
    @Test func nobodyIsSentToAnAddressThatIsNotRegistered() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let good = try stage.question()
        for question in [
            try stage.question(["client_id": "other", "aud": ""]),
            try stage.question(["redirect_uri": "https://evil.example/", "aud": ""]),
            "\(good)&redirect_uri=https%3A%2F%2Fevil.example%2F", "\(good)&client_id=other",
        ] {
            let answer = try await stage.server.send(
                "GET", "/oauth/authorize?\(question)", as: TestServer.Credential.none)
            #expect(answer.status == 400 && answer.headers["location"] == nil, "\(question)")
        }
        let answer = try await stage.server.send(
            "GET", "/oauth/authorize?\(good)", as: TestServer.Credential.none)
        #expect(answer.headers["refresh"] == "0; url=/oauth/request?\(good)", "\(answer.text)")
    }
}
