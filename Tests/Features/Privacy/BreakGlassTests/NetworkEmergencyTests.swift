import CairnKit
import ClientKit
import Testing

@testable import NodeTestSupport

/// An emergency among several care providers, and the members that a chart names.
@Suite(.features) struct NetworkEmergencyTests {
    private func person(_ given: String, _ number: String) -> String {
        #","identifier":[{"system":"urn:family","value":"\#(number)"}],"birthDate":"1980-05-17","#
            + #""name":[{"family":"Reed","given":["\#(given)"]}]"#
    }

    private func withProviders(_ body: (TestNetwork) async throws -> Void) async throws {
        try await TestNetwork.with(["Hospital", "Clinic", "Hospice"]) { net in
            let vote = PeopleCommand.nameAuthorities(
                attribute: CareProviders.attribute, members: net.members.map(\.id).sorted())
            try await net[0].administrator.stamp(
                "people", vote.bytes, version: vote.version, approvedBy: [net[1].administrator])
            try await net.agree()
            try await body(net)
        }
    }

    /// Breaks the glass, and looks again until all running members have answered.
    private func open(_ form: [String: String], as doctor: TestPerson, silent: Int = 0)
        async throws -> JSONView
    {
        let opened = try await doctor.byOwnKey.post(
            "/api/v1/emergencies",
            form: form.merging(["reason": "unconscious"]) { given, _ in given })
        try #require(opened.status == 201, "\(opened.text)")
        return try await choose(nil, in: opened.json, as: doctor, silent: silent)
    }

