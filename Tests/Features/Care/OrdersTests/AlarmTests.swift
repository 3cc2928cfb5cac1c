import FHIR
import LedgerCore
import Testing

@testable import NodeTestSupport
@testable import Orders

@Suite(.features) struct AlarmTests {
    private let subject = #","subject":{"reference":"Patient/41"}"#
    private let headline = "Critical vital signs await"

    private func observe(_ code: String, _ value: String, of id: String, _ stage: OrderStage)
        async throws
    {
        try await stage.hospital.put(
            "Observation", id,
            #","status":"final","subject":{"reference":"Patient/\#(id)"},"#
                + #""code":{"coding":[{"system":"http://loinc.org","code":"\#(code)"}]},"#
                + #""valueString":"\#(value)","effectiveDateTime":"\#(stage.now)""#)
    }

    @Test func aCriticalSetReachesTheResponsibleDoctorAndThenOthers() async throws {
        try await OrderStage.with { stage in
            let doctor = try await stage.hospital.staff(.practitioner, "Dr. Solberg")
            let other = try await stage.hospital.staff(.practitioner, "Dr. Okafor")
            let nurse = try await stage.hospital.staff(.nurse, "Osei")
            try await stage.hospital.put(
                "Encounter", "e",
                subject + #","status":"in-progress","class":{"code":"IMP"},"#
                    + #""participant":[{"individual":{"reference":"Practitioner/\#(doctor.id)"}}]"#)
            // No value is critical by itself.
            try await nurse.save(
                "/care/patients/41/vitals",
                [
                    "pulse": "115", "breathing": "22", "oxygen": "2", "consciousness": "0",
                    "time": stage.now,
                ])
            try await observe("2823-3", "7.5 mmol/L", of: "41", stage)
            let inbox = try await doctor.wait("/inbox", for: headline, "without a requester").text
            let page = String(try #require(inbox.firstMatch(of: /\/results\/Observation\/[^"]+/)).0)
            #expect(try await nurse.get("/patients/41").shows("NEWS2 6, from 4 of 7", page))
            #expect(try await !other.get("/inbox").shows(headline))
            try await stage.network.pass(ms: 31 * 60_000)
            try await other.wait("/inbox", for: headline)
            try await other.save(page + "/acknowledge", ["seen": other.get(page).value("seen")])
            #expect(try await !doctor.get("/inbox").shows(headline))
        }
    }

    @Test func childrenPregnancyAndHL7RaiseAlarms() async throws {
        try await OrderStage.with { stage in
            let doctor = try await stage.hospital.staff(.practitioner, "Dr. Solberg")
            let cases: [(String, Int64, String, String)] = [
                ("infant", 90, "8867-4", "150 /min"), ("adult", 11_000, "85354-9", "165/105"),
                ("toddler", 800, "59408-5", "89 %"), ("mother", 11_000, "85354-9", "165/105"),
            ]
            for (id, days, code, value) in cases {
                let born = stage.daysAgo(days).prefix(10)
                try await stage.hospital.put("Patient", id, #","birthDate":"\#(born)""#)
                try await observe(code, value, of: id, stage)
            }
            try await stage.hospital.put(
                "Condition", "p",
                #","subject":{"reference":"Patient/mother"},"#
                    + #""onsetDateTime":"\#(stage.daysAgo(200))","#
                    + #""code":{"coding":[{"system":"http://snomed.info/sct","code":"77386006"}]}"#)
            let time = stage.now.filter(\.isNumber) + "+0000"
            let header = "MSH|^~\\&|WARD|H|C|H|\(time)||"
            let patient = "|P|2.5\rPID|1||7^^^HIS^MR||Berg^Ola||19500101|M\r"
            let result = "OBR|1||F1|85354-9^BP^LN|||\(time)\rOBX|1|ST|85354-9^BP^LN||70/40||||||F\r"
            for message in ["ADT^A28|1" + patient, "ORU^R01|2" + patient + result] {
                _ = try await doctor.send(
                    "POST", "/api/v1/imports", body: Array((header + message).utf8))
            }
            let inbox = try await doctor.wait("/inbox", for: "/toddler", "/mother", "Berg")
            #expect(!inbox.shows("/infant") && !inbox.shows("/adult"))
            try await stage.hospital.put("Patient", "infant", #","birthDate":"1970-01-02""#)
            try await doctor.wait("/inbox", for: "/infant")
        }
    }

    @Test func aCriticalResultWithoutAnOrderEscalates() async throws {
        try await OrderStage.with { stage in
            let head = try await stage.hospital.staff(.administrator, "Iriarte")
            try await observe("2823-3", "7.5 mmol/L", of: "41", stage)
            #expect(try await head.get("/escalations").shows("Nothing is escalated"))
            try await stage.network.pass(ms: 31 * 60_000)
            let page = try await head.wait("/escalations", for: "No responsible doctor")
            #expect(!page.shows("Ada &lt;"))
            let mailed = try await stage.hospital.node.alarms.takeUrgentRecipients(
                atMs: stage.network.nowMs)
            #expect(mailed.contains(head.id))
        }
    }

    @Test func aReferralCarriesAllergiesMedicinesAndProblems() async throws {
        try await OrderStage.with { stage in
            let specialist = try await stage.clinic.staff(.practitioner, "Dr. Lund")
            let doctor = try await stage.hospital.staff(.practitioner, "Dr. Solberg")
            let medicine =
                subject + #","status":"active","intent":"order","medicationCodeableConcept":"#
            let system = "http://terminology.hl7.org/CodeSystem/v3-ActCode"
            let label = #","meta":{"security":[{"system":"\#(system)","code":"PSY"}]}"#
            let patient = subject.replacing("subject", with: "patient")
            let records: [(String, String)] = [
                ("AllergyIntolerance", patient + #","code":{"text":"Latex"}"#),
                ("Condition", subject + #","code":{"text":"Asthma"}"#),
                ("Condition", subject + #","code":{"text":"Otitis"},"abatementDateTime":"2001""#),
                ("MedicationRequest", medicine + #"{"text":"Salbutamol"}"#),
                ("MedicationRequest", medicine + #"{"text":"Lithium"}"# + label),
            ]
            for (id, (type, members)) in records.enumerated() {
                try await stage.hospital.put(type, "r\(id)", members)
            }
            var form = ["to": "\(stage.clinic.id)", "topic": "Lungs", "question": "Wheeze"]
            try await doctor.save("/care/patients/41/referral", form)
            let home = try await specialist.wait("/home", for: "Lungs").text
            let path = String(try #require(home.firstMatch(of: /\/care\/requests\/[^"]+/)).0)
            let page = try await specialist.wait(path, for: "Latex", "Asthma", "Salbutamol")
            #expect(!page.shows("Otitis") && !page.shows("Lithium"))
            form["withoutSummary"] = "yes"
            let bare = try await doctor.get(doctor.save("/care/patients/41/referral", form))
            #expect(bare.shows("Nothing is attached") && !bare.shows("not included by default"))
        }
    }
}
