import CairnKit
@testable import NodeTestSupport
import Testing

@Suite(.features) struct SharedHoldTests {
    @Test func anHL7OrderAgainstAnAllergyIsOnHoldAtBothMembers() async throws {
        try await TestNetwork.with(["Clinic", "Hospital"]) { net in
            let doctor = net[0].administrator
            let other = net[1].administrator
            func send(_ type: String, _ segments: String...) async throws {
                let header =
                    #"MSH|^~\&|HIS|HIS|CAIRN|CAIRN|20250301080000+0000||"#
                    + #"\#(type)|\#(type.prefix(3))|P|2.5.1"#
                let text = ([header, "PID|1||77^^^HIS^MR||Brandt^Ilse||19600102|F"] + segments)
                    .joined(separator: "\r")
                try #require(
                    await doctor.send("POST", "/api/v1/imports", body: Array(text.utf8)).status
                        < 300)
            }
            try await send("ADT^A04", "AL1|1|DA|^Penicillin|SV")
            try await send("RDE^O11", "ORC|NW|P1", "RXE||^Amoxicillin 500 mg|500||mg")
            let id = try #require(await doctor.find("MedicationRequest").first?.at("id"))
            let path = "/fhir/MedicationRequest/\(id)"
            #expect(
                try await doctor.get(path, headers: ["if-none-match": #"W/"1""#]).json.at("status")
                    == "on-hold")
            #expect(try await doctor.get(path + "/_history/1").json.at("status") == "active")
            _ = try await net[0].share(
                patient: #require(await doctor.find("Patient").first?.at("id")), with: net[1])
            try await other.wait("/fhir/MedicationRequest", for: "on-hold")
            try await doctor.save(
                "/prescriptions/\(id)/override",
                [
                    "alerts": doctor.get("/prescriptions/\(id)").value("alerts"),
                    "override": "Tolerated",
                ])
            try await other.wait("/fhir/MedicationRequest", for: #""active""#)

            // The hospital has not yet asked about the second order when the clinic falls silent.
            try await send("OMP^O09", "ORC|NW|P2", "RXO|^Ampicillin 500 mg|500||mg")
            try await other.wait("/fhir/MedicationRequest?_summary=count", for: #""total":2"#)
            try await net.stop(net[0])
            #expect(
                try await Set(other.find("MedicationRequest").map { $0.at("status") }) == [
                    "active", "unknown",
                ])
        }
    }
}
