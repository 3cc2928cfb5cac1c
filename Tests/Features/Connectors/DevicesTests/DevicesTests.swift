import Devices
import FHIR
import FHIRAPI
import Identity
import LedgerCore
@testable import NodeTestSupport
import Testing

/// The steps share one node.
@Suite(.features) struct DevicesTests {
    private static let policy = """
        {"default":"drop","rules":[{"name":"body-weight","action":"store"},
         {"name":"spo2","below":90},
         {"name":"heart-rate","action":"summarise","window_seconds":60,"below":40,"above":130}]}
        """

    /// Heart rates by the second of a minute long ago.
    private func pulses(_ values: KeyValuePairs<Int, Int>) -> String {
        let records = values.map { #"{"n":"heart-rate","t":\#($0),"v":\#($1)}"# }
        return #"[{"bn":"urn:dev:w:","bt":1700000040,"bu":"beat/min"},"#
            + records.joined(separator: ",") + "]"
    }

    @Test func readingsAreFilteredAndAlertsReachThoseConcerned() async throws {
        try await TestNetwork.with(["North"]) { network in
            let member = network[0]
            let nurse = try await member.enrol(.nurse)
            let ada = try await member.enrolPatient("ada", #","name":[{"text":"Ada Reed"}]"#)
            let watch = try await TestDevice("ada", by: nurse, Self.policy)
            try await filters(watch)
            try await network.restart(member)
            try await countsLateAndRepeatedReadingsOnce(watch)
            try await alerts(watch, ada)
            try await hidesFromOthers(watch, try await member.enrolPatient("bo"))
            try await refuses(watch)
            try await revocationIsFinal(watch)
            try await OwnDeviceSteps(nurse).run(other: ada)
            try await noticesSilence(network, nurse)
            try await member.erase(patient: "ada")
            try await network.eventually("the device is erased") {
                try await nurse.get("/fhir/Device/\(watch.id)").status != 200
            }
        }
    }

    @Test func anAlertAtAnOfflineSiteIsAnnouncedAtOnceAndNotAgain() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let nurse = try await network[1].enrol(.nurse)
            try await network[1].put("Patient", "ada")
            let watch = try await TestDevice("ada", by: nurse, Self.policy)
            try await network.takeOffline(network[1])
            var headers = [String: String]()
            func announced() async throws -> Int {
                let text = try await nurse.get("/api/v1/inbox/events?seconds=0", headers: headers)
                    .text
                headers["Last-Event-ID"] = "\(text.split(separator: "\n").last?.dropFirst(4) ?? "")"
                return text.split(separator: "device-alert").count - 1
            }
            #expect(try await announced() == 0)
            _ = try await watch.send(pulses([20: 150]))
            #expect(try await [announced(), announced()] == [1, 0])
            try await network.bringOnline(network[1])
            #expect(try await announced() == 0)
        }
    }

    private func filters(_ watch: TestDevice) async throws {
        let mixed = try watch.signed(
            #"[{"n":"body-weight","u":"kg","t":-60,"v":71.5},{"n":"battery","v":87.25}]"#)
        #expect(try await watch.counts(mixed) == [1, 0, 1, 0, 0])
        #expect(try await watch.counts(mixed) == [0, 0, 0, 2, 0])
        let weight = try #require(try await watch.observations("&code=29463-7").first)
        #expect(weight.at("valueQuantity.value") == "71.5")
        #expect(weight.at("subject.reference") == "Patient/ada")
        let provenance = try #require(
            try await watch.clinician.find("Provenance?target=Observation/\(weight.at("id") ?? "")")
                .first)
        #expect(provenance.at("entity.what.reference") == "Device/\(watch.id)/_history/1")
        #expect(provenance.at("activity.text")?.contains("1 dropped") == true)
        let kept = try #require(provenance.at("signature.data").flatMap(Base64.decode))
        #expect(String(decoding: kept, as: UTF8.self).contains(".."))
        #expect(try await watch.send(pulses([10: 60, 11: 70, 70: 90])) == [0, 3, 0, 0, 0])
    }

