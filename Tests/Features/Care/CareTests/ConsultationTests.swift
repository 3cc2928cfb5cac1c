import CairnKit
@testable import NodeTestSupport
import Testing

@Suite(.features) struct ConsultationTests {
    @Test(
        arguments: [
            ("500mg PO tds x 7d; with food", "500 mg by mouth 3 times a day for 7 days; with food"),
            ("2 tabs q6h prn", "2 tablets every 6 hours as needed"),
            ("7.50 mg once weekly", "7.5 mg once a week"),
            ("1 g iv stat", "1 g intravenously as a single dose"),
            ("1 g bd for 2 weeks", "1 g twice a day for 14 days"),
            ("40 mg po once daily for 5 days; then 20 mg", nil), ("3 g daily", nil),
            ("1,000 mg bid", nil), ("5 mg od", nil), ("1-2 tabs bid", nil),
            ("40 mg bid for 3 days then 20 mg", nil), ("0 mg bid", nil),
        ] as [(String, String?)])
    func directionsAreReadWholeOrKeptAsTyped(line: String, read: String?) {
        #expect(Dosage(line: line).text == read ?? line)
    }

    @Test func aBasketIsCheckedAgainstItselfAndSavedOnce() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            let visit = try await clinic.visit()
            var form = [
                "form-key": "\(Identifier.random())", "writer": "tab", "note": markup,
                "diagnosis0.problem": "Asthma", "test0.test": "HbA1c",
            ]
            for (row, name) in ["Propranolol 40", "Simvastatin 40", "Clarithromycin 250"]
                .enumerated()
            {
                form["medicine\(row).medication"] = name + " mg tablet"
                form["medicine\(row).dosage"] = "1 tablet po once daily for 7 days"
            }
            try await doctor.save(visit + "/draft", form)
            #expect(try await doctor.get("/patients/41").shows(escaped, "Propranolol"))
            #expect(try await !clinic.site.administrator.get("/patients/41").shows("Propranolol"))
            #expect(try await doctor.get("/home").shows("Not signed"))

