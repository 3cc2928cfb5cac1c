import Foundation
import Testing

extension ReplicatedMember {
    /// A patient answers a survey at the replica. Returns the command, to repeat after a takeover.
    func answerSurvey(_ client: HTTPClient) async throws -> [String] {
        let wallet = network.folder.path + "/ada.wallet"
        let token = network.folder.path + "/ada.token"
        let made = try await CairnBinary.run(
            ["wallet", "new", "--out", wallet, "--json"], environment: ["CAIRN_SERVER": second.url]
        ).stdout
        let person = try #require(try JSONText(Data(made.utf8))["person"]?.text)
        try await output(
            ["person", "enrol", "--wallet-public", wallet, "--role", "patient"], at: second)
        try await output(["survey", "create", "Stay"], at: second)
        let patient =
            #"{"resourceType":"Patient","identifier":"#
            + #"[{"system":"urn:cairn:person","value":"\#(person)"}]}"#
        _ = try await client.send("POST", "/fhir/Patient", Data(patient.utf8))
        let issued = try await CairnBinary.run([
            "survey", "token", "1", "--out", token, "--wallet", wallet, "--server", second.url,
        ])
        try #require(issued.exit == 0, "\(issued)")
        let command = ["survey", "answer", token, "4"]
        #expect(try await output(command, at: second).hasPrefix("received"))
        return command
    }
}
