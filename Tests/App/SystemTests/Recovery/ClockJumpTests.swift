import Foundation
import Testing

@Suite struct ClockJumpTests {
    @Test func aJumpWaitsForTheOperatorAndAWrongLedgerDateHasARemedy() async throws {
        let folder = try TempFolder("jump")
        let clock = try await SetClock()
        let data = folder.path + "/data"
        var server = try await RunningServer.start(data, environment: clock.environment)
        func client() async throws -> HTTPClient {
            let token = try await clock.run(["token"], at: server).stdout
            return HTTPClient(url: server.url, token: token.trimmingCharacters(in: .newlines))
        }
        func expectRefusal(_ words: String) async throws {
            let answer = try await client().put(resource: "Patient/a")
            #expect(answer.status == 503 && answer.text.contains(words), "\(answer)")
        }
        try clock.set(365 * 86_400)
        try await expectRefusal("days ahead")
        _ = try await server.stop()
        server = try await RunningServer.start(data, environment: clock.environment)
        try await expectRefusal("days ahead")
        #expect(try await clock.run(["clock", "confirm", "--data", data], at: server).exit == 0)
        try await client().waitUntilItWrites()

        _ = try await server.stop()
        try clock.set(0)
        server = try await RunningServer.start(data)
        try await expectRefusal("days back")
        _ = try await server.run(["clock", "confirm", "--data", data])
        try await client().waitUntilItWrites()
        let written =
            try await client().put(resource: "Patient/a").object["meta"] as? [String: String]
        #expect(
            written?["lastUpdated"] ?? "" > Date(timeIntervalSinceNow: 364 * 86_400).ISO8601Format()
        )
        let doctor = try await server.run(["doctor"]).stdout
        let remedy = try #require(
            doctor.firstMatch(of: /cairn (clock confirm --ledger-until .*)/), "\(doctor)"
        ).1
        let proof = folder.path + "/proof"
        for command in [
            remedy.split(separator: " ").map(String.init), ["proof", "Patient/a", "--out", proof],
            ["verify", "--proof", proof, "--trust", data + "/genesis.cairn"],
        ] {
            let result = try await server.run(command)
            #expect(result.exit == 0, "\(result)")
        }
    }
}
