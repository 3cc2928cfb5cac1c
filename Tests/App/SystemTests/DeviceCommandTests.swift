import Foundation
import Testing

/// `cairn device` against the program.
@Suite struct DeviceCommandTests {
    @Test func whatWasAcknowledgedSurvivesAKill() async throws {
        let folder = try TempFolder("devices")
        func path(_ name: String) -> String { folder.url(name).path }
        let key = try await CairnBinary.run(["device", "key", path("watch.pem")])
        try folder.write(Data(key.stdout.utf8), to: "watch.pub")
        try folder.write(Data(#"{"resourceType":"Patient","id":"ada"}"#.utf8), to: "ada.json")
        try folder.write(Data(#"[{"n":"spo2","t":1.7e9,"v":97}]"#.utf8), to: "pack.json")
        func send(to server: RunningServer) async throws -> String {
            try await server.run(
                ["device", "send", path("pack.json"), "--key", path("watch.pem"), "--json"]
            ).stdout
        }
        let first = try await RunningServer.start(folder.path + "/data")
        _ = try await first.run(["load", path("ada.json")])
        let enrolled = try await first.run(
            ["device", "enrol", "Watch", "--patient", "ada", "--public-key", path("watch.pub")])
        #expect(enrolled.exit == 0, "\(enrolled)")
        #expect(try await send(to: first).contains(#""stored":1"#))
        try await first.kill()

        let second = try await RunningServer.start(folder.path + "/data")
        #expect(try await second.client().count("Observation") == 1)
        #expect(try await send(to: second).contains(#""repeated":1"#))
        #expect(try await second.stop().exit == 0)
    }
}
