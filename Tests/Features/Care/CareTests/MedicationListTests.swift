import FHIR
import Identity
import LedgerCore
import Testing

@testable import NodeTestSupport

/// One patient's medicines at two members.
@Suite(.features) struct MedicationListTests {
    private let chart = "/care/patients/ada"

    @Test func medicationListStaysAccurateThroughChanges() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let hospital = network[0]
            let doctor = try await hospital.enrol(.practitioner, name: "Solberg")
            let nurse = try await hospital.enrol(.nurse)
            let ada = try await hospital.enrolPatient(
                "ada", #","name":[{"family":"Quill","given":["Ada"]}],"birthDate":"1980-05-17""#,
                identifiers: #",{"system":"urn:oid:1.2.3","value":"4711081542"}"#)
            try await everyViewAgrees(hospital, doctor, ada)
            try await homeMedicines(nurse)
            try await anotherMembersMedicine(hospital, doctor, network[1])
            try await stopping(doctor, nurse, try await hospital.enrol(.pharmacist))
            try await lateSubstitute(hospital, doctor)
            try await vaccinationAndDeath(doctor)
        }
    }

    private func check(
        _ text: String, has: [String], lacks: [String] = [],
        at place: SourceLocation = #_sourceLocation
    ) {
        let wrong = has.filter { !text.contains($0) } + lacks.filter { text.contains($0) }
        #expect(wrong.isEmpty, "\(text)", sourceLocation: place)
    }

    /// From a marker to the end of its section.
    private func part(_ marker: String, of page: String) -> String {
        String(page.split(separator: marker).last?.split(separator: "</section>").first ?? "")
    }

    private func list(_ id: String, _ person: TestPerson) async throws -> String {
        part("id=\"\(id)\"", of: try await person.page("\(chart)/medicines"))
    }

    /// The form with its box ticked, after the warning that it must bring.
    private func confirmed(
        _ path: String, _ form: [String: String], _ person: TestPerson, warning: String
    ) async throws -> [String: String] {
        let page = try await person.post(path, form: form).text
        check(page, has: [warning])
        let digest = page.firstMatch(of: /name="confirmed" value="(\w+)"/)?.1 ?? ""
        return form.merging(["confirmed": String(digest)]) { $1 }
    }

    private func everyViewAgrees(_ hospital: TestMember, _ doctor: TestPerson, _ ada: TestPerson)
        async throws
    {
        try await hospital.put("Medication", "m", #","code":{"text":"Warfarin"}"#)
        let named = "'status':'active','medicationCodeableConcept':"
        let orders = [
            "referred": "'status':'active','medicationReference':{'reference':'Medication/m'}",
            "held": "'status':'on-hold','medicationReference':{'reference':'#m'},"
                + "'contained':[{'resourceType':'Medication','id':'m','code':{'text':'Ramipril'}}]",
            "banned": named + "{'text':'Codeine'},'doNotPerform':true",
            "over": named + "{'text':'Amoxicillin'},"
                + "'dosageInstruction':[{'timing':{'repeat':{'boundsPeriod':{'end':'2020'}}}}]",
        ]
        for (id, members) in orders {
            let json = """
                {'resourceType':'MedicationRequest','id':'\(id)','intent':'order',\(members),
                'subject':{'reference':'Patient/ada'},'dispenseRequest':{'quantity':{'value':30}}}
                """
            _ = try await doctor.put(
                "/fhir/MedicationRequest/\(id)", json: json.replacing("'", with: "\""))
        }
        let views = [
            try await list("current", doctor), try await list("current", ada),
            part("id=\"h-medication\"", of: try await doctor.page("/patients/ada")),
            part("id=\"h-medication\"", of: try await ada.page("/patients/ada")),
            try await doctor.get("/fhir/Patient/ada/$summary").text,
        ]
        for view in views {
            let given = view.replacing("Do not give: Codeine", with: "")
            check(given, has: ["Warfarin", "Ramipril", "hold"], lacks: ["Codeine", "Amoxicillin"])
        }
        check(
            try await list("history", ada), has: ["not to be given", "ended 31 December 2020"],
            lacks: ["Renew"])
        #expect(try await hospital.enrolPatient("bo").get("\(chart)/medicines").status == 404)
    }

    private func homeMedicines(_ nurse: TestPerson) async throws {
        let path = "\(chart)/medicine"
        let refusals = [
            "Choose the unit": ["dose": "5"], "Enter the dose": ["doseUnit": "mg"],
            "first day": ["days": "5"], "must not be before": ["since": "1970-01-01"],
            "no duration": ["frequency": "ONCE", "days": "2"],
        ]
        for (problem, form) in refusals {
            check(
                try await nurse.post(path, form: form.merging(["medicine": "Zinc"]) { $1 }).text,
                has: [problem])
        }
        var form = [
            "medicine": "Fluconazole", "dose": "50.0", "doseUnit": "mg", "route": "26643006",
            "frequency": "QD", "dosage": markup, "sensitivity": "HIV",
        ]
        check(try await nurse.post(path, form: form).text, has: ["Give a reason", "Warfarin"])
        form["override"] = "INR is watched"
        form = try await confirmed(path, form, nurse, warning: "Warfarin")
        #expect(try await nurse.post(path, form: form.merging(["dose": "60"]) { $1 }).status == 422)
        check(
            try await nurse.page(nurse.save(path, form)),
            has: ["Saved: Fluconazole", "50 mg by mouth once a day; ", escaped])
        let issues = "/fhir/DetectedIssue?_security=HIV"
        check(try await nurse.get(issues).text, has: ["INR is watched", "MedicationStatement/"])
        let change = "\(path)?change=\(try await nurse.id(of: "MedicationStatement"))"
        check(try await nurse.page(change), has: [#"value="50""#, #"value="QD" selected"#])
        form = ["medicine": "Zinc", "reason": "Bleeding"]
        try await nurse.save(change, form)
        #expect(try await nurse.post(change, form: form).status == 409)
        _ = try await nurse.id(of: "MedicationStatement?status=active&_security=HIV")
        try await nurse.save(path, ["medicine": "Arnica", "days": "7", "since": "2024-03-01"])
        check(try await list("current", nurse), has: ["Zinc"], lacks: ["Fluconazole", "Arnica"])
        check(try await list("history", nurse), has: ["Changed: Bleeding", "ended 8 March 2024"])
    }

    private func anotherMembersMedicine(
        _ hospital: TestMember, _ prescriber: TestPerson, _ clinic: TestMember
    ) async throws {
        let doctor = try await clinic.enrol(.practitioner, name: "Lund")
        try await hospital.share(patient: "ada", with: clinic)
        try await doctor.wait("/fhir/MedicationRequest", for: "Ramipril")
        let page = try await doctor.save(
            "/care/register?from=\(try await doctor.id(of: "Patient"))",
            [
                "family": "Quill", "given": "Ada", "born": "1980-05-17", "system": "urn:oid:1.2.3",
                "national": "4711081542",
            ])
        try await doctor.wait("/care\(page)/medicines", for: "Ramipril")
        let id = try await doctor.id(of: "MedicationRequest?status=on-hold")
        let path = "/care\(page)/stop"
        let form = ["medicines": "MedicationRequest/\(id)", "reason": "Cough"]
        let next = try await doctor.save(
            path, confirmed(path, form, doctor, warning: "Only Hospital"))
        check(
            try await doctor.page(next), has: ["reported stopped", "still be dispensed"],
            lacks: ["?change="])
        let local = String(page.dropFirst("/patients/".count))
        check(
            try await doctor.get("/fhir/Patient/\(local)/$summary").text,
            has: ["Cough", "on-hold, reported stopped"])
        // The clinic shares nothing else.
        try await prescriber.wait("\(chart)/medicines", for: "reported stopped", "Cough")
        try await prescriber.wait("/inbox", for: "reports a medicine as stopped", "Ada Quill")
        check(
            try await prescriber.get("/fhir/Patient/ada/$summary").text,
            has: ["on-hold, reported stopped"])
        let held = try await prescriber.get("/fhir/MedicationRequest/held").text
        _ = try await prescriber.put(
            "/fhir/MedicationRequest/held", json: held.replacing("on-hold", with: "active"))
        let token = try await prescriber.post(
            "/api/v1/prescriptions/token", json: #"{"prescription":"held"}"#
        ).json.at("token")
        for member in [hospital, clinic] {
            let pharmacist = try await member.enrol(.pharmacist)
            let refusal = try await pharmacist.post(
                "/api/v1/prescriptions/dispense",
                json: #"{"token":"\#(token ?? "")","quantity":"1"}"#)
            check(
                refusal.text, has: ["nothing was dispensed", "Reported stopped"], lacks: ["Cough"])
        }
        try await clinic.share(patient: local, with: hospital)
        try await prescriber.wait("/patients/ada", for: "Combines 2", "reported stopped")
    }

    /// A week's course of years ago is collected today, as another medicine. Then that is undone.
    private func lateSubstitute(_ hospital: TestMember, _ doctor: TestPerson) async throws {
        func put(_ type: String, _ medicine: String, _ more: String) async throws {
            let members =
                ",'subject':{'reference':'Patient/bo'},'medicationCodeableConcept':"
                + "{'text':'\(medicine)'},\(more)"
            try await hospital.put(type, "late", members.replacing("'", with: "\""))
        }
        try await put(
            "MedicationRequest", "Erythromycin",
            "'status':'active','intent':'order','dosageInstruction':[{'timing':{'repeat':"
                + "{'boundsPeriod':{'start':'2021-03-01','end':'2021-03-07'}}}}]")
        for (status, time, isTaken) in [
            ("completed", moment(), true), ("entered-in-error", moment(), false),
            ("completed", "2021-04-01", false),
        ] {
            try await put(
                "MedicationDispense", "Clarithromycin",
                "'status':'\(status)','whenHandedOver':'\(time)',"
                    + "'substitution':{'wasSubstituted':true},"
                    + "'authorizingPrescription':[{'reference':'MedicationRequest/late'}]")
            let form = ["medication": "Simvastatin", "dosage": "10 mg daily", "quantity": "9"]
            let title = "Clarithromycin, dispensed instead of Erythromycin"
            let views = [
                (
                    part(
                        "id=\"current\"", of: try await doctor.page("/care/patients/bo/medicines")),
                    title
                ),
                (part("id=\"h-medication\"", of: try await doctor.page("/patients/bo")), title),
                (try await doctor.get("/fhir/Patient/bo/$summary").text, "Clarithromycin"),
                (try await doctor.post("/prescribe/bo", form: form).text, "with erythromycin"),
            ]
            for (view, words) in views {
                #expect(view.contains(words) == isTaken, "\(time): \(view)")
            }
        }
    }

    private func stopping(_ doctor: TestPerson, _ nurse: TestPerson, _ pharmacist: TestPerson)
        async throws
    {
        let review = try await doctor.get("/prescriptions/referred")
        check(review.text, has: ["with fluconazole", "just ended"])
        try await doctor.save(
            "/prescriptions/referred/override",
            ["alerts": review.value("alerts"), "override": "INR is watched"])
        let token = try await doctor.post(
            "/api/v1/prescriptions/token", json: #"{"prescription":"MedicationRequest/referred"}"#
        ).json.at("token")
        let form = ["medicines": "MedicationRequest/referred", "reason": markup]
        #expect(try await nurse.post("\(chart)/stop", form: form).status == 422)
        try await doctor.save("\(chart)/stop", form)
        check(try await list("history", pharmacist), has: ["Warfarin", escaped, "Solberg"])
        let refusal = try await pharmacist.post(
            "/api/v1/prescriptions/dispense", json: #"{"token":"\#(token ?? "")","quantity":"1"}"#)
        check("\(refusal.status) \(refusal.text)", has: ["409 ", "cancelled"])
        // The Medication's name was only inserted for display.
        check(
            try await doctor.get("/fhir/MedicationRequest/referred").text, has: ["stopped"],
            lacks: ["Warfarin"])
    }

    private func vaccinationAndDeath(_ doctor: TestPerson) async throws {
        try await doctor.save(
            "\(chart)/vaccination",
            ["vaccine": "03", "given": "1981-06-01", "number": "1", "lot": markup])
        check(
            try await list("vaccinations", doctor), has: ["MMR", "1 June 1981 · dose 1", escaped])
        let path = "\(chart)/death"
        check(try await doctor.post(path, form: ["died": "2999-01-01"]).text, has: ["future"])
        try await doctor.save(
            path, confirmed(path, ["died": "2024-08-02"], doctor, warning: "2 August 2024"))
        check(try await doctor.get("/fhir/Patient/ada").text, has: ["2024-08-02"])
        try await doctor.save(
            path, confirmed(path, ["alive": "yes"], doctor, warning: "written again"))
        check(try await doctor.get("/fhir/Patient/ada").text, has: ["Quill"], lacks: ["deceased"])
    }
}
