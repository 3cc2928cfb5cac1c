import CairnKit
@testable import NodeTestSupport
import Testing

extension Clinic {
    /// Opens Encounter/v for a patient.
    fileprivate func openVisit(of patient: String) async throws {
        try await site.put(
            "Encounter", "v",
            #","subject":{"reference":"Patient/\#(patient)"},"status":"in-progress","#
                + #""class":{"code":"AMB"},"period":{"start":"\#(moment())"}"#)
    }

    /// Writes a prescription in Encounter/v.
    fileprivate func prescribeInVisit(
        _ id: String, _ medicine: String, _ directions: String,
        supply: String = #""quantity":{"value":30,"unit":"tablets"}"#, patient: String = "41",
        status: String = "active", more: String = "", by author: TestPerson? = nil
    ) async throws {
        let reply = try await (author ?? doctor).put(
            "/fhir/MedicationRequest/\(id)",
            json: """
                {"resourceType":"MedicationRequest","id":"\(id)","status":"\(status)",
                "intent":"order","subject":{"reference":"Patient/\(patient)"},
                "encounter":{"reference":"Encounter/v"},"authoredOn":"\(moment())",
                "medicationCodeableConcept":{"text":"\(medicine)"},
                "dosageInstruction":[{"text":"\(directions)"}],"dispenseRequest":{\(supply)}\(more)}
                """)
        try #require(reply.status < 300, "\(reply.text)")
    }
}

@Suite(.features) struct PaperTests {
    /// The text before the first sheet, and that of each sheet.
    private func parts(of page: TestReply) -> (screen: String, sheets: [String]) {
        let parts = page.text.split(separator: #"<div class="paper">"#).map { String($0) }
        return (parts.first ?? "", Array(parts.dropFirst()))
    }

    @Test func aVisitsValidMedicinesShareTheirPrescribersSheet() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            let colleague = try await clinic.site.enrol(.practitioner, name: "Dr. Lund")
            let label =
                #","meta":{"security":[{"code":"PSY","#
                + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#
            try await clinic.openVisit(of: "41")
            try await clinic.prescribeInVisit(
                "a", "Amlodipine 5 mg tablets", "5 mg once daily",
                supply: #""numberOfRepeatsAllowed":5,"quantity":{"value":30,"unit":"tablets"}"#)
            try await clinic.prescribeInVisit("b", "Cetirizine 10 mg tablets", "10 mg once daily")
            try await clinic.prescribeInVisit(
                "c", "Omeprazole 20 mg tablets", "20 mg once daily", by: colleague)
            try await clinic.prescribeInVisit(
                "d", "Ramipril 5 mg tablets", "5 mg once daily", status: "on-hold")
            try await clinic.prescribeInVisit(
                "e", "Metformin 500 mg tablets", "500 mg once daily", status: "stopped")
            try await clinic.prescribeInVisit(
                "f", "Sertraline 50 mg tablets", "50 mg once daily", more: label)

            #expect(try await doctor.get("/care/visits/v/summary").shows("/prescriptions/a/sheet"))
            let page = try await doctor.get("/prescriptions/a/sheet")
            let (screen, sheets) = parts(of: page)
            let names = [
                "Amlodipine", "Cetirizine", "Omeprazole", "Ramipril", "Metformin", "Sertr",
            ]
            let printed = sheets.map { sheet in names.filter { sheet.contains($0) } }
            #expect(
                Set(printed) == [["Amlodipine", "Cetirizine"], ["Omeprazole"], ["Sertr"]],
                "\(page.text)")
            for sheet in sheets {
                #expect(sheet.contains("Reed") && sheet.contains("born 3 February 1980"))
                #expect(sheet.contains("Dr. Lund") == sheet.contains("Omeprazole"))
                #expect(!sheet.contains("180 tablets") && !sheet.contains("Weight"))
            }
            #expect(page.text.matches(of: /RX1[0-9A-F]{64}/).count == 4)
            for words in ["Ramipril", "On hold", "Metformin", "the medicine was stopped"] {
                #expect(screen.contains(words), "\(words)")
            }
            #expect(
                try await doctor.get("/prescriptions/a").shows(
                    "30 tablets, then 5 repeats", "/prescriptions/a/sheet"))
            let held = try await doctor.get("/prescriptions/d")
            #expect(held.shows("On hold") && parts(of: held).sheets.isEmpty)
        }
    }

    @Test func aChildsSyrupHasHerWeightAndIsBilledByTheBottle() async throws {
        try await Clinic.with { clinic in
            let syrup = "Amoxicillin 250 mg/5 mL syrup"
            let born = FHIRTime.date(Int64(TestNode.clock()) - Duration.days(1_600).signedMs)
            try await clinic.site.put(
                "Patient", "mia",
                #","name":[{"family":"Tane"}],"birthDate":"\#(born)","#
                    + #""identifier":[{"system":"urn:clinic:patients","value":"P-7301"}]"#)
            try await clinic.openVisit(of: "mia")
            try await clinic.prescribeInVisit(
                "a", syrup, "250 mg three times daily for 5 days",
                supply: #""quantity":{"value":75,"unit":"mL"}"#, patient: "mia")
            #expect(
                try await clinic.doctor.get("/prescriptions/a/sheet").shows(
                    "P-7301", "4 years", "No weight is", "75 mL"))
            try await clinic.site.put(
                "Observation", "w",
                #","status":"final","subject":{"reference":"Patient/mia"},"#
                    + #""code":{"coding":[{"system":"http://loinc.org","code":"29463-7"}]},"#
                    + #""effectiveDateTime":"\#(moment())","#
                    + #""valueQuantity":{"value":16.5,"unit":"kg"}"#)
            let single = parts(of: try await clinic.doctor.get("/prescriptions/a"))
            #expect(single.sheets.first?.contains("16.5 kg, ") == true)

            let desk = clinic.nurse
            let path = "/care/patients/mia/invoice?visit=v"
            var price = ["title": syrup, "price": "4", "currency": "EUR"]
            try await desk.save("/care/prices", price)
            let item = "item-\(try await desk.id(of: "ChargeItemDefinition"))"
            let asking = try await desk.get(path)
            #expect(asking.shows("Prescribed: 75 mL", "Enter the number of packs"))
            let unanswered = asking.passingOn(["price-0": "0"])
            #expect(try await desk.post(path, form: unanswered).shows("Fill in this field"))
            price["pack"] = "100"
            #expect(try await desk.post("/care/prices", form: price).shows("a number and a unit"))
            price["pack"] = "100 mL"
            try await desk.save("/care/prices", price)
            price["pack"] = nil
            price["price"] = "5"
            try await desk.save("/care/prices", price)
            let offered = try await desk.get(path)
            #expect(try offered.value(item) == "1")
            let invoice = try await desk.save(path, offered.passingOn([item: "1", "price-0": "0"]))
            #expect(try await desk.get(invoice).shows("Total: 5.00 EUR"))
            try await aStoppedMedicineIsChargedOnlyIfItWasUsed(clinic, syrup, item: item)
        }
    }

    private func aStoppedMedicineIsChargedOnlyIfItWasUsed(
        _ clinic: Clinic, _ syrup: String, item: String
    ) async throws {
        let path = "/care/patients/mia/invoice?visit=v"
        for (id, status, amount, packs) in [("b", "stopped", 75, "0"), ("c", "active", 150, "2")] {
            try await clinic.prescribeInVisit(
                id, syrup, "250 mg three times daily",
                supply: #""quantity":{"value":\#(amount),"unit":"mL"}"#, patient: "mia",
                status: status)
            let offered = try await clinic.nurse.get(path)
            #expect(try offered.value(item) == packs)
            #expect(offered.shows("Prescribed: 75 mL", "Prescribed: \(amount) mL"))
        }
        try await clinic.site.put(
            "MedicationDispense", "d",
            #","status":"completed","subject":{"reference":"Patient/mia"},"#
                + #""medicationCodeableConcept":{"text":"\#(syrup)"},"#
                + #""authorizingPrescription":[{"reference":"MedicationRequest/b"}]"#)
        #expect(try await clinic.nurse.get(path).value(item) == "3")
    }
}
