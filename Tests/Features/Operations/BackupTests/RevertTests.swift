import CairnKit
import Testing

@testable import NodeTestSupport

@Suite(.features) struct RevertTests {
    private func put(_ id: String, _ family: String, as person: TestPerson) async throws {
        let reply = try await person.put(
            "/fhir/Patient/\(id)",
            json: #"{"resourceType":"Patient","id":"\#(id)","name":[{"family":"\#(family)"}]}"#)
        try #require(reply.status < 300, "\(reply.text)")
    }

    /// Each record's action, by its name.
    private func revert(_ members: String, as person: TestPerson) async throws -> [String: String] {
        let reply = try await person.post("/api/v1/reverts", json: "{\(members)}")
        try #require(reply.status == 200, "\(reply.text)")
        return Dictionary(
            uniqueKeysWithValues: try reply.json.items("items").map {
                ($0.at("record") ?? "", $0.at("action") ?? "")
            })
    }

    @Test func aPersonsWritesAreUndoneAndLaterEditsStay() async throws {
        try await TestNetwork.with(["Clinic"]) { net in
            let doctor = net[0].administrator
            let nurse = try await net[0].enrol(.nurse)
            let officer = try await net[0].enrol(.privacyOfficer)
            for id in ["changed", "deleted", "edited", "erased"] {
                try await put(id, "Ibe", as: doctor)
            }
            for id in ["changed", "changed", "edited", "erased", "new", "treated"] {
                try await put(id, "Wrong\(id)", as: nurse)
            }
            _ = try await nurse.send("DELETE", "/fhir/Patient/deleted")
            try await put("edited", "Later", as: doctor)
            try await net[0].put(
                "AllergyIntolerance", "a", #","patient":{"reference":"Patient/treated"}"#)
            let erased = try net[0].node.records.row(named: "Patient/erased", type: nil).record
            _ = try await officer.erase(.record("Patient/erased"))

            let asked = try #""person":"\#(nurse.caller.person)","since":"2020-01-01T00:00:00Z""#
            let expected = [
                "Patient/changed": "restore", "Patient/deleted": "restore", "Patient/new": "delete",
                "Patient/edited": "keep", "Patient/treated": "keep", "\(erased)": "keep",
            ]
            #expect(try await revert(asked, as: doctor) == expected)
            #expect(try await doctor.get("/fhir/Patient/changed").shows("Wrong"))
            #expect(try await revert(asked + #","apply":true"#, as: doctor) == expected)
            for (id, shown) in ["changed": "Ibe", "deleted": "Ibe", "edited": "Later"] {
                #expect(try await doctor.get("/fhir/Patient/\(id)").shows(shown))
            }
            #expect(try await doctor.get("/fhir/Patient/changed/_history/2").shows("Wrong"))
            #expect(try await doctor.get("/fhir/Patient/new").status == 410)
            #expect(try await Set(revert(asked, as: doctor).values) == ["unchanged", "keep"])

            let others = try
                #"{"person":"\#(doctor.caller.person)","since":"2020-01-01T00:00:00Z"}"#
            #expect(try await nurse.post("/api/v1/reverts", json: others).status == 403)
        }
    }

    @Test func onlyTheNewestImportOfAFileNameIsUndone() async throws {
        try await TestNetwork.with(["Clinic"]) { net in
            let doctor = net[0].administrator
            func load(_ file: String, _ family: String) async throws {
                let time = family == "Brandt" ? "20250301" : "20250302"
                let message = [
                    #"MSH|^~\&|HIS|HIS|CAIRN|CAIRN|\#(time)080000+0000||"#
                        + #"ADT^A08|\#(family)|P|2.5.1"#,
                    "PID|1||77^^^HIS^MR||\(family)^Ilse||19600102|F",
                    "AL1|1|DA|^Allergen of \(family)|SV",
                ].joined(separator: "\r")
                let reply = try await doctor.send(
                    "POST", "/api/v1/imports", body: Array(message.utf8),
                    headers: ["cairn-source": file])
                try #require(reply.shows("stored"), "\(reply.text)")
            }
            try await load("in/daily.hl7", "Brandt")
            try await load("in/daily.hl7", "Brand")
            let unknown = try await doctor.post("/api/v1/reverts", json: #"{"import":"ly.hl7"}"#)
            #expect(unknown.status == 404)
            let done = try await revert(#""import":"daily.hl7","apply":true"#, as: doctor)
            #expect(!done.values.contains("fail"), "\(done)")
            #expect(try await doctor.find("Patient").map { $0.at("name.family") } == ["Brandt"])
            let allergies = try await doctor.find("AllergyIntolerance")
            #expect(allergies.map { $0["code"]?.concept } == ["Allergen of Brandt"])
            #expect(allergies.allSatisfy(ClinicalState.isCurrent(allergy:)))

            try await load("daily.hl7", "Brand")
            #expect(try await doctor.get("/fhir/AllergyIntolerance").shows(#"Allergen of Brand""#))
        }
    }
}
