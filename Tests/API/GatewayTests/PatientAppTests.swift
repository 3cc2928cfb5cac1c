import Foundation
import Identity
import LedgerCore
import Testing

extension ApplicationTests {
    private func decide(
        _ stage: Stage, _ question: [String: String], without: [String] = [],
        as key: WalletKey? = nil
    ) async throws -> String {
        let body = try JSONSerialization.data(withJSONObject: [
            "answer": "allow", "without": without,
        ])
        let answer = try await stage.server.send(
            "POST", "/oauth/request?\(try stage.question(question))",
            as: .wallet(key ?? stage.nurse), body: Array(body))
        let location = answer.json["location"] as? String ?? answer.text
        return location.firstMatch(of: /&code=([^&]+)/).map { String($0.1) } ?? location
    }

    @Test func aLaunchIsOpaqueServesOnceAndNamesTheVisit() async throws {
        let stage = try await Stage.make()
        try stage.register([
            OAuthClient(
                id: "app", name: "Charts", redirects: [Self.redirect],
                launch: "https://app.example/launch?lang=en", person: nil, keys: [])
        ])
        let visit = try await Stage.create(
            stage.server, "Encounter",
            #","status":"in-progress","class":{"code":"AMB"},"#
                + #""subject":{"reference":"Patient/\#(stage.patient)"}"#)
        let browser = try await SessionTests.browser(stage.server, as: .wallet(stage.nurse))
        let link = "/oauth/launch/app/\(stage.patient)"
        #expect(try await browser.send("GET", "/patients/\(stage.patient)").text.contains(link))
        let address = try #require(await browser.send("GET", link).headers["location"])
        #expect(
            address.hasPrefix("https://app.example/launch?lang=en&iss=http")
                && !address.contains(stage.patient))
        let question = [
            "scope": "launch patient/*.rs",
            "launch": String(address.split(separator: "launch=")[1]),
        ]
        let colleague = WalletKey.generate()
        _ = try await stage.server.enrol(colleague, roles: [.nurse])
        #expect(try await decide(stage, question, as: colleague).contains("error=invalid_request"))
        let token = try await stage.exchange(decide(stage, question)).json
        #expect(
            token["patient"] as? String == stage.patient && token["encounter"] as? String == visit)
        #expect(token["need_patient_banner"] as? Bool == true)
        let style = try #require(token["smart_style_url"] as? String).dropFirst(stage.base.count)
        #expect(
            try await stage.server.send("GET", String(style), as: TestServer.Credential.none).json[
                "color_text"] != nil)
        #expect(try await decide(stage, question).contains("error=invalid_request"))
    }

    @Test func aClientThatNeedsAVisitGetsTheLatest() async throws {
        let stage = try await Stage.make()
        var visits = [String]()
        for year in ["2020", "2022", "2021"] {
            visits.append(
                try await Stage.create(
                    stage.server, "Encounter",
                    #","status":"finished","class":{"code":"AMB"},"period":{"start":"\#(year)","end":"\#(year)"},"#
                        + #""subject":{"reference":"Patient/\#(stage.patient)"}"#))
        }
        let question = ["scope": "launch launch/encounter patient/*.rs", "launch": stage.patient]
        #expect(
            try await stage.exchange(decide(stage, question)).json["encounter"] as? String
                == visits[1])
    }

    @Test func aClientWithASecretMustSendIt() async throws {
        let stage = try await Stage.make()
        var client = Self.application
        let secret = client.makeSecret()
        try stage.register([client])
        let code = try await stage.code()
        #expect(try await stage.exchange(code).text.contains("invalid_client"))
        let form = Self.form([
            "grant_type": "authorization_code", "code": code, "redirect_uri": Self.redirect,
            "code_verifier": Self.verifier,
        ])
        for (pair, status) in [
            ("app:", 401), ("app:wrong", 401), ("other:\(secret)", 401), ("app:\(secret)", 200),
        ] {
            let answer = try await stage.server.send(
                "POST", "/oauth/token", as: TestServer.Credential.none,
                headers: [
                    ("content-type", "application/x-www-form-urlencoded"),
                    ("authorization", "Basic " + Data(pair.utf8).base64EncodedString()),
                ], body: Array(form.utf8))
            #expect(answer.status == status, "\(answer.text)")
        }
    }

    @Test func whatIsUntickedIsWithheldAndNeverNone() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let system = "http://terminology.hl7.org/CodeSystem/observation-category"
        for category in ["laboratory", "survey"] {
            _ = try await Stage.create(
                stage.server, "Observation",
                #","status":"final","code":{"text":"x"},"#
                    + #""category":[{"coding":[{"system":"\#(system)","code":"\#(category)"}]}],"#
                    + #""subject":{"reference":"Patient/\#(stage.patient)"}"#)
        }
        let question = [
            "scope": "launch offline_access patient/*.read user/AllergyIntolerance.rs",
            "launch": stage.patient,
        ]
        #expect(try await decide(stage, question, without: ["Alergy"]).contains("not offered"))
        let answer = try await stage.exchange(
            decide(
                stage, question,
                without: [
                    "AllergyIntolerance", "offline_access", "Observation?category=\(system)|survey",
                ]))
        let token = try #require(answer.json["access_token"] as? String, "\(answer.text)")
        #expect(answer.json["refresh_token"] == nil)
        let chart = "Patient/\(stage.patient)"
        for path in [
            "AllergyIntolerance", "AllergyIntolerance/any", "AllergyIntolerance/_history",
            chart + "/AllergyIntolerance", chart + "/$everything?_type=AllergyIntolerance",
        ] {
            #expect(try await stage.get("/fhir/" + path, token) == 403, "\(path)")
        }
        #expect(
            try await stage.server.send(
                "GET", "/fhir/Group/any/$export", as: .token(token),
                headers: [("prefer", "respond-async")]
            ).status == 403)
        for path in [
            "Observation", chart + "/$everything", chart + "/$summary",
            "Patient?_revinclude=AllergyIntolerance:patient",
            "Patient?_has:AllergyIntolerance:patient:code=1", "Condition?patient=\(stage.other)",
            "Patient/\(stage.other)/Condition", "Patient?_id=other",
            "Condition?patient:identifier=7", "DocumentReference/$docref?patient=other",
        ] {
            let text = try await stage.server.send("GET", "/fhir/" + path, as: .token(token)).text
            #expect(
                text.contains("withheld") && !text.contains("no-allergy-info")
                    && !text.contains("survey"), "\(text)")
        }
        #expect(
            try await stage.server.send("GET", "/fhir/Observation", as: .token(token)).json["total"]
                as? Int == 1)
    }
}
