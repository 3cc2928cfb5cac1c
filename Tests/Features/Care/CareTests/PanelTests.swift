import CairnKit
@testable import NodeTestSupport
import Testing

@Suite(.features) struct PanelTests {
    private let path = "/care/patients/41/consultation"
    private let ramipril = [
        "medicine0.medication": "Ramipril 5 mg tablet", "medicine0.dose": "1",
        "medicine0.doseUnit": "tablet", "medicine0.route": "26643006", "medicine0.frequency": "QD",
        "medicine0.quantity": "28", "medicine0.unit": "tablets",
    ]

    /// Reviews and signs; gives the next page.
    @discardableResult
    private func sign(_ form: [String: String], as user: TestPerson) async throws -> String {
        let keyed = form.merging(["form-key": "\(Identifier.random())"]) { own, _ in own }
        return try await user.save(path, user.post(path, form: keyed).passingOn(keyed))
    }

    @Test func thePanelReplacesThreePagesAndNeedsNoVisit() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            #expect(try await !doctor.get("/patients/41").shows(#"id="consultation""#))
            for (old, kind) in [
                ("/prescribe/41", "medicine"), ("/new-order/41", "test"),
                ("/care/patients/41/note", "note"),
            ] {
                let chart = "/patients/41?write=\(kind)"
                #expect(try await doctor.get(old).shows(path, "No visit is open"))
                #expect(try await doctor.get("/patients/41").shows(chart))
                #expect(try await doctor.get(chart).shows(path, "No visit is open"))
            }
            _ = try await clinic.site.enrol(.laboratoryTechnician)
            let order = try await sign(["test0.test": "HbA1c"], as: doctor)
            #expect(try await order == "/orders/" + doctor.id(of: "ServiceRequest"))
            #expect(
                try await doctor.post(path, form: ["test0.test": "HbA1c"]).shows(
                    "was already ordered", order, "test0.reason"))

            for (more, words) in [
                (["medicine0.dosage": "2 tabs po bid"], "not in both"),
                (["medicine0.until": "2001-01-01"], "today or a later day"),
                (["medicine0.until": "2090-01-01", "medicine0.endless": "yes"], "Clear this"),
                (["medicine0.route": ""], "Choose a route"),
                (["note.title": "Call"], "Note: Fill in"),
                (["note": "Call", "note.time": moment(inMinutes: 90)], "Date: This must not"),
            ] {
                let reply = try await doctor.post(path, form: ramipril.merging(more) { $1 })
                #expect(reply.status == 422 && reply.shows(words), "\(words)")
            }
            let more = ["medicine0.until": "2090-01-01", "medicine0.reason": "Hypertension"]
            let page = try await sign(ramipril.merging(more) { $1 }, as: doctor)
            let stored = try #require(try await doctor.find("MedicationRequest").first)
            #expect(page == "/prescriptions/\(stored.at("id") ?? "")")
            #expect(stored.at("dosageInstruction.text") == "1 tablet by mouth once a day")
            #expect(stored.at("dispenseRequest.validityPeriod.end") == "2090-01-01")
            #expect(stored.at("reasonCode.text") == "Hypertension" && stored["encounter"] == nil)
            #expect(try await doctor.find("Encounter").isEmpty)
        }
    }

    @Test func aChangeJoinsTheDraftAndEndsTheFormerPrescription() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            try await sign(ramipril.merging(["sensitivity": "PSY"]) { $1 }, as: doctor)
            let old = try await doctor.id(of: "MedicationRequest")
            let chart = "/patients/41?change=\(old)"
            #expect(
                try await doctor.get("/prescribe/41?change=\(old)").shows("End the prescription"))
            try await doctor.save(
                "/care/patients/41/draft", ["writer": "tab", "medicine0.medication": "Zinc"])
            let page = try await doctor.get(chart)
            #expect(try page.value("medicine0.medication") == "Zinc")
            #expect(try page.value("medicine1.medication") == "Ramipril 5 mg tablet")
            #expect(try page.value("medicine1.change") == old)
            #expect(!page.shows(#"value="28""#))

            var form = ramipril.merging([
                "medicine0.change": old, "medicine0.dose": "2", "medicine0.endless": "yes",
                "writer": "tab", "form-key": "\(Identifier.random())",
            ]) { $1 }
            try await doctor.save("/care/patients/41/draft", form)
            #expect(try await !doctor.get(chart).shows("medicine1.change"))
            #expect(try await doctor.post(path, form: form).shows("Reason for the change: Fill"))
            form["medicine0.changeReason"] = "Still high"
            let review = try await doctor.post(path, form: form)
            #expect(review.shows("That prescription ends") && !review.shows("Duplicate"))
            for _ in 0..<2 { try await doctor.save(path, review.passingOn(form)) }
            #expect(try await doctor.get("/fhir/MedicationRequest/\(old)").shows("Still high"))
            let current = try await doctor.find("MedicationRequest?status=active")
            #expect(current.map { $0.at("meta.security.code") } == ["PSY"])
            #expect(current.first?.at("dispenseRequest.validityPeriod.end") == nil)
            form["form-key"] = "\(Identifier.random())"
            #expect(try await doctor.post(path, form: form).shows("has ended meanwhile"))
            #expect(try await !doctor.get("/patients/41").shows(#"id="consultation""#))
        }
    }

    @Test func aRenewalSaysThatItDropsATimeOfDay() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.put(
                "MedicationRequest", "old",
                #","status":"active","intent":"order","subject":{"reference":"Patient/41"},"#
                    + #""medicationCodeableConcept":{"text":"Ramipril 5 mg tablet"},"#
                    + #""dosageInstruction":[{"timing":{"repeat":{"timeOfDay":["03:00:00"]}}}]"#)
            let form = ramipril.merging(["medicine0.renew": "old", "writer": "tab"]) { $1 }
            #expect(try await clinic.doctor.post(path, form: form).shows("was not copied"))
        }
    }

    @Test func aNurseWritesOnlyANoteAndADraftJoinsALaterVisit() async throws {
        try await Clinic.with { clinic in
            let nurse = clinic.nurse
            let doctor = clinic.doctor
            let call = ["form-key": "\(Identifier.random())", "writer": "tab", "note": "Phoned"]
            try await doctor.save("/care/patients/41/draft", call)
            let early = try await doctor.post(path, form: call).passingOn(call)
            let visit = try await clinic.visit()
            #expect(try await doctor.get("/patients/41").shows("Phoned", "Wheeze"))
            #expect(try await doctor.post(path, form: early).shows("out of date"))
            let ticked = #"name="close" value="yes" checked"#
            #expect(try await doctor.post(path, form: call).shows(ticked))
            let colleague = try await clinic.site.enrol(.practitioner, name: "Dr. Lund")
            let other = try await colleague.post(path, form: call)
            #expect(other.shows("Close visit") && !other.shows(ticked))

            #expect(try await !nurse.get("/patients/41").shows(#"id="consultation""#))
            let panel = try await nurse.get("/patients/41?write=note")
            #expect(
                panel.shows("note.title") && !panel.shows("medicine0") && !panel.shows("Phoned"))
            #expect(try await nurse.post(path, form: ramipril).status == 403)
            #expect(try await !clinic.clerk.get("/patients/41?write=note").shows("note.title"))
            #expect(
                try await sign(["note": "Dressed", "close": "yes"], as: nurse) == "/patients/41")
            let id = try await doctor.id(of: "Encounter?status=arrived")
            _ = try await doctor.id(of: "DocumentReference?type=34746-8&encounter=Encounter/\(id)")

            let details = [
                "note.type": "18842-5", "note.title": "Going home", "sensitivity": "PSY",
                "note.time": "2024-05-01T10:00:00+05:30",
            ]
            let form = call.merging(details) { $1 }
            #expect(try await doctor.post(path, form: form).shows("<dd>Mental health"))
            #expect(try await sign(form, as: doctor) == visit + "/summary")
            let note = try #require(try await doctor.find("DocumentReference?type=18842-5").first)
            #expect(note.at("description") == "Going home" && note.at("date") == form["note.time"])
        }
    }

    @Test func theMenuHasWhatAppliesNow() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            func offered(at page: String = "/patients/41") async throws -> [String] {
                let text = try await doctor.page(page)
                return ["appointment", "bed", "certificate", "medicine", "round", "vaccination"]
                    .filter { text.contains("/care/patients/41/\($0)\"") }
            }
            #expect(try await offered() == ["appointment"])
            #expect(
                try await offered(at: "/care/patients/41/medicines").contains { $0 == "medicine" })
            _ = try await clinic.site.enrol(.practitioner, name: "Dr. Lund")
            #expect(try await doctor.get("/patients/41").shows("/41/opinion"))
            try await doctor.save("/care/beds", ["names": "A1"])
            #expect(try await offered() == ["appointment", "bed"])
            let stay = [
                "bed": try await doctor.id(of: "Location"), "reason": "Fever",
                "clinician": "\(doctor.id)",
            ]
            try await doctor.save("/care/patients/41/bed", stay)
            #expect(try await offered() == ["appointment", "bed", "certificate", "round"])
            try await clinic.site.put("Patient", "d", #","deceasedDateTime":"2020-01-01""#)
            let chart = try await doctor.page("/patients/d")
            for entry in ["/d/appointment", "/d/bed", "write=medicine"] {
                #expect(!chart.contains(entry), "\(entry)")
            }
        }
    }

    @Test func aClerkSeesHowToReachThePatient() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.put(
                "Patient", "c",
                """
                ,"telecom":[{"system":"phone","value":"555-0100"},{"use":"old","value":"555-0199"}],
                "address":[{"line":["1 Mill Lane"],"city":"Leeds"}],
                "contact":[{"name":{"text":"Jo Reed"},"relationship":[{"coding":[
                {"system":"http://terminology.hl7.org/CodeSystem/v3-RoleCode","code":"MTH"}]}]}]
                """)
            let chart = try await clinic.clerk.get("/patients/c")
            #expect(
                chart.shows(
                    "555-0100", "1 Mill Lane, Leeds", "Jo Reed, Mother", "No coming appointment",
                    "Clinical entries are not shown to your role."))
            #expect(!chart.shows("555-0199") && !chart.shows("h-problems"))
            #expect(!chart.shows("Allergies"))
            let clinical = try await clinic.nurse.get("/patients/c")
            #expect(clinical.shows("h-allergies") && !clinical.shows("h-problems"))
        }
    }

    @Test func codesAreShownInWords() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            let system = "http://terminology.hl7.org/CodeSystem/v3-"
            func coded(_ name: String, _ code: String) -> String {
                #"{"system":"\#(system)\#(name)","code":"\#(code)"}"#
            }
            let subject = #","subject":{"reference":"Patient/41"},"#
            try await clinic.site.put(
                "Encounter", "e",
                subject + #""status":"in-progress","class":\#(coded("ActCode", "AMB")),"#
                    + #""participant":[{"type":[{"coding":["#
                    + coded("ParticipationType", "ATND") + "]}]}]"
            )
            try await clinic.site.put(
                "Observation", "o",
                subject + #""status":"final","code":{"text":"Ampicillin"},"#
                    + #""method":{"coding":[{"code":"X9"}]},"#
                    + #""valueCodeableConcept":{"coding":[\#(coded("ObservationInterpretation", "POS"))]},"#
                    + #""interpretation":[{"coding":[{"code":"R"}]}]"#)
            let visit = try await doctor.get("/patients/41/records/Encounter/e").json
            #expect(visit.at("title") == "Outpatient visit")
            #expect(
                visit["terms"]?[system + "ParticipationType|ATND"]?.string == "Attending clinician")
            #expect(visit["terms"]?["in-progress"]?.string == "in progress")
            let result = try await doctor.get("/patients/41/records/Observation/o").json["terms"]
            #expect(result?["|R"]?.string == "Resistant")
            #expect(result?["|X9"]?.string == "unnamed code X9")
            #expect(try await doctor.get("/patients/41").shows("Resistant"))
            for page in ["/patients/41", "/patients/41/timeline"] {
                let text = try await doctor.page(page)
                #expect(text.contains("Outpatient visit") && text.contains("in progress"))
                #expect(text.firstMatch(of: /[>"](AMB|in-progress| R)\b/) == nil, "\(page)")
            }
        }
    }
}