            let path = visit + "/consultation"
            let review = try await doctor.post(path, form: form)
            #expect(review.shows("medicine0.override", "medicine2.override"))
            #expect(!review.shows("medicine1.override"))
            form = review.passingOn(form)
            #expect(try await doctor.post(path, form: form).status == 422)
            form.merge([
                "medicine0.override": "Tolerated", "medicine2.override": "Pauses it",
                "close": "yes",
            ]) { $1 }
            #expect(
                try await doctor.post(path, form: form.merging(["note": "Other"]) { $1 }).shows(
                    "out of date"))
            #expect(try await doctor.find("Condition").isEmpty)
            for _ in 0..<2 { try await doctor.save(path, form) }

            let id = try await doctor.id(of: "Encounter?status=finished")
            for (type, count) in [
                "DocumentReference": 1, "Condition": 1, "MedicationRequest": 3, "ServiceRequest": 1,
            ] {
                #expect(
                    try await doctor.find("\(type)?encounter=Encounter/\(id)").count == count,
                    "\(type)")
            }
            #expect(try await !doctor.get("/fhir/MedicationRequest").shows("on-hold"))
            #expect(
                try await doctor.get("/fhir/DetectedIssue").shows(
                    "Condition/", "Tolerated", "Pauses it"))
            #expect(
                try await doctor.get(visit + "/summary").shows(
                    "Wheeze", escaped, "Asthma", "once a day for 7 days"))
            #expect(try await !doctor.get("/home").shows("Not signed"))

            // A second tab still shows the draft.
            var late = form.merging(["writer": "second", "note": "Longer"]) { $1 }
            late["reviewed"] = nil
            #expect(try await doctor.post(visit + "/draft", form: late).status == 412)
            #expect(try await !doctor.get("/home").shows("Not signed"))
            late = try await doctor.post(path, form: late).passingOn(late)
            let asked = try await doctor.post(path, form: late)
            #expect(asked.status == 422 && asked.shows("already signed", "Longer"))
            #expect(asked.shows("in another tab") && !asked.shows("closed visit"))
            #expect(try await doctor.find("DocumentReference").count == 1)
            late["again"] = "yes"
            for _ in 0..<2 { try await doctor.save(path, late) }
            #expect(try await doctor.find("DocumentReference").count == 2)
            // Records that share an identifier may be taken for duplicates.
            let keys = try await doctor.find("MedicationRequest").flatMap(\.identifiers)
            #expect(keys.count == 3 && Set(keys.map(\.value)).count == 3)
        }
    }

    @Test func aNoteTakesItsDiagnosisLabelAndOutlastsASecondTab() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            let visit = try await clinic.visit()
            try await doctor.save(visit + "/draft", ["writer": "first", "note": "Unfinished"])
            let form = [
                "form-key": "\(Identifier.random())", "writer": "second", "note": "Counselled",
                "diagnosis0.problem": "HIV disease",
            ]
            #expect(try await doctor.post(visit + "/draft", form: form).status == 409)
            try await doctor.save(
                visit + "/consultation",
                doctor.post(visit + "/consultation", form: form).passingOn(form))
            #expect(
                try await doctor.find("DocumentReference").map { $0.at("meta.security.code") } == [
                    "HIV"
                ])
            #expect(try await doctor.get(visit + "/summary").shows("Also print the sensitive"))
            #expect(try await doctor.get("/patients/41").shows("Unfinished"))
        }
    }

    @Test func aDraftFollowsItsVisitToAnotherChart() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            try await clinic.site.put("Patient", "moved")
            let visit = try await clinic.visit()
            try await doctor.save(visit + "/draft", ["writer": "tab", "note": "Unfinished"])
            let record = visit.replacing("/care/visits/", with: "Encounter/")
            let reply = try await doctor.post(
                "/api/v1/corrections",
                json: #"{"action":"move","record":"\#(record)","version":1,"reason":"mistake","#
                    + #""patient":"moved"}"#)
            try #require(reply.status < 300, "\(reply.text)")
            let home = try await doctor.page("/home")
            #expect(
                home.split(separator: #"id="drafts""#).last?.contains("/patients/moved") == true)
            #expect(try await !doctor.get("/patients/41").shows("Unfinished"))
            #expect(try await doctor.get("/patients/moved").shows("Unfinished"))

            let form = ["form-key": "\(Identifier.random())", "writer": "tab", "note": "Finished"]
            try await doctor.save(visit + "/draft", form)
            try await doctor.save(
                visit + "/consultation",
                doctor.post(visit + "/consultation", form: form).passingOn(form))
            #expect(try await doctor.find("DocumentReference?patient=moved").count == 1)
            #expect(try await !doctor.get("/home").shows("Not signed"))
        }
    }

    @Test func anAllergyIsKeptOnceAndTheBMIFollowsTheWeight() async throws {
        try await Clinic.with { clinic in
            let nurse = clinic.nurse
            let chart = "/care/patients/41/"
            try await nurse.save(chart + "allergy", ["substance": "Latex"])
            #expect(
                try await nurse.post(chart + "allergy", form: ["substance": "latex"]).shows(
                    "already recorded"))
            try await nurse.save(chart + "allergy", ["substance": "Latex", "criticality": "high"])
            #expect(
                try await nurse.find("AllergyIntolerance").map { $0.at("criticality") } == ["high"])
            try await nurse.save(
                chart + "vitals", ["weight": "64", "height": "160", "time": moment(inMinutes: -99)])
            try await nurse.save(chart + "vitals", ["weight": "70", "time": moment()])
            #expect(try await nurse.get("/patients/41").shows("BMI 27.3"))
            let message = try await nurse.save("/patients/41/new-message", ["text": "Please fast"])
            #expect(try await clinic.patient.get("/home").shows(message))
            #expect(try await clinic.patient.get(message).shows("Please fast"))
            let note = try await clinic.doctor.save(
                chart + "certificate", ["first": "2027-03-01", "last": "2027-03-04"])
            #expect(
                try await nurse.get(note).shows("from 1 March 2027 to 4 March 2027", "Dr. Osei"))
        }
    }
}
