import AccessPolicy
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Identity
import LedgerCore
import RecordStore
import Testing

@testable import NodeTestSupport

/// The forms of one member.
@Suite(.features) struct ChartTests {
    @Test func aVisitFromRegistrationToItsEnd() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let site = network[0]
            let doctor = try await site.enrol(.practitioner, name: "Solberg")
            let clerk = try await site.enrol(.registrationClerk)
            let page = try await register(clerk)
            try await bookAndAttend(page, doctor, clerk)
            let visit = try await doctor.id(of: "Encounter?status=in-progress")
            try await writeEntries(page, doctor, visit: visit)
            try await readEntries(page, doctor)
            try await refuseMistakes(page, doctor)
            try await refuseRoles(page, site, clerk)
            try await hide(page, site, visit: visit, doctor)
            try await end(page, doctor, visit: visit)
        }
    }

    private func register(_ clerk: TestPerson) async throws -> String {
        var values = [
            ("given", "Ada Marie"), ("family", "Quill"), ("born", "1980-05-17"),
            ("gender", "female"),
            ("national", "800517-1"), ("system", "https://registry.example/n"), ("street", markup),
            ("city", markup), ("postcode", markup), ("phone", markup),
        ]
        let page = try await clerk.save("/care/register", fields: values + [("number", markup)])
        let patient = try #require(try await clerk.find("Patient?identifier=800517-1").first)
        #expect(patient.at("name.given") == "Ada" && patient.at("address.line") == markup)
        #expect(page == "/patients/\(patient.at("id") ?? "")")
        #expect(try await clerk.page("/care/register").contains("https://registry.example/n"))
        let taken = try await clerk.post(
            "/care/register", fields: [("family", "Roe"), ("number", markup)])
        #expect(taken.status == 422 && taken.text.contains("Another patient has this number"))

        values[1].1 = "Quil"
        values.remove(at: 4)
        let warned = try await clerk.post("/care/register", fields: values)
        #expect(warned.status == 422 && warned.text.contains(#"href="\#(page)""#))
        #expect(warned.text.contains(#"value="Quil""#))
        #expect(
            try await clerk.save("/care/register", fields: values + [("distinct", "yes")]) != page)
        return page
    }

    private func bookAndAttend(_ page: String, _ doctor: TestPerson, _ clerk: TestPerson)
        async throws
    {
        let common = [
            ("reason", markup), ("instructions", markup), ("clinician", "\(doctor.id)"),
            ("minutes", "30"),
        ]
        try await clerk.save(
            "/care\(page)/appointment",
            fields: common + [("mode", "in-person"), ("time", "2090-03-01T23:45:00-03:30")])
        let later = try #require(try await clerk.find("Appointment?date=2090-03-01").first)
        #expect(later.at("end") == "2090-03-02T00:15:00-03:30")
        let path = "/care/appointments/\(later.at("id") ?? "")"
        #expect(try await clerk.page("/care/schedule?day=2090-03-01").contains(path))
        #expect(try await !doctor.page("/home").contains(path))
        try await clerk.save(path, fields: [("reason", markup)])
        #expect(try await clerk.find("Appointment?status=cancelled").count == 1)
        #expect(try await clerk.post(path, fields: [("reason", "again")]).status == 409)

        // Around noon in its own time zone, so that the day does not change during the test.
        let now = moment()
        let hours = 12 - (try #require(Int(now.dropFirst(11).prefix(2))))
        let zone = (hours < 0 ? "-" : "+") + String("0\(abs(hours))".suffix(2)) + ":00"
        let remote = [
            ("mode", "remote"), ("link", "https://meet.example/r?a=1&b=2"),
            ("time", now.prefix(11) + "12" + now.dropFirst(13).prefix(6) + zone),
        ]
        try await clerk.save("/care\(page)/appointment", fields: common + remote)
        let id = try await clerk.id(of: "Appointment?status=booked")
        for (user, path) in [(doctor, "/home"), (clerk, "/home"), (doctor, page)] {
            #expect(try await user.page(path).contains("/care/appointments/\(id)"), "\(path)")
        }
        let details = try await doctor.page("/care/appointments/\(id)")
        #expect(details.contains(#"href="https://meet.example/r?a=1&amp;b=2""#))
        let start = "/care\(page)/visit?appointment=\(id)"
        #expect(details.contains(start))
        #expect(try await clerk.page(start).contains(escaped))
        try await clerk.save(
            start,
            fields: [
                ("class", "VR"), ("reason", markup), ("clinician", "\(doctor.id)"),
                ("time", moment(inMinutes: -5)),
            ])
        #expect(try await clerk.id(of: "Appointment?status=fulfilled") == id)
        #expect(try await doctor.page("/home").contains("Remote visit"))
    }

    private func writeEntries(_ page: String, _ doctor: TestPerson, visit: String) async throws {
        let scan = Array("%PDF-".utf8) + [UInt8](repeating: 0x41, count: 3_000)
        let forms: [(form: String, values: [(String, String)])] = [
            (
                "note",
                [("type", "11506-3"), ("title", markup), ("text", markup), ("sensitivity", "PSY")]
            ),
            ("vitals", [("systolic", "128"), ("diastolic", "82"), ("temperature", "37,50")]),
            (
                "score",
                [("pain", "0"), ("nyha", "2"), ("eyes", "3"), ("verbal", "4"), ("motor", "6")]
            ),
            (
                "problem",
                [
                    ("problem", markup), ("code", "j98.9"), ("certainty", "confirmed"),
                    ("comment", markup),
                ]
            ),
            ("allergy", [("none", "yes")]),
            ("allergy", [("substance", markup), ("reaction", markup), ("criticality", "high")]),
            (
                "plan",
                [("title", markup), ("goals", markup), ("activities", "Walk\r\n \r\n" + markup)]
            ),
            (
                "document",
                [
                    ("title", "Scan"), ("file", Base64.encodeURL(scan)), ("file.name", markup),
                    ("file.type", "application/pdf"),
                ]
            ),
        ]
        for (place, (form, values)) in forms.enumerated() {
            let path = "/care\(page)/\(form)"
            let heading = form == "note" ? "Remote visit" : "Open visit: Remote visit"
            #expect(try await doctor.page(path).contains(heading))
            let sent =
                values + [
                    ("time", moment()), ("form-key", String(repeating: "\(place)", count: 32)),
                ]
            #expect(try await doctor.save(path, fields: sent).contains(page))
            // Each search below finds one record, although this arrives twice.
            #expect([204, 409, 422].contains(try await doctor.post(path, fields: sent).status))
        }
        try await checkResources(page, doctor, visit: visit, scan: scan)
    }

    private func checkResources(
        _ page: String, _ doctor: TestPerson, visit: String, scan: [UInt8]
    ) async throws {
        let expected: [(query: String, author: String, path: String, value: String)] = [
            ("DocumentReference?type=11506-3", "author", "meta.security.code", "PSY"),
            (
                "Observation?code=8310-5&category=vital-signs", "performer", "valueQuantity.value",
                "37.50"
            ),
            ("Observation?code=85354-9", "performer", "component.valueQuantity.code", "mm[Hg]"),
            ("Observation?code=72514-3", "performer", "valueInteger", "0"),
            ("Observation?code=9269-2", "performer", "valueInteger", "13"),
            (
                "Observation?code=88020-3", "performer", "valueCodeableConcept.coding.code",
                "421704003"
            ),
            ("Condition?code=J98.9", "recorder", "code.text", markup),
            (
                "AllergyIntolerance?code=716186003", "recorder", "clinicalStatus.coding.code",
                "inactive"
            ),
            (
                "AllergyIntolerance?criticality=high", "recorder", "reaction.manifestation.text",
                markup
            ),
            ("CarePlan?status=active", "author", "activity.detail.description", "Walk"),
            ("DocumentReference?description=Scan", "author", "content.attachment.size", "3005"),
        ]
        for (query, author, path, value) in expected {
            let found = try await doctor.find(query)
            #expect(found.map { $0.at(path) } == [value], "\(query)")
            #expect(found.first?.at("\(author).display") == "Solberg", "\(query)")
            let link =
                found.first?.at("encounter.reference")
                ?? found.first?.at("context.encounter.reference")
            #expect(link == "Encounter/\(visit)", "\(query)")
        }
        let document = try await doctor.id(of: "DocumentReference?description=Scan")
        let file = try await doctor.page(
            "\(page)/records/DocumentReference/\(document)/files/0?show=1")
        #expect(Array(file.utf8) == scan)
    }

    private func readEntries(_ page: String, _ doctor: TestPerson) async throws {
        let summary = try await doctor.page(page)
        #expect(summary.contains(escaped) && summary.contains("high risk"))
        #expect(summary.contains("/care/visits/") && !summary.contains("/visit\""))
        let timeline = try await doctor.get(page + "/timeline").text
        for words in [
            #""lane":0,"label":"Blood pressure","unit":"mmHg""#, "128,82", "Glasgow Coma Scale",
        ] {
            #expect(timeline.contains(words), "\(words)")
        }
        let note = try await doctor.id(of: "DocumentReference?type=11506-3")
        #expect(
            try await doctor.get("\(page)/records/DocumentReference/\(note)").text.contains(
                escaped))
        for path in ["/care\(page)/plan", "/care\(page)/referral", "/care/schedule", "/home"] {
            #expect(try await doctor.page(path).contains(escaped), "\(path)")
        }
    }

    private func refuseMistakes(_ page: String, _ doctor: TestPerson) async throws {
        let booking = [
            ("reason", markup), ("clinician", "\(doctor.id)"), ("minutes", "20"),
            ("mode", "remote"),
        ]
        let mistakes: [(form: String, values: [(String, String)], error: String)] = [
            ("vitals", [("temperature", "98.6"), ("weight", markup)], "Enter a number"),
            ("vitals", [("weight", "31"), ("height", "210")], "Body mass index 7"),
            ("vitals", [("systolic", "80"), ("diastolic", "120")], "below the systolic"),
            ("vitals", [("systolic", "121")], "needs this value too"),
            ("vitals", [("pulse", "61"), ("time", moment(inMinutes: 90))], "not be in the future"),
            ("score", [], "at least one value"), ("score", [("eyes", "4")], "needs this value too"),
            ("score", [("ecog", "7")], "listed option"),
            ("note", [("text", markup)], "Choose an option"),
            (
                "problem", [("problem", markup), ("code", "asthma"), ("certainty", "confirmed")],
                "ICD-10 code"
            ),
            ("allergy", [("reaction", markup)], "Name the substance"),
            ("allergy", [("none", "yes")], "An allergy is recorded"),
            (
                "plan", [("title", markup), ("activities", markup), ("end", "2001-01-01")],
                "before the start"
            ),
            ("document", [("title", markup)], "Choose a file"),
            ("appointment", booking, "needs a link"),
            ("appointment", booking + [("link", "javascript:alert(1)")], "starts with https"),
            ("appointment", booking + [("time", moment(inMinutes: -90))], "not be in the past"),
            (
                "visit", [("class", "AMB"), ("clinician", "\(doctor.id)")],
                "already has an open visit"
            ),
            (
                "opinion", [("topic", markup), ("question", markup), ("to", "\(doctor.id)")],
                "listed option"
            ),
        ]
        let before = try await recordCount(page, doctor)
        for (form, values, error) in mistakes {
            let time = values.contains { $0.0 == "time" } ? [] : [("time", moment())]
            let answer = try await doctor.post("/care\(page)/\(form)", fields: values + time)
            #expect(answer.status == 422 && answer.text.contains(error), "\(form): \(error)")
            for (_, value) in values where value == markup || ["98.6", "121", "61"].contains(value)
            {
                #expect(
                    answer.text.contains(value == markup ? escaped : "value=\"\(value)\""),
                    "\(form)")
            }
        }
        #expect(try await recordCount(page, doctor) == before)
    }

    private func recordCount(_ page: String, _ user: TestPerson) async throws -> Int {
        try await user.find("Patient/\(page.split(separator: "/")[1])/*?_count=100").count
    }

    private func refuseRoles(_ page: String, _ site: TestMember, _ clerk: TestPerson) async throws {
        let reception = ["appointment", "document"]
        let nursing = reception + ["note", "vitals", "score", "allergy", "plan"]
        let users = [
            (clerk, reception), (try await site.enrol(.nurse), nursing),
            (try await site.enrol(.laboratoryTechnician), []),
        ]
        for (user, allowed) in users {
            let buttons = try await user.page(page)
            for form in nursing + ["problem", "referral", "opinion"] {
                let path = "/care\(page)/\(form)"
                let link = form == "note" ? "?write=note" : path
                #expect(buttons.contains(link) == allowed.contains(form), "\(form)")
                #expect(
                    try await user.post(path).status == (allowed.contains(form) ? 422 : 403))
            }
        }
    }

    /// To somebody whom the patient has excluded, the records look as if they did not exist.
    private func hide(_ page: String, _ site: TestMember, visit: String, _ doctor: TestPerson)
        async throws
    {
        let other = try await site.enrol(.practitioner)
        #expect(try await other.page("/care/schedule").contains("Quill"))
        let person = other.id
        let source = LedgerCore.Digest.sha256(person.bytes)
        let stored = try await site.node.records.read(type: "Encounter", id: visit, for: .rule)
        try site.node.access.rules.put(
            [AccessRule(.objection, source: source, .init(.people([person])))], from: source,
            about: try #require(stored.sidecar.patient))
        #expect(try await !other.page("/care/schedule").contains("Quill"))
        let paths = [
            "/care/visits/\(visit)", "/care\(page)/problem", "/care\(page)/referral",
            "/care/appointments/\(try await doctor.id(of: "Appointment?status=cancelled"))",
            "/care/problems/\(try await doctor.id(of: "Condition"))",
            "/care/plans/\(try await doctor.id(of: "CarePlan"))",
        ]
        for path in paths {
            #expect(
                try await other.post(path, fields: [("time", moment())]).status == 404, "\(path)")
        }
    }

    private func end(_ page: String, _ doctor: TestPerson, visit: String) async throws {
        let early = try await doctor.post(
            "/care/visits/\(visit)", fields: [("time", moment(inMinutes: -60))])
        #expect(early.status == 422 && early.text.contains("before the visit began"))
        for (kind, open, ended) in [
            ("problems", "Condition?clinical-status=active", "Condition?clinical-status=resolved"),
            (
                "allergies", "AllergyIntolerance?clinical-status=active",
                "AllergyIntolerance?clinical-status=resolved"
            ),
            ("plans", "CarePlan?status=active", "CarePlan?status=completed"),
            ("visits", "Encounter?status=in-progress", "Encounter?status=finished"),
        ] {
            let id = try await doctor.id(of: open)
            _ = try await doctor.page("/care/\(kind)/\(id)")
            #expect(
                try await doctor.save("/care/\(kind)/\(id)", fields: [("time", moment())]) == page)
            #expect(try await doctor.id(of: ended) == id)
        }
        #expect(try await !doctor.page("/home").contains("Remote visit"))
        try await doctor.save("/care\(page)/allergy", fields: [("none", "yes")])
        #expect(try await doctor.page(page).contains("No known allergy"))
    }
}
