import CairnKit
import Testing

@testable import NodeTestSupport

/// A consultation of Patient/7 was written into the chart of Patient/41.
@Suite(.features) struct WrongPatientTests {
    private static let types = [
        "AllergyIntolerance", "Condition", "DiagnosticReport", "DocumentReference", "Encounter",
        "Observation", "ServiceRequest",
    ]

    /// - Returns: the visit's id.
    private func consult(_ clinic: Clinic) async throws -> String {
        let doctor = clinic.doctor
        let chart = "/care/patients/41/"
        try await clinic.site.put("Patient", "7", #","name":[{"family":"Moss"}]"#)
        try await doctor.save(
            chart + "appointment",
            [
                "reason": "Cough", "clinician": "\(doctor.id)", "minutes": "15",
                "time": moment(inMinutes: 2), "mode": "in-person",
            ])
        let booked = try await doctor.id(of: "Appointment")
        try await clinic.clerk.save("/care/appointments/\(booked)/check-in")
        let id = try await doctor.id(of: "Encounter")
        try await clinic.nurse.save(chart + "vitals", ["temperature": "37", "time": moment()])
        try await clinic.nurse.save(chart + "allergy", ["substance": "Latex"])
        var form = [
            "form-key": "\(Identifier.random())", "writer": "tab", "note": "Reed coughs",
            "diagnosis0.problem": "Bronchitis", "test0.test": "HbA1c",
        ]
        for (row, name) in ["Amoxicillin 500", "Paracetamol 500"].enumerated() {
            form["medicine\(row).medication"] = name + " mg tablet"
            form["medicine\(row).dosage"] = "1 tablet po tid for 5 days"
        }
        let path = "/care/visits/\(id)/consultation"
        try await doctor.save(path, doctor.post(path, form: form).passingOn(form))
        try await clinic.site.put(
            "DiagnosticReport", "r",
            #","status":"final","code":{"text":"HbA1c"},"subject":{"reference":"Patient/41"},"#
                + #""basedOn":[{"reference":"ServiceRequest/"#
                + (try await doctor.id(of: "ServiceRequest")) + #""}]"#)
        return id
    }

    private func dispense(_ medicine: String, _ clinic: Clinic) async throws -> TestReply {
        let id = try await clinic.doctor.id(of: "MedicationRequest?code:text=\(medicine)")
        return try await clinic.site.enrol(.pharmacist).post(
            "/api/v1/prescriptions/dispense",
            json: #"{"prescription":"MedicationRequest/\#(id)","quantity":1}"#)
    }

    @Test func aVisitMovesWithItsRecordsAndNamesWhatStays() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            let id = try await consult(clinic)
            try await clinic.site.put(
                "AllergyIntolerance", "a",
                #","patient":{"reference":"Patient/7"},"code":{"text":"Penicillin"}"#)
            let path = "/corrections/Encounter/\(id)/move?q=Moss"
            let page = try await doctor.get(path)
            #expect(page.shows("Amoxicillin", "Latex", "booked again") && !page.shows("stays with"))

            // The pharmacy is quicker than the doctor.
            let given = try await dispense("Paracetamol", clinic)
            try #require(given.status < 300, "\(given.text)")
            try await doctor.confirm(
                path, page.passingOn(["patient": "7", "reason": "Wrong chart"]),
                "Paracetamol 500 mg tablet stays with this patient. It was dispensed.")
            for type in Self.types {
                #expect(try await doctor.find("\(type)?patient=41").isEmpty, "\(type)")
                #expect(try await !doctor.find("\(type)?patient=7").isEmpty, "\(type)")
            }
            #expect(
                try await doctor.get("/care/visits/\(id)/summary").shows(
                    "Moss", "Bronchitis", "Amoxicillin", "[removed] coughs"))
            #expect(try await doctor.get("/fhir/DiagnosticReport/r").shows("ServiceRequest/"))
            let kept = try await doctor.get("/fhir/MedicationRequest?patient=41")
            #expect(kept.shows("Paracetamol") && !kept.shows("Amoxicillin"))
            #expect(try await doctor.find("Appointment?patient=41&status=booked").count == 1)
            #expect(try await dispense("Amoxicillin", clinic).shows("safety alert"))
        }
    }

    @Test func aVisitInErrorTakesItsRecordsWithIt() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            let id = try await consult(clinic)
            try #require(try await dispense("Paracetamol", clinic).status < 300)
            let version =
                try await doctor.get("/fhir/Encounter/\(id)").json.at("meta.versionId") ?? ""
            let reply = try await doctor.post(
                "/api/v1/corrections",
                json: #"{"action":"error","record":"Encounter/\#(id)","version":\#(version),"#
                    + #""reason":"Wrong chart"}"#)
            #expect(reply.status == 201 && reply.shows("uncorrected", "Paracetamol"))
            for type in Self.types {
                let found = try await doctor.find("\(type)?patient=41")
                #expect(!found.isEmpty, "\(type)")
                #expect(found.allSatisfy { Reading(resource: $0).mistake != nil }, "\(type)")
            }
            #expect(try await dispense("Amoxicillin", clinic).status == 409)
            #expect(try await doctor.find("MedicationRequest?status=active").count == 1)
        }
    }

    @Test func aClerkCannotLeaveThePrescriptionsBehind() async throws {
        try await Clinic.with { clinic in
            let subject = #","subject":{"reference":"Patient/41"}"#
            try await clinic.site.put(
                "Encounter", "e", subject + #","status":"finished","class":{"code":"AMB"}"#)
            let path = "/corrections/Encounter/e/error"
            #expect(try await clinic.clerk.get(path).status == 200)
            try await clinic.site.put(
                "MedicationRequest", "m",
                subject + #","status":"active","intent":"order","#
                    + #""encounter":{"reference":"Encounter/e"},"#
                    + #""medicationCodeableConcept":{"text":"Amoxicillin"}"#)
            let reply = try await clinic.clerk.post(
                path, form: ["reason": "Wrong"])
            #expect(reply.status == 403 && !reply.shows("Amoxicillin"))
        }
    }
}
