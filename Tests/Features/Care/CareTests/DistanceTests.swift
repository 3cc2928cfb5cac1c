import CairnKit
import Testing

@testable import NodeTestSupport

/// Remote visits, and opinions within one member. The steps share one node.
@Suite(.features) struct DistanceTests {
    private static let link = "https://meet.example/room"
    private static let button = #"href="\#(link)""#
    private static let chart = "/care/patients/41/"

    @Test func aCallCanBeJoinedAndAColleagueAsked() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.enrol(.privacyOfficer).setPolicy(treatingOnly: true)
            try await theLinkStaysUntilTheVisitIsClosed(clinic)
            try await aVisitWithoutAnAppointmentHasItsOwnLink(clinic)
            try await aColleagueAnswers(clinic)
        }
    }

    private func theLinkStaysUntilTheVisitIsClosed(_ clinic: Clinic) async throws {
        let doctor = clinic.doctor
        let patient = clinic.patient
        try await clinic.clerk.save(
            Self.chart + "appointment",
            [
                "reason": "Rash", "clinician": "\(doctor.id)", "time": moment(inMinutes: 5),
                "minutes": "20", "mode": "remote", "link": Self.link,
            ])
        #expect(try await patient.get("/patients/41/appointments").shows(Self.button))
        let booked = try await doctor.id(of: "Appointment")
        try await clinic.clerk.save("/care/appointments/\(booked)/check-in")
        let visit = try await doctor.id(of: "Encounter")
        let shared = ["/home", "", "/records/Encounter/\(visit)", "/records/Appointment/\(booked)"]
            .map { $0 == "/home" ? $0 : "/patients/41" + $0 }
        let pages =
            shared.flatMap { [(doctor, $0), (patient, $0)] }
            + [(patient, "/patients/41/appointments"), (clinic.nurse, "/patients/41")]
        for (step, isOpen) in [(nil, true), ("\(visit)/start", true), (visit, false)] {
            if let step { try await doctor.save("/care/visits/\(step)", ["time": moment()]) }
            for (person, path) in pages {
                var page = try await person.page(path)
                if path.contains("/records/") {
                    page = try await person.get(path).json.at("sections") ?? ""
                }
                #expect(page.contains(Self.button) == isOpen, "\(path) after \(step ?? "check-in")")
            }
            let panel = try await doctor.page("/patients/41").split(
                separator: #"id="consultation""#)
            #expect(panel.dropFirst().contains { $0.contains(Self.button) } == isOpen)
        }
    }

    private func aVisitWithoutAnAppointmentHasItsOwnLink(_ clinic: Clinic) async throws {
        let doctor = clinic.doctor
        func open(_ kind: String, link: String) async throws -> TestReply {
            try await doctor.post(
                Self.chart + "visit",
                form: ["class": kind, "clinician": "\(doctor.id)", "time": moment(), "link": link])
        }
        #expect(try await open("AMB", link: Self.link).shows("Choose Remote visit"))
        #expect(try await open("VR", link: Self.link).status == 204)
        #expect(try await clinic.patient.get("/home").shows(Self.button))

        let path = "/fhir/Encounter/\(try await doctor.id(of: "Encounter?status=in-progress"))"
        let unsafe = try await doctor.get(path).text.replacing(
            Self.link, with: "ftp://meet.example")
        #expect(try await doctor.put(path, json: unsafe).status == 200)
        let chart = try await doctor.get("/patients/41")
        #expect(chart.shows("No meeting link") && !chart.shows("ftp://"))
    }

    private func aColleagueAnswers(_ clinic: Clinic) async throws {
        let doctor = clinic.doctor
        let asked = try await clinic.site.enrol(.practitioner, name: "Hart")
        let excluded = try await clinic.site.enrol(.practitioner, name: "Lund")
        let bystander = try await clinic.site.enrol(.practitioner, name: "Roy")
        try await clinic.patient.consent(
            about: "41",
            #""type":"deny","actor":[{"reference":{"identifier":"#
                + #"{"system":"urn:cairn:person","value":"\#(excluded.id)"}}}]"#)
        for (id, system) in [("typed", "http://loinc.org"), ("streamed", "urn:cairn:senml")] {
            try await clinic.site.put(
                "Observation", id,
                #","status":"final","subject":{"reference":"Patient/41"},"valueInteger":70,"#
                    + #""code":{"coding":[{"system":"\#(system)","code":"8867-4"}]}"#)
        }
        let form = try await doctor.wait(Self.chart + "opinion", for: "Roy", "Observation/typed")
        #expect(!form.shows("Observation/streamed"))
        #expect(form.shows("Hart") && !form.shows(#"value="\#(doctor.id)""#))
        #expect(try await asked.get("/fhir/Patient/41").status == 404)
        let sent = try await doctor.save(
            Self.chart + "opinion",
            fields: [
                ("to", "\(asked.id)"), ("to", "\(excluded.id)"), ("topic", "Murmur"),
                ("question", markup),
            ])
        let waiting = try await doctor.get(sent)
        #expect(waiting.shows("Lund cannot open") && !waiting.shows("Hart cannot"))
        #expect(try await bystander.get("/fhir/Patient/41").status == 404)

        let own =
            "/care/requests/"
            + (try await asked.id(of: "ServiceRequest?performer:identifier=\(asked.id)"))
        #expect(try await asked.get("/home").shows(own, "from Dr. Osei", "To answer"))
        #expect(try await asked.get("/patients/41").shows(own))
        #expect(try await !asked.get(own).shows("withheld"))
        #expect(try await doctor.post(own, form: ["answer": "Mine"]).status == 409)
        try await asked.save(own, ["answer": "Innocent"])
        #expect(try await !asked.get("/home").shows(own))
        #expect(try await doctor.get("/home").shows("1 of 2 answered"))
        #expect(try await doctor.get(sent).shows("Innocent"))
        #expect(try await asked.post(own + "/close").status == 403)
        try await doctor.save(sent + "/close")
        #expect(try await asked.post(own, form: ["answer": "Late"]).status == 409)
    }
}
