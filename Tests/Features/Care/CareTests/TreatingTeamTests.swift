import CairnKit
import Testing

@testable import NodeTestSupport

/// A day's work under the stricter settings that the checklist offers.
@Suite(.features) struct TreatingTeamTests {
    private static let chart = "/care/patients/41/"
    private static let subject = #","subject":{"reference":"Patient/41"}"#
    private static let reed = ["family": "Reed", "born": "1980-02-03", "gender": "female"]

    private func order(_ medicine: String, _ more: String = "") -> String {
        let dosage = Dosage(line: "50 mg po daily").json(startMs: 0).bytes
        return Self.subject + #","status":"active","intent":"order"\#(more),"#
            + #""medicationCodeableConcept":{"text":"\#(medicine)"},"#
            + #""dosageInstruction":[\#(String(decoding: dosage, as: UTF8.self))]"#
    }

    @Test func receptionFindsAReturningPatientAndNothingElse() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.enrol(.privacyOfficer).setPolicy(treatingOnly: true)
            try await clinic.site.put("MedicationRequest", "m", order("Amoxicillin"))
            try await clinic.site.put(
                "Coverage", "c",
                #","status":"active","beneficiary":{"reference":"Patient/41"},"#
                    + #""payor":[{"display":"Fund"}]"#)
            #expect(try await clinic.clerk.get("/patients?q=Reed").shows("Reed", "/patients/41"))
            #expect(try await clinic.clerk.get("/fhir/Coverage/c").status == 200)
            // The prescription names nobody, and opens the chart only to its author.
            #expect(try await clinic.site.administrator.get("/fhir/Patient/41").status == 200)
            #expect(try await clinic.nurse.get("/fhir/Patient/41").status == 404)
            #expect(try await clinic.site.enrol(.pharmacist).find("MedicationRequest").count == 1)

            var form = Self.reed
            form["clinician"] = "\(clinic.doctor.id)"
            let warning = try await clinic.nurse.post("/care/register", form: form)
            #expect(warning.shows(Self.chart + "visit"))
            #expect(try await clinic.nurse.get(Self.chart + "vitals").status == 404)
            try await clinic.nurse.save(
                Self.chart + "visit",
                [
                    "class": "AMB", "clinician": "\(clinic.doctor.id)", "time": moment(),
                    "reason": "Wheeze",
                ])
            let colleague = try await clinic.site.enrol(.nurse)
            #expect(try await colleague.get("/care/queue").shows("Reed", "Wheeze"))
            #expect(try await clinic.site.enrol(.practitioner).find("Patient").isEmpty)
            try await clinic.site.put("Patient", "41", #","deceasedBoolean":true"#)
            #expect(try await colleague.get("/care/queue").shows("(deceased)"))
        }
    }

