import ClientKit
import Contracts
import Devices
import FHIR
import FHIRAPI
import FeatureKit
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Testing

/// Alarms arrive although something else goes wrong. The steps share one node.
@Suite(.features) struct AlarmTests {
    private static let policy = """
        {"rules":[{"name":"pulse","action":"summarise","below":40,"above":130},
         {"name":"spo2","below":90}]}
        """

    @Test func noAlarmIsLost() async throws {
        try await TestNetwork.with(["North"]) { network in
            let member = network[0]
            let nurse = try await member.enrol(.nurse)
            let ada = try await member.enrolPatient("ada")
            let watch = try await TestDevice("ada", by: nurse, Self.policy)
            try await goesAheadOfALargePack(try await TestDevice("ada", by: nurse, Self.policy))
            try await survivesARefusedWrite(watch, ada)
            try await survivesAFastClock(watch, ada, network)
            try await survivesItsClinician(watch, ada)
        }
    }

    private func goesAheadOfALargePack(_ watch: TestDevice) async throws {
        let records = (0..<150).map {
            #"{"n":"pulse","t":\#(1_700_000_000 + $0),"v":\#(200 + $0)}"#
        }
        #expect(try await watch.send("[\(records.joined(separator: ","))]") == [150, 0, 0, 0, 150])
        let nurse = watch.clinician
        #expect(try await nurse.alerts() == ["pulse 200 is above 130"])
        let task = try #require(try await nurse.find("Task?requester=Device/\(watch.id)").first)
        let focus = try #require(task.at("focus.reference"))
        let sources = try await nurse.find("Provenance?target=\(focus)&_sort=_lastUpdated")
        #expect(sources.map { $0.items("target").count }.sorted() == [2, 154])
        let index = nurse.member.node.records.index
        func height(_ resource: JSONView) throws -> UInt64 {
            let row = try index.current(
                type: resource.at("resourceType") ?? "", fhirID: resource.at("id") ?? "")
            let record = try #require(row).record
            return try #require(try index.places(of: record).first).place.height
        }
        #expect(try sources.map(height).sorted().map { try $0 > height(task) } == [false, true])
    }

    private func survivesARefusedWrite(_ watch: TestDevice, _ ada: TestPerson) async throws {
        _ = try await watch.send(#"[{"n":"pulse","u":"%","t":1700000040,"v":41}]"#)
        try await watch.hideFirstObservation()
        let reply = try await watch.post(
            try watch.signed(#"[{"n":"pulse","u":"%","t":1700000041,"v":20}]"#))
        #expect(reply.status != 200)
        let alerts = try await ada.alerts()
        #expect(alerts.contains("pulse 20 % is below 40"))
        #expect(alerts.contains { $0.contains("could not be stored") })
    }

    private func survivesAFastClock(_ watch: TestDevice, _ ada: TestPerson, _ network: TestNetwork)
        async throws
    {
        let second = ada.member.clock.now() / 1_000 + 600
        let pack = Array(#"[{"n":"body-weight","v":80}]"#.utf8)
        let early = try SignedPack.sign(pack, with: watch.key, atMs: second * 1_000)
        #expect(try await watch.post(early).status == 422)
        #expect(try await ada.alerts().contains { $0.contains("could not be read") })
        try await network.pass(ms: 600_000)
        #expect(try await watch.counts(early) == [1, 0, 0, 0, 0])
    }

    private func survivesItsClinician(_ watch: TestDevice, _ ada: TestPerson) async throws {
        let member = ada.member
        let other = try await member.enrol(.nurse)
        let doctor = try await member.enrol(.practitioner, name: "Dr Okafor")
        try await member.put(
            "CareTeam", "team",
            #","status":"active","subject":{"reference":"Patient/ada"},"#
                + #""participant":[{"member":{"reference":"Practitioner/\#(doctor.id)"}}]"#)
        func leave(_ person: TestPerson, _ role: String) async throws {
            let command = PeopleCommand.revokeRole(person: person.id, role: role)
            _ = try await member.party.stamp("people", command.bytes, nowMs: member.clock.now())
        }
        func send(_ pack: String) async throws -> Int {
            try await ada.send(
                "POST", watch.path + "/readings", body: try watch.signed(pack),
                type: "application/jose"
            ).status
        }
        try await leave(watch.clinician, "nurse")
        #expect(try await send(#"[{"n":"spo2","u":"%","v":0.8}]"#) == 200)
        for person in [ada, doctor] {
            #expect(try await person.alerts().contains("Oxygen saturation 0.8 % is below 90"))
        }
        #expect(try await other.alerts() == [])
        #expect(try await doctor.page("/devices/\(watch.id)").contains("A colleague stands in"))
        let ratio = try #require(try await doctor.find("Observation?code=59408-5").first)
        #expect(ratio.at("valueQuantity.code") == nil)
        try await leave(doctor, "practitioner")
        #expect(try await send(#"[{"n":"pulse","v":150}]"#) == 200)
        #expect(try await ada.alerts().contains("pulse 150 is above 130"))
    }
}
