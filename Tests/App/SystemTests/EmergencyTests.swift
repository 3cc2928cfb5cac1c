import Foundation
import Testing

/// A doctor of one member, records of a second, and a third that orders, each with a process of its
/// own.
@Suite("cairn emergency", .serialized)
struct EmergencyTests {
    private static func patient(_ client: HTTPClient, _ number: String) async throws -> String {
        let body = #"{"resourceType":"Patient","identifier":[{"value":"\#(number)"}]}"#
        let made = try await client.send("POST", "/fhir/Patient", Data(body.utf8))
        return try #require(made.headers["cairn-record"], "\(made)")
    }

    private static func open(
        _ server: RunningServer, _ number: String, at member: String = "Laboratory"
    ) async throws -> [String: Any] {
        let opened = try await server.run([
            "emergency", number, "--name", "Ada", "--reason", "unconscious", "--at", member,
            "--json",
        ])
        #expect(opened.exit == 0, "\(opened)")
        let answer = try JSONSerialization.jsonObject(with: Data(opened.stdout.utf8))
        return try #require(answer as? [String: Any])
    }

    private static func loseJournal(_ data: String) throws {
        let journal = data + "/emergency/log"
        try? FileManager.default.removeItem(atPath: journal)
        try Data("lost".utf8).write(to: URL(filePath: journal))
    }

    @Test(.soak) func recordsOpenInSecondsAlsoWhileNobodyOrders() async throws {
        let network = try await Network.pair()
        let port = try Network.freePort()
        let data = network.folder.path + "/laboratory"
        let joining = try network.join(
            try await network.invite(), data: data, name: "Laboratory",
            arguments: ["--peer-listen", "127.0.0.1:\(port)"])
        try await network.admit()
        let laboratory = try await RunningServer.ready(joining, data: data)
        let stopped = try network.second()
        try await network.nameCareProviders("Hospital", "Clinic", "Laboratory")
        _ = try await stopped.stop()
        // A journal is lost, and another one suffices.
        try Self.loseJournal(stopped.data)
        try await network.startClinic(arguments: [
            "--partner", "https://127.0.0.1:\(port)",
            "--emergency-journal", network.folder.path + "/journal",
        ])
        let there = try await laboratory.client()
        let records = [
            try await Self.patient(there, "4711"), try await Self.patient(there, "4712"),
        ]
        let clinic = try await network.second().client()
        let ready = try await clinic.get("/readyz")
        #expect(ready.status == 200 && ready.text.contains("break-glass journal"), "\(ready)")
        #expect(try await clinic.get("/fhir/Patient/\(records[0])").status == 404)

        // The node gives up waiting after less than three seconds.
        let first = try await Self.open(network.second(), "4711")
        #expect(first["patients"] as? [String] == ["Patient/\(records[0])"], "\(first)")
        #expect(try await clinic.get("/fhir/Patient/\(records[0])").status == 200)
        let event = try #require(first["id"] as? String)
        try await Network.eventually("whoever looks after the records there hears of it") {
            let inbox = try await laboratory.run(["inbox", "--json"])
            return (inbox.stdout.contains(event), "\(inbox)")
        }

        // The other way as well, with a key that the connection does not know yet.
        let rotated = try await laboratory.run(["secrets", "rotate", "stamp", "--data", data])
        #expect(rotated.exit == 0, "\(rotated)")
        let third = try await Self.patient(clinic, "4713")
        _ = try await Self.open(laboratory, "4713", at: "Clinic")
        try await Network.eventually("the clinic gives the records") {
            let read = try await there.get("/fhir/Patient/\(third)")
            return (read.status == 200, "\(read)")
        }

        try await network.hospital.kill()
        let second = try await Self.open(network.second(), "4712")
        #expect(second["provisional"] as? Bool == true, "\(second)")
        #expect(second["patients"] as? [String] == ["Patient/\(records[1])"], "\(second)")
        #expect(try await clinic.get("/fhir/Patient/\(records[1])").status == 200)

        // Also where the operator named no other.
        try Self.loseJournal(network.hospitalData)
        try await network.startHospital()
        let id = try #require(second["id"] as? String)
        try await Network.eventually("the ledger learns of it") {
            let listed = try await network.second().run(["emergency", "list"])
            return (listed.stdout.contains(id), "\(listed)")
        }
        let own = try await network.second().run([
            "emergency", "review", id, "--finding", "justified",
        ])
        #expect(own.exit != 0 && own.stderr.contains("same-officer"), "\(own)")
        #expect(try await laboratory.stop().exit == 0)
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