    private func countsLateAndRepeatedReadingsOnce(_ watch: TestDevice) async throws {
        #expect(try await watch.send(pulses([11: 70, 3: 50, 3: 50])) == [0, 1, 0, 2, 0])
        let summaries = try await watch.observations("&code=8867-4")
        #expect(summaries.map { $0.at("valueQuantity.value") } == ["60", "90"])
        #expect(summaries.first?.at("effectivePeriod.start") == "2023-11-14T22:14:03.000Z")
        #expect(
            summaries.first?.items("component").map { $0.at("valueQuantity.value") }
                == ["50", "70", "180", "3"])
    }

    private func alerts(_ watch: TestDevice, _ ada: TestPerson) async throws {
        let nurse = watch.clinician
        let member = ada.member
        let doctor = try await member.enrol(.practitioner, name: "Dr Okafor")
        try await member.put(
            "CareTeam", "team",
            #","status":"active","subject":{"reference":"Patient/ada"},"#
                + #""participant":[{"member":{"reference":"Practitioner/\#(doctor.id)"}}]"#)
        let stream = "/api/v1/inbox/events?seconds=0"
        let place = try await ada.get(stream).text.split(separator: "\n").last?.dropFirst(4) ?? ""
        let cursor = try await ada.get(watch.path + "/chart").json.at("cursor") ?? ""
        #expect(try await watch.send(pulses([20: 150, 21: 155])) == [2, 0, 0, 0, 2])
        #expect(try await watch.send(pulses([21: 155, 22: 160])) == [1, 0, 0, 1, 1])
        for person in [ada, nurse, doctor] {
            #expect(try await person.alerts() == ["Heart rate 150 beat/min is above 130"])
            let events = try await person.get(stream, headers: ["Last-Event-ID": String(place)])
            #expect(events.text.split(separator: "device-alert").count == 2, "\(events.text)")
        }
        #expect(try await member.enrol(.nurse).alerts() == [])
        let chart = try await ada.get(watch.path + "/chart?after=\(cursor)").json
        #expect(chart.items("points").map { $0.at("alarm") }.count == 4)
        try await saysWhatTheChartLeavesOut(of: 4, watch.path + "/chart?after=\(cursor)", ada)
        #expect(try await ada.page("/devices/\(watch.id)").contains("is above 130"))
        for path in ["/home", "/devices/\(watch.id)"] {
            let page = try await doctor.page(path)
            #expect(page.contains("is above 130") && page.contains("Ada Reed"))
        }
        #expect(try await doctor.page("/patients/ada").contains("/devices/\(watch.id)"))
        try await _ = doctor.save("/device-alerts/\(chart.at("alerts") ?? "")/acknowledge")
        #expect(try await ada.alerts() == [])
        let dropped =
            #"[{"n":"spo2","v":97},{"n":"spo2","t":-1,"v":85},{"n":"fall-alarm","vb":true}]"#
        #expect(try await watch.send(dropped) == [2, 0, 1, 0, 2])
        #expect(try await ada.alerts().count == 2)
    }

    private func saysWhatTheChartLeavesOut(of total: Int, _ path: String, _ person: TestPerson)
        async throws
    {
        for count in [total - 1, total] {
            let chart = try await person.get(path + "&count=\(count)").json
            #expect(chart.items("points").count == count)
            #expect(chart["truncated"]?.bool == (count < total))
        }
        #expect(try await person.get(path + "&count=0").status == 400)
    }

    private func hidesFromOthers(_ watch: TestDevice, _ other: TestPerson) async throws {
        #expect(try await other.alerts() == [])
        #expect(try await other.get("/api/v1/devices").text == #"{"devices":[]}"#)
        #expect(try await other.get("/devices/\(watch.id)").status == 404)
        #expect(
            try await other.get(watch.path + "/chart?after=1").text
                == #"{"alerts":[],"cursor":1,"points":[],"truncated":false}"#)
    }

    private func refuses(_ watch: TestDevice) async throws {
        let nurse = watch.clinician
        let pack = pulses([30: 61])
        let other = try await TestDevice("bo", by: nurse, "{}", scheme: .p256)
        #expect(try await other.send(pack) == [1, 0, 0, 0, 0])
        #expect(try await watch.post(try other.signed(pack)).status == 401)
        #expect(try await watch.post(Array(pack.utf8)).status == 401)
        #expect(try await watch.post(try watch.signed(#"[{"n":"a"}]"#)).shows("record 1"))
        let head = [#"{"alg":"EdDSA"}"#, #"[{"n":"a","v":1}]"#]
            .map { Base64.encodeURL(Array($0.utf8)) }.joined(separator: ".")
        let undated = head + "." + Base64.encodeURL(try watch.key.sign(Array(head.utf8)))
        #expect(try await watch.post(Array(undated.utf8)).shows("needs iat or jti"))
        #expect(try await nurse.put(watch.path + "/policy", json: #"{"rule":1}"#).status == 422)
        #expect(try await nurse.put(watch.path + "/policy", json: "{}").status == 200)
        #expect(try await watch.send(pack) == [1, 0, 0, 0, 0])
    }

    private func revocationIsFinal(_ watch: TestDevice) async throws {
        let nurse = watch.clinician
        let deleted = try await TestDevice("bo", by: nurse, "{}")
        for device in [watch, deleted] {
            let path = "/fhir/Device/\(device.id)"
            let active = try await nurse.get(path).text
            #expect(
                try await nurse.put(path, json: active.replacing("Remote", with: "A")).status == 200
            )
            #expect(try await device.post(try device.signed(pulses([31: 61]))).status == 200)
            if device.id == watch.id {
                try await _ = nurse.save("/devices/\(watch.id)/revoke")
            } else {
                #expect(try await nurse.send("DELETE", path).status < 300)
            }
            #expect(try await device.post(try device.signed(pulses([32: 61]))).status == 401)
            for name in ["B", "C"] {
                let edited = active.replacing("Remote", with: name)
                #expect(try await nurse.put(path, json: edited).status < 300)
                #expect(try await device.post(try device.signed(pulses([32: 61]))).status == 401)
            }
            #expect(try await nurse.put(device.path + "/policy", json: "{}").status == 409)
        }
        let moved = try await TestDevice("bo", by: nurse, "{}")
        let path = "/fhir/Device/\(moved.id)"
        let adas = try await nurse.get(path).text.replacing("Patient/bo", with: "Patient/ada")
        #expect(try await nurse.put(path, json: adas).status == 200)
        #expect(try await moved.post(try moved.signed(pulses([33: 61]))).status == 401)
        let listed = try await nurse.get("/api/v1/devices?patient=ada").json
        #expect(listed.items("devices").map { $0.at("status") } == ["revoked", "revoked"])
    }

    private func noticesSilence(_ network: TestNetwork, _ nurse: TestPerson) async throws {
        let scale = try await TestDevice("bo", by: nurse, #"{"silence_seconds":3600}"#)
        for _ in 0..<5 { _ = try await TestDevice("bo", by: nurse, #"{"silence_seconds":1800}"#) }
        let silence = "No readings for 60 minutes"
        try await network.pass(ms: 3_000_000)
        _ = try await scale.send(#"[{"n":"body-weight","v":80}]"#)
        try await network.pass(ms: 3_000_000)
        try await network.eventually("five alerts") {
            try await nurse.alerts().count { $0.contains("for 30 minutes") } == 5
        }
        try await Task.sleep(for: .seconds(1))
        #expect(try await !nurse.alerts().contains(silence))
        try await network.pass(ms: 700_000)
        try await network.eventually("an alert") { try await nurse.alerts().contains(silence) }
    }
}