    @Test(arguments: [(true, false), (false, true), (true, true)])
    func theWardGivesWhatIsPrescribed(isTreatingOnly: Bool, isRestricted: Bool) async throws {
        try await Clinic.with { clinic in
            let nurse = clinic.nurse
            try await clinic.site.enrol(.privacyOfficer).setPolicy(
                treatingOnly: isTreatingOnly, restricting: isRestricted ? .all : .none)
            let requester =
                #","requester":{"identifier":"#
                + #"{"system":"urn:cairn:person","value":"\#(clinic.doctor.id)"}}"#
            try await clinic.site.put("MedicationRequest", "m", order("Dolutegravir", requester))
            try await clinic.site.put(
                "Condition", "c", Self.subject + #","code":{"text":"HIV infection"}"#)
            #expect(try await clinic.doctor.find("MedicationRequest").count == 1)
            #expect(try await nurse.find("MedicationRequest").isEmpty)

            try await nurse.save("/care/beds", ["names": "A1"])
            try await clinic.doctor.save(
                Self.chart + "bed",
                [
                    "bed": nurse.id(of: "Location?name=A1"), "reason": "HIV pneumonia",
                    "clinician": "\(clinic.doctor.id)",
                ])
            try await nurse.save(
                Self.chart + "vitals", ["systolic": "70", "diastolic": "40", "time": moment()])
            #expect(try await nurse.get("/care/ward").shows("Reed", "NEWS2"))
            let dose = ["order-m.outcome": "given", "order-m.dose": "50 mg", "time": moment()]
            let asked = try await nurse.post(Self.chart + "round", form: dose)
            if asked.status != 204 {
                let code = try #require(
                    asked.text.firstMatch(of: /name="confirmed"[^>]*value="(\w+)/))
                try await nurse.save(
                    Self.chart + "round", dose.merging(["confirmed": String(code.1)]) { $1 })
            }
            let round = try await nurse.get("/care/round")
            #expect(round.shows("Dolutegravir") && !round.shows("may not"), "\(round.text)")
            #expect(try await nurse.find("MedicationAdministration").count == 1)
            // It has a class that the stay lacks, and only the round needs it.
            try await clinic.site.put("MedicationRequest", "n", order("Methadone", requester))
            #expect(try await nurse.get("/care/round").shows("Methadone"))
            #expect(
                try await nurse.get("/fhir/MedicationRequest/n").status
                    == (isTreatingOnly ? 404 : 200))
            #expect(try await nurse.find("Condition").isEmpty)
        }
    }

    @Test func aRestrictedVisitAndOrderAreOpenToThoseWhoWorkOnThem() async throws {
        try await Clinic.with { clinic in
            let site = clinic.site
            let doctor = clinic.doctor
            let nurse = clinic.nurse
            try await site.enrol(.privacyOfficer).setPolicy(restricting: .all)
            let other = try await site.enrol(.practitioner)
            let technician = try await site.enrol(.laboratoryTechnician)
            let named = #"{"identifier":{"system":"urn:cairn:person","value":"\#(doctor.id)"}}"#
            try await site.put(
                "Encounter", "e",
                Self.subject + #","status":"in-progress","class":{"code":"AMB"},"#
                    + #""reasonCode":[{"text":"HIV"}],"participant":[{"individual":\#(named)}]"#)
            try await nurse.save(Self.chart + "vitals", ["temperature": "37", "time": moment()])
            for (person, count) in [(doctor, 1), (nurse, 1), (other, 0)] {
                #expect(try await person.find("Observation").count == count)
            }
            #expect(try await other.get("/care/queue").shows("Reed", "Outpatient visit"))

            let test = Self.subject + #","code":{"text":"HIV viral load"},"status":"#
            try await site.put(
                "ServiceRequest", "s", test + #""active","intent":"order","requester":\#(named)"#)
            try await site.put(
                "DiagnosticReport", "r",
                test + #""final","basedOn":[{"reference":"ServiceRequest/s"}]"#)
            for (person, count) in [(doctor, 1), (technician, 1), (other, 0), (nurse, 0)] {
                #expect(try await person.find("ServiceRequest").count == count)
                #expect(try await person.find("DiagnosticReport").count == count)
            }

            let pharmacist = try await site.enrol(.pharmacist)
            _ = try await pharmacist.post(
                "/fhir/MedicationDispense",
                json: #"{"resourceType":"MedicationDispense","status":"completed""# + Self.subject
                    + #","medicationCodeableConcept":{"text":"Dolutegravir"}}"#)
            #expect(try await pharmacist.find("MedicationDispense").count == 1)
            #expect(try await other.find("MedicationDispense").isEmpty)
        }
    }

    @Test func anOrderForTheOwnLaboratoryDoesNotOpenTheChart() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.enrol(.privacyOfficer).setPolicy(treatingOnly: true)
            try await clinic.site.put("Organization", "lab", #","name":"Laboratory""#)
            try await clinic.site.put(
                "ServiceRequest", "s",
                Self.subject + #","status":"active","intent":"order","#
                    + #""category":[{"coding":[{"code":"laboratory"}]}],"#
                    + #""performer":[{"reference":"Organization/lab"}]"#)
            #expect(try await clinic.nurse.find("Patient").isEmpty)
            #expect(try await clinic.site.enrol(.laboratoryTechnician).find("Patient").count == 1)
        }
    }

    @Test func aWardWithStaffOfItsOwnIsClosedToOthers() async throws {
        try await Clinic.with { clinic in
            let site = clinic.site
            try await site.enrol(.privacyOfficer).setPolicy(treatingOnly: true)
            try await site.put("Location", "ward")
            try await site.put("Location", "bed", #","partOf":{"reference":"Location/ward"}"#)
            let stay =
                Self.subject + #","class":{"code":"IMP"},"#
                + #""participant":[{"individual":{"display":"Dr. Away"}}],"#
                + #""location":[{"location":{"reference":"Location/bed"}}],"status":"#
            try await site.put("Encounter", "e", stay + #""in-progress""#)
            let other = try await site.enrol(.nurse)
            #expect(try await other.get("/fhir/Patient/41").status == 200)
            try await site.put("Practitioner", "n", clinic.nurse.identifier)
            try await site.put(
                "PractitionerRole", "r",
                #","practitioner":{"reference":"Practitioner/n"},"#
                    + #""location":[{"reference":"Location/ward"}]"#)
            _ = try await TestNetwork.value("the ward is closed to others") {
                try await other.get("/fhir/Patient/41").status == 404 ? true : nil
            }
            #expect(try await clinic.nurse.get("/fhir/Patient/41").status == 200)
            try await site.put(
                "Encounter", "e",
                stay + #""finished","period":{"end":"\#(moment(inMinutes: -1_500))"}"#)
            #expect(try await clinic.nurse.get("/fhir/Patient/41").status == 404)
        }
    }

    @Test func takingsAreWholeAndASensitiveItemIsUnnamed() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.enrol(.privacyOfficer).setPolicy(treatingOnly: true)
            let other = try await clinic.site.enrol(.registrationClerk)
            let doubtful = ["title": "Visit", "price": "15.000", "currency": "ugx"]
            #expect(
                try await clinic.clerk.post("/care/prices", form: doubtful).shows("15000 or 15"))
            try await clinic.clerk.save(
                "/care/prices", ["title": "Pregnancy test", "price": "12", "currency": "eur"])
            let items = ["item-\(try await clinic.clerk.id(of: "ChargeItemDefinition"))": "1"]
            let invoice = try await clinic.clerk.save(Self.chart + "invoice", items)
            #expect(try await clinic.clerk.get(invoice).shows("Pregnancy test"))
            let shown = try await other.get(invoice)
            #expect(shown.shows("12.00 EUR", "confidential") && !shown.shows("Pregnancy"))
            try await other.save(invoice, ["method": "Cash"])
            #expect(try await other.find("Invoice").isEmpty)
            for person in [clinic.clerk, other, clinic.nurse] {
                let desk = try await person.get("/care/invoices")
                #expect(desk.shows("Takings: 12.00 EUR"), "\(desk.text)")
            }
            #expect(try await !clinic.nurse.get("/care/invoices").shows("Reed"))
        }
    }
}
