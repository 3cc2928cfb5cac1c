import FHIR
import Foundation
import LedgerCore
@testable import NodeTestSupport
@testable import Orders
import Testing

@Suite(.features) struct ResultSafetyTests {
    @Test func criticalResultsWithoutAnOrderAreAcknowledgedPerVersion() async throws {
        try await OrderStage.with { stage in
            let doctor = try await stage.hospital.staff(.practitioner, "Dr. Solberg")
            try await fhir(stage, doctor)
            try await hl7(stage, doctor)
            try await amend(stage, doctor)
            try await insurer(stage, doctor)
            try await wrongPatient(stage, doctor)
        }
    }

    @Test func aDoctorsPermissionsMakeNoInstituteAClinic() {
        var random = SystemRandomNumberGenerator()
        let member = Identifier(using: &random)
        for (roles, treats) in [
            (["researcher", "public-health-officer"], false),
            (["researcher", "practitioner"], true), (["researcher", "surgeon", "nurse"], true),
            (["pharmacist", "surgeon"], true),
        ] {
            let staff = roles.map { (member, [$0], Set([Role(rawValue: $0) ?? .practitioner])) }
            #expect(Performers(staff: staff).treats(member) == treats, "\(roles)")
        }
    }

    private func wrongPatient(_ stage: OrderStage, _ doctor: TestPerson) async throws {
        try await stage.hospital.put(
            "Patient", "d", #","birthDate":"1940-01-01","deceasedDateTime":"2001-08-02""#)
        let order = ["test": "Calcium", "priority": "urgent", "performer": "\(stage.hospital.id)"]
        let vitals = "/care/patients/d/vitals"
        for (path, values, words) in [
            ("/new-order/d", order, "has died"),
            (vitals, ["weight": "62", "time": stage.now], "has died"),
            (vitals, ["weight": "137", "time": stage.now], "The weight was 62 kg"),
        ] {
            let reply = try await doctor.post(path, form: values)
            #expect(reply.status == 422 && reply.shows(words), "\(reply.text)")
            try await doctor.save(
                path, values.merging(["confirmed": reply.value("confirmed")]) { $1 })
        }
        let early = ["problem": "Asthma", "certainty": "confirmed", "onset": "1939-01-01"]
        #expect(try await doctor.post("/care/patients/d/problem", form: early).shows("be before"))
    }

    private func put(_ id: String, _ value: String, daysAgo: Int64 = 0, _ stage: OrderStage)
        async throws
    {
        try await stage.hospital.put(
            "Observation", id,
            #","status":"final","subject":{"reference":"Patient/41"},\#(value),"#
                + #""code":{"coding":[{"system":"http://loinc.org","code":"2823-3"}]},"#
                + #""effectiveDateTime":"\#(stage.daysAgo(daysAgo))""#)
    }

    private func fhir(_ stage: OrderStage, _ doctor: TestPerson) async throws {
        let page = "/results/Observation/k"
        var seen = ["seen": "none"]
        try await put("old", #""valueString":"7.7""#, daysAgo: 400, stage)
        // The API also takes what a form would refuse.
        for value in [">10", "1400"] {
            let source = #""performer":[{"reference":"Patient/41"}],"device":{"display":"Meter"}"#
            try await put("k", #""valueString":"\#(value)",\#(source)"#, stage)
            #expect(try await doctor.get(page).shows("Measured by the patient with Meter"))
            let home = try await doctor.wait("/home", for: page, "Ada &lt;img", "Critical high")
            #expect(!home.shows("Observation/old"))
            #expect(
                try await doctor.get("/inbox").shows(page, "without a requester", "Ada &lt;img"))
            #expect(try await doctor.post(page + "/acknowledge", form: seen).status == 409)
            try await doctor.wait("/patients/41", for: page)
            let shown = try await doctor.wait(page, for: "not yet ack", "not clinically validated")
            seen["seen"] = try shown.value("seen")
            try await doctor.save(page + "/acknowledge", seen)
            try await doctor.wait(page, for: "Acknowledged by Dr. Solberg", "Ada &lt;img")
            #expect(try await !doctor.get("/patients/41").shows("/results/Observation/"))
            #expect(try await !doctor.get("/inbox").shows(page))
            #expect(try await !doctor.get("/home").shows(page))
        }
        try await put("k", #""valueString":"4.1 mmol/L""#, stage)
        try await doctor.wait("/home", for: page, "Corrected")
        try await doctor.save(page + "/acknowledge", ["seen": doctor.get(page).value("seen")])
        let placed = try await doctor.order("Potassium", at: stage.hospital, ["reason": "High"])
        let order = try #require(placed.location)
        let request = order.replacing("/orders", with: "ServiceRequest")
        try await put("k2", #""valueString":">9","basedOn":[{"reference":"\#(request)"}]"#, stage)
        try await doctor.wait("/inbox", for: "A critical result awaits", "Ada &lt;img")
        #expect(try await !doctor.get("/home").shows("without a requester"))
    }

    private func hl7(_ stage: OrderStage, _ doctor: TestPerson) async throws {
        let feed = try await stage.hospital.enrol(.laboratoryTechnician)
        let time = stage.now.filter(\.isNumber) + "+0000"
        let header = "MSH|^~\\&|LAB|H|C|H|\(time)||"
        let patient = "|P|2.5\rPID|1||7^^^HIS^MR||Berg^Ola||19500101|M\r"
        _ = try await doctor.send(
            "POST", "/api/v1/imports", body: Array("\(header)ADT^A28|1\(patient)".utf8))
        for (status, value) in [("F", "SN|2823-3^K^LN||>^10"), ("C", "ST|2823-3^K^LN||>9")] {
            let message =
                "\(header)ORU^R01|\(status)\(patient)OBR|1||F1|2823-3^K^LN|||\(time)\r"
                + "OBX|1|\(value)|mmol/L|||||\(status)\r"
            let sent = try await feed.send("POST", "/api/v1/imports", body: Array(message.utf8))
            let home = try await doctor.get("/home").text
            let link = home.firstMatch(of: /\/results\/Observation\/[^"]+/)
            let page = String(try #require(link, "\(sent.text)").0)
            try await doctor.save(page + "/acknowledge", ["seen": doctor.get(page).value("seen")])
            #expect(try await !doctor.get("/home").shows(page))
        }
    }

    private func amend(_ stage: OrderStage, _ doctor: TestPerson) async throws {
        try await put("typo", #""valueQuantity":{"value":4,"unit":"mmol/L"}"#, stage)
        var form = [
            "interpretation": "HH", "reason": "Typo",
            "effectiveDateTime": stage.now,
        ]
        let path = "/corrections/Observation/typo/amend"
        // Each carries the confirmation of the one before.
        for (value, words) in [("45", "not possible"), ("11", "not plau"), (">12", "not plau")] {
            form["valueQuantity-value"] = value
            let reply = try await doctor.post(path, form: form)
            #expect(reply.status == 422 && reply.shows(words), "\(reply.text)")
            if value != "45" { form["confirmed"] = try reply.value("confirmed") }
        }
        try await doctor.save(path, form)
        try await doctor.wait("/home", for: "/results/Observation/typo", "&gt;12")
    }

    private func insurer(_ stage: OrderStage, _ doctor: TestPerson) async throws {
        let insurer = stage.clinic
        _ = try await insurer.enrol(.insurerOfficer)
        let reviewer = try await insurer.staff(.practitioner, "Dr. Review")
        let referral = "/care/patients/41/referral"
        try await stage.network.eventually("the insurer's staff is known") {
            try await !doctor.get(referral).shows("\(insurer.id)")
        }
        let request = ["topic": "Head CT", "question": "Bleed?", "to": "\(insurer.id)"]
        let opinion = request.merging(["to": "\(reviewer.id)"]) { $1 }
        let replies = [
            try await doctor.order("Head CT", at: insurer),
            try await doctor.order("Skull scan", at: insurer, ["department": "radiology"]),
            try await doctor.post(
                "/care/patients/41/opinion", form: opinion),
        ]
        #expect(replies.allSatisfy { $0.status == 422 && $0.shows("Choose a listed option") })
        #expect(try await doctor.post(referral, form: request).status == 422)
    }
}
