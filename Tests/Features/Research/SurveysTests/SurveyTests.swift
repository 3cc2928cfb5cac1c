import CLIKit
import CairnClient
import FHIR
import Foundation
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
@testable import Surveys
import Testing

@Suite struct SurveyTests {
    @Test func aTokenIsIssuedOnceAndCountsOnce() async throws {
        try await TestNetwork.with(["Northside"]) { network in
            var patients: [TestPerson] = []
            for n in 0..<10 { patients.append(try await network[0].enrolPatient("p\(n)")) }
            let stage = SurveyStage(network: network, patients: patients)
            #expect(try await !patients[0].page("/home").contains("/surveys"))
            let survey = try await stage.creating()
            #expect(try await patients[0].page("/home").contains("/surveys"))
            let tokens = try await stage.issuing(survey)
            try await stage.counting(tokens)
            try await stage.medicines(other: tokens[0])
        }
    }
}

private struct SurveyStage {
    let network: TestNetwork
    let patients: [TestPerson]

    private func post(_ path: String, _ body: some Encodable, as person: TestPerson) async throws
        -> TestReply
    {
        try await person.send("POST", "/api/v1/surveys" + path, body: canonicalJSON(body))
    }

    private func create(
        _ title: String, medicine: String? = nil, effects: [String] = [], batch: Int = 5
    ) async throws -> TestReply {
        let body = SurveyQuestion(title: title, medicine: medicine, effects: effects, batch: batch)
        return try await post("", body, as: network[0].administrator)
    }

    private func request(_ token: Token, as patient: Int) async throws -> TestReply {
        let body = SurveyTokenRequest(survey: token.survey, blinded: token.blinded ?? "")
        return try await post("/tokens", body, as: patients[patient])
    }

    private func signed(_ pending: Token, _ survey: Survey, as patient: Int) async throws -> Token {
        var token = pending
        let reply = try await request(token, as: patient)
        let signature = try #require(try reply.json.at("blindSignature"), "\(reply.text)")
        try token.finalize(signature, modulus: survey.modulus)
        return token
    }

    private func anonymously<Answer: Sendable>(_ call: APICall<Answer>) async throws -> Answer {
        let address = try #require(ServerAddress(network[0].url))
        return try await CairnHTTPClient.with(server: address, credentials: .none) {
            try await $0.answer(to: call)
        }
    }

    private func counts(_ token: Token, _ choices: String...) async throws -> Bool {
        let body = SurveyAnswer(
            survey: token.survey, nonce: token.nonce, signature: token.signature ?? "",
            choices: choices)
        return try await !anonymously(SurveyRoutes.answer.call(body: body)).repeated
    }

    /// The numbers of the attempts that succeeded.
    private func race(_ attempt: @escaping @Sendable (Int) async throws -> Bool) async throws
        -> [Int]
    {
        try await withThrowingTaskGroup(of: [Int].self) { group in
            for n in 0..<8 { group.addTask { try await attempt(n) ? [n] : [] } }
            return try await group.reduce([], +)
        }
    }

    func creating() async throws -> Survey {
        let first = try await create("Stay")
        #expect(try await create("Stay").text == first.text)
        #expect(try await create("stay", batch: 6).status == 409)
        let refused = try await [
            create(" "), create("a\nb"), create("a", batch: 4), create("a", medicine: "C10"),
            create("a", effects: ["x", "x"]),
        ]
        #expect(refused.allSatisfy { $0.status == 422 })
        return try JSONDecoder().decode(Survey.self, from: Data(first.bytes))
    }

    func issuing(_ survey: Survey) async throws -> [Token] {
        for blinded in ["", "zz", "01", survey.modulus] {
            let body = SurveyTokenRequest(survey: survey.id, blinded: blinded)
            #expect(try await post("/tokens", body, as: patients[0]).status == 422)
        }
        let rivals = try (0..<8).map { _ in try Token(for: survey) }
        let winners = try await race { try await request(rivals[$0], as: 0).status == 200 }
        try #require(winners.count == 1)
        // The winner's response was dropped.
        try await network.restart(network[0])
        #expect(try await request(Token(for: survey), as: 0).status == 409)
        var tokens = [try await signed(rivals[winners[0]], survey, as: 0)]
        for n in 1..<10 { tokens.append(try await signed(Token(for: survey), survey, as: n)) }
        return tokens
    }

    func counting(_ tokens: [Token]) async throws {
        func look() async throws -> String {
            try await patients[0].page("/api/v1/surveys")
        }
        let first = tokens[0]
        let good = first.signature ?? ""
        for (signature, choices) in [
            (good, []), (good, ["6"]), (good, ["1", "2"]), ("", ["1"]), ("z", ["1"]),
            (tokens[1].signature ?? "", ["1"]),
        ] {
            let body = SurveyAnswer(
                survey: first.survey, nonce: first.nonce, signature: signature, choices: choices)
            #expect(try await post("/answers", body, as: patients[0]).status == 422)
        }
        var looks = [try await look()]
        #expect(try await race { _ in try await counts(first, "5") }.count == 1)
        try await network.restart(network[0])
        #expect(try await !counts(first, "1"))
        for n in 1..<10 {
            looks.append(try await look())
            #expect(try await counts(tokens[n], "\(n % 2 + 2)"))
        }
        #expect(Set(looks[..<5]).count == 1 && Set(looks[5...]).count == 1)
        #expect(looks[0].contains(#""answers":0,"counts":[0,0,0,0,0]"#))
        #expect(looks[5].contains(#""answers":5,"counts":[0,2,2,0,1]"#))
        #expect(try await look().contains(#""answers":10,"counts":[0,4,5,0,1]"#))
        #expect(
            try await patients[0].get("/surveys/public").shows("so far: 10", "Nobody can reply"))
    }

    func medicines(other: Token) async throws {
        let reply = try await create(
            "Statin", medicine: "urn:drugs|1", effects: ["Nausea", TestPerson.markup])
        let survey = try JSONDecoder().decode(Survey.self, from: Data(reply.bytes))
        let code = #"{"coding":[{"system":"urn:drugs","code":"1"}]}"#
        let coded = #""medicationCodeableConcept":"# + code
        try await network[0].put("Medication", "m", #","code":"# + code)
        let cases = [
            ("completed", coded),
            ("completed", #""medicationReference":{"reference":"Medication/m"}"#),
            ("cancelled", coded), ("completed", coded.replacing("1", with: "2")),
        ]
        for (n, (status, medicine)) in cases.enumerated() {
            try await network[0].put(
                "MedicationDispense", "d\(n)",
                #","status":"\#(status)","subject":{"reference":"Patient/p\#(n)"},"# + medicine)
            #expect(try await patients[n].page("/surveys").contains("Statin") == (n < 2))
            guard n < 2 else {
                #expect(try await request(Token(for: survey), as: n).status == 403)
                continue
            }
            let token = try await signed(Token(for: survey), survey, as: n)
            #expect(try await counts(token, "Nausea", TestPerson.markup))
        }
        #expect(try await patients[0].page("/surveys/public").contains("Nausea"))
        let body = SurveyAnswer(
            survey: survey.id, nonce: other.nonce, signature: other.signature ?? "",
            choices: ["Nausea"])
        #expect(try await post("/answers", body, as: patients[0]).status == 422)
    }
}
