import Foundation
import LedgerCore
@testable import NodeTestSupport
import Testing

/// The check for needless repeats, in the order form and as a CDS Hooks service.
@Suite(.features) struct RepeatOrderTests {
    private static let service = "/cds-services/repeat-orders"

    private static func loinc(_ code: String) -> String {
        #"{"coding":[{"system":"http://loinc.org","code":"\#(code)"}]}"#
    }

    /// A call with one draft for each code.
    private static func call(_ codes: [String], patient: String = "41") -> String {
        let drafts = codes.map { code in
            #"{"resource":{"resourceType":"ServiceRequest","id":"d","status":"draft","#
                + #""subject":{"reference":"Patient/\#(patient)"},"code":\#(code)}}"#
        }
        return #"{"hook":"order-sign","hookInstance":"1","context":{"userId":"Practitioner/1","#
            + #""patientId":"\#(patient)","draftOrders":{"resourceType":"Bundle","#
            + #""entry":[\#(drafts.joined(separator: ","))]}}}"#
    }

    private func cards(_ code: String, as staff: TestPerson) async throws -> [[String: Any]] {
        let answer = try await staff.post(Self.service, json: Self.call([code]))
        let object = try JSONSerialization.jsonObject(with: Data(answer.text.utf8))
        return try #require(
            (object as? [String: Any])?["cards"] as? [[String: Any]], "\(answer.text)")
    }

    @Test func recentResultsAndOrdersWarnOfARepeat() async throws {
        try await OrderStage.with { stage in
            let site = stage.hospital
            let doctor = try await site.staff(.practitioner, "Dr. Solberg")
            for (id, code, days, status) in [
                ("recent", "4548-4", Int64(20), "final"), ("old", "3016-3", 50, "final"),
                ("wrong", "2276-4", 1, "entered-in-error"),
            ] {
                try await site.put(
                    "Observation", id,
                    #","status":"\#(status)","code":\#(Self.loinc(code)),"#
                        + #""subject":{"reference":"Patient/41"},"#
                        + #""effectiveDateTime":"\#(stage.daysAgo(days))","#
                        + #""valueString":"7.9 \#(OrderStage.markup)""#)
            }
            try await form(stage, doctor)
            try await service(doctor)
            try await otherMember(stage, doctor)
            try await linkedPatient(stage, doctor)
        }
    }

    private func form(_ stage: OrderStage, _ doctor: TestPerson) async throws {
        let site = stage.hospital
        let asked = try await doctor.order("4548-4", at: site, ["indication": "Diabetes"])
        #expect(asked.status == 200 && asked.shows("was done recently", "7.9", "20 days ago"))
        #expect(try asked.value("indication") == "Diabetes")
        let unanswered = try await doctor.order("4548-4", at: site, ["asked": "yes"])
        #expect(unanswered.status == 422 && unanswered.shows("7.9", "Say why"))
        #expect(try await site.party.count("ServiceRequest") == 0)
        let placed = try await doctor.order("4548-4", at: site, ["reason": OrderStage.markup])
        #expect(try await doctor.get(try #require(placed.location)).shows("repeat: &lt;img"))

        for code in ["3016-3", "2276-4", "24321-2"] {
            #expect(try await doctor.order(code, at: site).status == 204, "\(code)")
        }
        let included = try await doctor.order("2823-3", at: site)
        #expect(included.shows("already ordered", "Basic metabolic panel", "Dr. Solberg"))
        let unnamed = try await doctor.order("laboratory", at: site, ["indication": "Fatigue"])
        #expect(try unnamed.status == 422 && unnamed.value("indication") == "Fatigue")
        for (name, status) in [("B12, total|x", 204), ("b12, TOTAL|x", 200), ("B12", 204)] {
            let answer = try await doctor.order("laboratory", at: site, ["other": name])
            #expect(answer.status == status, "\(name)")
        }
    }

    private func service(_ doctor: TestPerson) async throws {
        #expect(
            try await doctor.get("/cds-services").shows(#""hook":"order-sign""#, "repeat-orders"))
        let card = try #require(try await cards(Self.loinc("4548-4"), as: doctor).first)
        #expect(card["summary"] as? String == "Done 20 days ago: HbA1c")
        #expect(card["indicator"] as? String == "warning")
        #expect((card["detail"] as? String)?.contains(#"7.9 \<img src=x\>"#) == true)
        #expect(card["selectionBehavior"] as? String == "at-most-one")
        let fresh = try await cards(Self.loinc("24331-1"), as: doctor)
        #expect(!fresh.contains { $0["indicator"] as? String == "warning" })

        let good = Self.call([Self.loinc("4548-4")])
        let many = Self.call(Array(repeating: Self.loinc("4548-4"), count: 101))
        for (body, status, words) in [
            ("{", 400, "not valid JSON"), ("[]", 400, "a JSON object"),
            (good.replacing("order-sign", with: "patient-view"), 400, "hook must be"),
            (good.replacing("hookInstance", with: "x"), 400, "hookInstance"),
            (good.replacing("userId", with: "x"), 400, "context.userId"),
            (good.replacing(#":"41""#, with: #":"Patient/41""#), 400, "context.patientId"),
            (good.replacing("Bundle", with: "List"), 400, "context.draftOrders"),
            (good.replacing("Patient/41", with: "Patient/42"), 400, "entry[0].resource.subject"),
            (many, 400, "at most 100"), (Self.call([], patient: "42"), 412, "no Patient"),
        ] {
            let answer = try await doctor.post(Self.service, json: body)
            #expect(answer.status == status && answer.shows(words), "\(words): \(answer.text)")
        }
        #expect(try await doctor.post("/cds-services/other", json: good).status == 404)
        #expect(
            try await doctor.send("POST", Self.service, body: Array(good.utf8), type: "text/plain")
                .status == 415)
    }

    /// So does one that is filed with the other member's own Patient.
    private func linkedPatient(_ stage: OrderStage, _ doctor: TestPerson) async throws {
        let person =
            #","name":[{"family":"Castellanos","given":["Maren"]}],"birthDate":"1970-01-02","#
            + #""gender":"female","identifier":[{"system":"https://registry.example","value":"#
            + #""7001021234","type":{"coding":[{"code":"NI","#
            + #""system":"http://terminology.hl7.org/CodeSystem/v2-0203"}]}}]"#
        let clinic = stage.clinic.party
        try await stage.hospital.put("Patient", "41", person)
        try await clinic.put("Patient", "7", person)
        let report = try await clinic.put(
            "DiagnosticReport", "lipids",
            #","status":"final","code":\#(Self.loinc("24331-1")),"conclusion":"LDL raised","#
                + #""subject":{"reference":"Patient/7"},"effectiveDateTime":"\#(stage.daysAgo(9))""#
        )
        let shared = ["Patient/7", "DiagnosticReport/lipids"]
        _ = try await clinic.share("7", shared, with: stage.hospital.id)
        try await doctor.wait("/fhir/DiagnosticReport?patient=41", for: "\(report)")
        let asked = try await doctor.order("24331-1", at: stage.hospital)
        #expect(asked.shows("LDL raised", ", Clinic", "9 days ago", "shared only part"))
        let cards = try await cards(Self.loinc("24331-1"), as: doctor)
        #expect(cards.map { $0["indicator"] as? String } == ["warning", "info"])
    }

    /// A result from another member counts for whoever may read it.
    private func otherMember(_ stage: OrderStage, _ doctor: TestPerson) async throws {
        let colleague = try await stage.hospital.staff(.practitioner, "Dr. Okafor")
        let radiographer = try await stage.clinic.staff(.radiographer, "Tamura")
        _ = try await stage.hospital.enrol(.radiographer)
        let order = try #require(try await doctor.order("30745-4", at: stage.clinic).location)
        try await radiographer.wait("/home", for: order, "Ada")
        let report = ["status": "final", "taken": stage.now, "conclusion": "Lungs clear"]
        #expect(try await radiographer.report(order, report).status == 204)
        try await doctor.wait(order, for: "Lungs clear")
        #expect(
            try await doctor.order("30745-4", at: stage.hospital).shows("Lungs clear", "Clinic"))
        #expect(try await colleague.order("30745-4", at: stage.hospital).shows("Lungs clear"))
        for staff in [doctor, colleague] {
            let detail = try await cards(Self.loinc("30745-4"), as: staff).first?["detail"]
            #expect((detail as? String)?.contains("Lungs clear") == true)
        }
    }
}
