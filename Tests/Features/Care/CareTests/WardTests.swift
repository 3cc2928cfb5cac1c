import CairnKit
@testable import NodeTestSupport
import Testing

@Suite(.features) struct WardTests {
    @Test func aBedHasOnePatientAndASecondDoseIsQuestioned() async throws {
        try await Clinic.with { clinic in
            let nurse = clinic.nurse
            let chart = "/care/patients/41/"
            try await nurse.save("/care/beds", ["names": "A1, A2"])
            try await clinic.site.put("Patient", "7")
            let admission = [
                "bed": try await nurse.id(of: "Location?name=A1"), "reason": "Sepsis",
                "clinician": "\(clinic.doctor.id)",
            ]
            _ = try await clinic.visit()
            try await nurse.save(chart + "bed", admission)
            #expect(try await nurse.post("/care/patients/7/bed", form: admission).status == 422)
            try await nurse.save(chart + "bed", ["bed": nurse.id(of: "Location?name=A2")])
            try await nurse.save("/care/patients/7/bed", admission)

            let dosage = String(
                decoding: Dosage(line: "500 mg po tid").json(startMs: 0).bytes, as: UTF8.self)
            let order =
                #","status":"active","intent":"order","subject":{"reference":"Patient/41"},"#
                + #""medicationCodeableConcept":{"text":"Amoxicillin"},"#
                + #""dosageInstruction":[\#(dosage)]"#
            try await clinic.site.put("MedicationRequest", "m", order)
            func record(_ outcome: String, minutes: Int64, dose: String = "500 mg") async throws
                -> TestReply
            {
                try await nurse.post(
                    chart + "round",
                    form: [
                        "order-m.outcome": outcome, "order-m.dose": dose,
                        "time": moment(inMinutes: minutes),
                    ])
            }
            #expect(
                try await record("given", minutes: -500, dose: "5 g").shows("not the prescribed"))
            #expect(try await record("given", minutes: -500).status == 204)
            #expect(try await record("Withheld", minutes: -40).shows("Say why"))
            #expect(try await record("Refused", minutes: -30).status == 204)
            #expect(try await record("given", minutes: -20).status == 204)
            #expect(try await record("given", minutes: 0).shows("another is due"))
            try await clinic.site.put(
                "MedicationAdministration", "a",
                #","status":"completed","subject":{"reference":"Patient/41"},"#
                    + #""medicationCodeableConcept":{"text":"Amoxicillin"},"#
                    + #""effectiveDateTime":"\#(moment(inMinutes: -5))""#)
            #expect(try await nurse.get(chart + "round").text.ranges(of: "Given early").count == 1)
            try await clinic.site.put(
                "MedicationRequest", "m", order.replacing("active", with: "stopped"))
            #expect(try await record("given", minutes: 0).shows("changed or stopped"))

            let stay = try await nurse.id(of: "Encounter?patient=41&status=in-progress")
            #expect(
                try await nurse.find("MedicationAdministration?context=Encounter/\(stay)").count
                    == 3)
            #expect(
                try await clinic.clerk.post("/care/visits/\(stay)", form: ["time": moment()]).status
                    == 422)
            try await clinic.site.put(
                "MedicationRequest", "paused", order.replacing("active", with: "on-hold"))
            try await nurse.confirm(
                "/care/stays/\(stay)", ["outcome": "home", "time": moment()], "Unresolved: ")
            #expect(try await nurse.get("/care/ward").shows("Free beds: 1 of 2"))
            try await clinic.site.put(
                "Encounter", "e",
                #","status":"in-progress","class":{"code":"IMP"},"#
                    + #""subject":{"reference":"Patient/41"},"location":[{"location":"#
                    + #"{"reference":"Location/\#(admission["bed"] ?? "")"}}]"#)
            #expect(try await nurse.get("/care/ward").shows("Also in A1"))
        }
    }

    @Test func theWardSpeaksSpanishAndStoresEnglish() async throws {
        try await Clinic.with { clinic in
            let nurse = clinic.nurse
            let spanish = ["accept-language": "es"]
            let subject = #","subject":{"reference":"Patient/41"}"#
            try await clinic.site.put(
                "Encounter", "e", subject + #","status":"in-progress","class":{"code":"IMP"}"#)
            try await clinic.site.put(
                "MedicationRequest", "m",
                subject + #","status":"active","intent":"order","#
                    + #""medicationCodeableConcept":{"text":"Amoxicillin"}"#)
            let time = "&time=" + moment().replacing("+", with: "%2B")
            func post(_ path: String, _ form: String) async throws -> TestReply {
                try await nurse.send(
                    "POST", path, body: Array((form + time).utf8),
                    type: "application/x-www-form-urlencoded", headers: spanish)
            }
            func save(_ path: String, _ form: String) async throws {
                let reply = try await post(path, form)
                #expect(reply.status == 204, "\(reply.text)")
            }
            try await save("/care/patients/41/round", "order-m.outcome=Refused")
            for path in [
                "ward", "round", "beds", "patients/41/bed", "patients/41/round", "schedule",
                "book", "sessions", "queue",
            ] {
                let page = try await nurse.get("/care/" + path, headers: spanish)
                #expect(page.status == 200 && page.header("content-language") == "es", "\(path)")
            }
            try await clinic.site.put(
                "ServiceRequest", "open",
                subject + #","status":"active","intent":"order","#
                    + #""encounter":{"reference":"Encounter/e"}"#)
            let box = try await post("/care/stays/e", "outcome=home").value("confirmed")
            try await save("/care/stays/e", "outcome=home&confirmed=\(box)")
            #expect(try await nurse.get("/fhir/MedicationAdministration").shows("Refused"))
            #expect(try await nurse.get("/fhir/Encounter/e").shows("Went home"))
        }
    }
}