    private func choose(
        _ record: Identifier?, in emergency: JSONView, as doctor: TestPerson, silent: Int = 0
    ) async throws -> JSONView {
        let path = "/api/v1/emergencies/\(emergency.at("id") ?? "")/patient"
        return try await TestNetwork.value("the members answer") {
            let reply = try await doctor.post(
                path, json: record.map { #"{"record":"\#($0)"}"# } ?? "{}")
            try #require(reply.status == 200, "\(reply.text)")
            return try reply.json.items("unanswered").count == silent ? reply.json : nil
        }
    }

    private func texts(_ name: String, _ answer: JSONView) -> [String] {
        answer.items(name).compactMap(\.string)
    }

    @Test func allCareProvidersAreAskedUnderOneReview() async throws {
        try await withProviders { net in
            try await net[0].put("Patient", "own", person("Ada", "AB 4711"))
            let far = try await net[1].put("Patient", "far", person("Ada", "ab-47-11"))
            try await net[2].put("Patient", "other", person("Eve", "AB4711"))
            let doctor = try await net[0].enrol(.practitioner)
            try await net.agree()
            let alone = try await doctor.byOwnKey.post(
                "/api/v1/emergencies", form: ["identifier": "AB4711", "reason": "unconscious"])
            #expect(alone.status == 400 && alone.shows("date of birth"))

            let opened = try await open(
                ["identifier": "ab4711", "name": "ada", "reason": "Ada overdosed"], as: doctor)
            let events = try net[0].node.engine.state.emergencies().map(\.entry.event.reason)
            #expect(Set(events) == ["other"])
            #expect(texts("patients", opened) == ["Patient/own", "Patient/\(far)"])
            #expect(texts("notAsked", opened).isEmpty && opened["isOnePerson"]?.bool == false)
            // A chart names a member until it has answered that it does not know her.
            func page(_ id: String) async throws -> String {
                try await TestNetwork.value("the hospice answers") {
                    let page = try await doctor.page("/patients/\(id)")
                    return page.contains("Hospice") ? nil : page
                }
            }
            #expect(try await page("own").contains("Clinic has a separate record"))
            let there = try await page("\(far)")
            #expect(there.contains(#"href="/patients/own">Open that record"#))
            #expect(there.contains("Hospital has a separate record"))

            // The member that does not know her has nothing to look into.
            try await net.agree()
            let id = try #require(opened.at("id"))
            for (member, count) in zip(net.members, [1, 1, 0]) {
                let list = try await member.administrator.get("/api/v1/emergencies").json
                #expect(list.items("emergencies").count == count, "\(member.name)")
                #expect(list.items("lastYear").map { $0["count"]?.numberText } == ["1"])
                let inbox = try await member.administrator.get("/inbox")
                #expect(inbox.shows("opened records in an emergency") == (member === net[1]))
            }
            let officer = net[0].administrator
            #expect(try await officer.get("/emergencies/\(id)").shows("Clinic, Hospice"))
            _ = try await officer.sign(
                officer.post("/emergencies/\(id)", form: ["finding": "justified"]))
            try await net[1].administrator.wait("/api/v1/emergencies", for: #""justified""#)
            try await net.pass(days: 4)
            #expect(try await doctor.get("/fhir/Patient/own").status == 200)
        }
    }

    @Test func anotherMemberGetsNothingOfHerInsurance() async throws {
        try await withProviders { net in
            try await net[1].put("Patient", "far", person("Ada", "4711"))
            let ada = #"{"reference":"Patient/far"}"#
            let policy = #","status":"active","beneficiary":\#(ada),"payor":[\#(ada)]"#
            let affairs = [
                try await net[1].put("Coverage", "c", policy),
                try await net[1].put("Invoice", "i", #","status":"issued","subject":\#(ada)"#),
            ]
            // Versions arrive in the order in which they were written.
            let last = try await net[1].put(
                "Observation", "o", #","status":"final","code":{"text":"x"},"subject":\#(ada)"#)
            let doctor = try await net[0].enrol(.practitioner)
            try await net.agree()
            _ = try await open(["identifier": "4711", "name": "Reed"], as: doctor)
            let index = net[0].node.records.index
            try await net.eventually("her last record arrives") {
                try index.current(record: last) != nil
            }
            for record in affairs { #expect(try index.current(record: record) == nil) }
        }
    }

    @Test func aPatientIsToldWhenHerOwnMemberBreaksTheGlass() async throws {
        try await TestNetwork.with(["Hospital"]) { net in
            let ada = try await net[0].enrolPatient("ada")
            try await net[0].enrol(.privacyOfficer).setPolicy(treatingOnly: true)
            let doctor = try await net[0].enrol(.practitioner)
            _ = try await open(["identifier": "Patient/ada"], as: doctor)
            for _ in 0..<3 { _ = try await doctor.page("/fhir/Patient/ada") }
            let inbox = try await ada.wait("/inbox", for: "A clinician here opened records")
            #expect(!inbox.shows("Another member opened"))
            let notices = try await ada.get("/api/v1/inbox").json.items("notices")
            let kinds = notices.compactMap { $0.at("kind") }.filter { $0.hasPrefix("emergency") }
            #expect(kinds == ["emergency-here"])
        }
    }

    @Test(arguments: [0, 1]) func nobodyIsPickedFromSeveral(holder: Int) async throws {
        try await withProviders { net in
            let ada = try await net[holder].put("Patient", "ada", person("Ada", "4711"))
            let eve = try await net[holder].put("Patient", "eve", person("Eve", "47 11"))
            try await net[0].enrol(.privacyOfficer).setPolicy(treatingOnly: true)
            let doctor = try await net[0].enrol(.practitioner)
            let colleague = try await net[0].enrol(.practitioner)
            try await net.agree()
            func readable() async throws -> [String?] {
                try await doctor.find("Patient").map { $0["name"]?.humanName }
            }
            let asked = try await open(
                ["identifier": "4711", "birthdate": "1980-05-17"], as: doctor)
            #expect(Set(asked.items("matches").map { $0.at("record") }) == ["\(ada)", "\(eve)"])
            #expect(try await readable().isEmpty && texts("patients", asked).isEmpty)
            let path = "/api/v1/emergencies/\(asked.at("id") ?? "")/patient"
            #expect(try await colleague.post(path, json: #"{"record":"\#(ada)"}"#).status == 404)
            #expect(try await doctor.post(path, json: #"{"record":"\#(doctor.id)"}"#).status == 404)

            let chosen = try await choose(ada, in: asked, as: doctor)
            #expect(texts("patients", chosen).count == 1 && chosen.at("id") == asked.at("id"))
            #expect(try await readable() == ["Ada Reed"])
            try await net.restart(net[0])
            #expect(try await readable() == ["Ada Reed"])
            #expect(
                try await doctor.get("/api/v1/emergencies").json.items("emergencies").count == 1)
        }
    }

    @Test func membersThatWereNotAskedOrDidNotAnswerAreNamed() async throws {
        try await withProviders { net in
            let far = try await net[1].put("Patient", "far", person("Ada", "4711"))
            let doctor = try await net[0].enrol(.practitioner)
            try await net.agree()
            let wanted = ["identifier": "4711", "name": "Reed"]
            let one = try await open(
                wanted.merging(["custodian": "\(net[1].id)"]) { $1 }, as: doctor)
            #expect(texts("notAsked", one) == ["Hospice"])
            let chart = "/patients/\(far)"
            #expect(
                try await doctor.page(chart).contains(
                    "Not asked for records of this patient: Hospice."))

            try await net.stop(net[2])
            let all = try await open(wanted, as: doctor, silent: 1)
            #expect(texts("unanswered", all) == ["Hospice"])
            #expect(texts("patients", all) == ["Patient/\(far)"])
            #expect(try await doctor.page(chart).contains("Hospice did not answer in time"))
            try await net.start(net[2])
            _ = try await choose(nil, in: all, as: doctor)
            #expect(try await !doctor.page(chart).contains("Hospice"))

            // A member that has left is neither asked nor missed.
            try await net.stop(net[2])
            try await net[0].administrator.stamp(
                "members", Act.strike(net[2].id), version: 3, approvedBy: [net[1].administrator])
            try await net.agree()
            #expect(texts("notAsked", try await open(wanted, as: doctor)).isEmpty)
            #expect(try await !doctor.page(chart).contains("Hospice did not"))
        }
    }
}
