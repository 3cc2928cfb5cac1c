import CairnKit
import ClientKit
import Contracts
import Testing

@testable import NodeTestSupport

@Suite(.features) struct MedicationRoundTests {
    private static let round = "/care/patients/41/round"

    private func prescribe(
        _ id: String, _ medicine: String, _ dosage: String, days: Int64 = 0, as writer: TestPerson
    ) async throws {
        let reply = try await writer.put(
            "/fhir/MedicationRequest/\(id)",
            json: """
                {"resourceType":"MedicationRequest","id":"\(id)","status":"active","intent":"order",
                "subject":{"reference":"Patient/41"},"requester":{"display":"Dr. Osei"},
                "authoredOn":"\(moment(inMinutes: -1_500 - days * 1_440))",
                "medicationCodeableConcept":{"text":"\(medicine)"},"dosageInstruction":[\(dosage)]}
                """)
        try #require(reply.status < 300, "\(reply.text)")
    }

    /// - Parameter reason: if it is given, the warnings are confirmed too.
    private func give(
        _ order: String, _ dose: String, minutes: Int64, reason: String? = nil, _ clinic: Clinic
    ) async throws -> TestReply {
        var form = [
            "order-\(order).outcome": "given", "order-\(order).dose": dose,
            "time": moment(inMinutes: minutes),
        ]
        form["order-\(order).reason"] = reason
        let reply = try await clinic.nurse.post(Self.round, form: form)
        guard reason != nil, let box = reply.text.firstMatch(of: /value="([0-9a-f]{64})"/) else {
            return reply
        }
        form["confirmed"] = String(box.1)
        return try await clinic.nurse.post(Self.round, form: form)
    }

    @Test func everyNoticeOfAPrescriptionIsBackAtOnceAfterAStart() async throws {
        try await TestNetwork.with(["Clinic"]) { network in
            let site = network[0]
            let doctor = try await site.enrol(.practitioner)
            let nurse = try await site.enrol(.nurse)
            // More than one inbox checks of the daily sweep.
            let count = 12
            for number in 0..<count {
                try await site.put("Patient", "p\(number)")
                let reply = try await nurse.put(
                    "/fhir/MedicationRequest/m\(number)",
                    json: """
                        {"resourceType":"MedicationRequest","id":"m\(number)","status":"active",
                        "intent":"order","subject":{"reference":"Patient/p\(number)"},
                        "requester":{"display":"Dr. Osei"},
                        "medicationCodeableConcept":{"text":"Omeprazole"}}
                        """)
                try #require(reply.status < 300, "\(reply.text)")
            }
            func notices() async throws -> Int {
                try await doctor.get("/api/v1/inbox").text.ranges(of: "medicine-unsigned").count
            }
            try await network.eventually("each has a notice") { try await notices() == count }
            try await network.restart(site)
            #expect(try await notices() == count)
        }
    }

    @Test func aNursesOrderIsGivenOnlyOnceItIsCountersigned() async throws {
        try await Clinic.with { clinic in
            try await prescribe("m", "Morphine", #"{"text":"5 mg sc q4h"}"#, as: clinic.nurse)
            let refused = try await give("m", "5 mg", minutes: 0, reason: "Pain", clinic)
            #expect(refused.shows("countersigns"), "\(refused.text)")
            try await clinic.doctor.wait("/inbox", for: "needs a countersignature")
            let path = "/prescriptions/m/countersign"
            #expect(try await clinic.nurse.post(path, form: ["version": "1"]).status == 403)
            #expect(try await clinic.doctor.post(path, form: ["version": "7"]).status == 409)
            #expect(try await clinic.doctor.get("/prescriptions/m").shows("Countersign"))
            try await clinic.doctor.save(path, ["version": "1"])
            let read = try await clinic.nurse.get("/fhir/MedicationRequest/m").text
            _ = try await clinic.nurse.put("/fhir/MedicationRequest/m", json: read)
            #expect(try await give("m", "5 mg", minutes: 0, clinic).status == 204)
        }
    }

    private func report(_ status: String, of order: String, _ clinic: Clinic) async throws
        -> TestReply
    {
        try await clinic.nurse.put(
            "/fhir/MedicationAdministration/\(status)",
            json: """
                {"resourceType":"MedicationAdministration","id":"\(status)","status":"\(status)",
                "subject":{"reference":"Patient/41"},"medicationCodeableConcept":{"text":"Dose"},
                "request":{"reference":"MedicationRequest/\(order)"},
                "effectiveDateTime":"\(moment(inMinutes: -600))"}
                """)
    }

    @Test func aFirstDoseWaitsForAnAllergyAndAReportedDoseEndsNoWait() async throws {
        try await Clinic.with { clinic in
            let dosage = #"{"text":"500 mg tds"}"#
            try await prescribe("a", "Amoxicillin", dosage, as: clinic.doctor)
            try await clinic.site.put(
                "AllergyIntolerance", "a",
                #","patient":{"reference":"Patient/41"},"code":{"text":"Penicillin"}"#)
            try await prescribe("f", "Flucloxacillin", dosage, as: clinic.doctor)
            #expect(try await report("not-done", of: "a", clinic).header("warning") == nil)
            let page = try await clinic.nurse.get(Self.round)
            #expect(page.shows("Not given") && !page.shows("Given ·"), "\(page.text)")
            let warning = try await report("completed", of: "f", clinic).header("warning")
            #expect(warning?.contains("Tell a doctor") == true)
            try await clinic.doctor.wait("/inbox", for: "was given although")
            for order in ["a", "f"] {
                let refused = try await give(order, "500 mg", minutes: 0, reason: "Due", clinic)
                #expect(refused.shows("until a prescriber overrides"), "\(refused.text)")
            }
        }
    }

    @Test func aHiddenPrescriptionAndADischargeAreStated() async throws {
        try await Clinic.with { clinic in
            let subject = #","subject":{"reference":"Patient/41"}"#
            let stay = #","status":"in-progress","class":{"code":"IMP"}"# + subject
            try await clinic.site.put("Encounter", "e", stay)
            try await prescribe("m", "Amoxicillin", #"{"text":"1 g iv q8h"}"#, as: clinic.doctor)
            #expect(try await !clinic.nurse.get("/care/round").shows("may not read"))
            try await clinic.site.put(
                "MedicationRequest", "h",
                subject + #","status":"active","intent":"order","#
                    + #""medicationCodeableConcept":{"text":"Dolutegravir"}"#)
            try await clinic.patient.consent(
                about: "41",
                #""type":"deny","actor":[{"reference":{"identifier":"#
                    + #"{"system":"urn:cairn:member","value":"\#(clinic.site.id)"}}}],"#
                    + #""data":[{"meaning":"instance","#
                    + #""reference":{"reference":"MedicationRequest/h"}}]"#)
            for path in ["/care/round", Self.round] {
                let page = try await clinic.nurse.get(path)
                #expect(page.shows("may not read all prescriptions") && !page.shows("Dolutegravir"))
            }
            try await clinic.site.put(
                "Encounter", "e", stay.replacing("in-progress", with: "finished"))
            let asked = try await give("m", "1 g", minutes: 0, clinic)
            #expect(asked.status != 204 && asked.shows("discharged"), "\(asked.text)")
        }
    }

    @Test func hiddenAndUnnamedDosesAreNotLeftOutOfTheTotals() async throws {
        try await Clinic.with { clinic in
            func record(_ id: String, _ members: String, minutes: Int64) async throws {
                try await clinic.site.put(
                    "MedicationAdministration", id,
                    #","status":"completed","subject":{"reference":"Patient/41"},"#
                        + #""dosage":{"dose":{"value":1000,"unit":"mg"}},"#
                        + #""effectiveDateTime":"\#(moment(inMinutes: minutes))",\#(members)"#)
            }
            func hidden(_ medicine: String) -> String {
                #""medicationCodeableConcept":{"text":"\#(medicine)"},"meta":{"security":[{"#
                    + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","code":"HIV"}]}"#
            }
            try await prescribe(
                "p", "Paracetamol", #"{"text":"1 g po q6h prn"}"#, as: clinic.doctor)
            try await prescribe("m", "Amoxicillin", #"{"text":"1 g iv q8h"}"#, as: clinic.doctor)
            var policy = WireAccessPolicy()
            policy.restricted = Sensitivity.hiv.bit
            let officer = try await clinic.site.enrol(.privacyOfficer)
            _ = try await officer.stamp("basis", ConsentContractCommand.policy(policy).bytes)

            try await record("other", hidden("Dolutegravir"), minutes: -1_210)
            #expect(try await give("p", "1 g", minutes: -1_200, clinic).status == 204)
            for hours: Int64 in [15, 10, 5] {
                try await record("h\(hours)", hidden("Acetaminophen"), minutes: -60 * hours)
            }
            let fifth = try await give("p", "1 g", minutes: 0, clinic)
            #expect(fifth.shows("doses that you may not read", "say why"), "\(fifth.text)")
            #expect(!fifth.shows("5000 mg") && !fifth.shows("Acetaminophen"))
            #expect(try await give("p", "1 g", minutes: 0, reason: "Asked", clinic).status == 204)
            let issue = try #require(await clinic.doctor.find("DetectedIssue").first)
            #expect(issue.items("implicated").count == 1)

            let request = #","request":{"reference":"MedicationRequest/m"}"#
            try await record("early", hidden("Amoxicillin") + request, minutes: -270)
            let soon = try await give("m", "1 g", minutes: 0, clinic)
            #expect(soon.shows("doses that you may not read"), "\(soon.text)")
            try await clinic.site.put(
                "Encounter", "e",
                #","status":"in-progress","class":{"code":"IMP"},"#
                    + #""subject":{"reference":"Patient/41"}"#)
            // On the ward, she sees the doses of a current prescription.
            #expect(
                try await clinic.nurse.get("/fhir/MedicationAdministration/early").status == 200)
            #expect(
                try await clinic.nurse.get("/fhir/MedicationAdministration/other").status == 404)

            let code = #""medicationCodeableConcept":{"coding":[{"system":"urn:x","code":"7"}]}"#
            try await record("coded", code, minutes: -30)
            #expect(try await give("m", "1 g", minutes: 0, clinic).shows("names no medicine"))
        }
    }

    @Test func dosesAddUpOverADayAndAcrossRoutes() async throws {
        try await Clinic.with { clinic in
            let most =
                #""maxDosePerPeriod":{"numerator":{"value":3,"unit":"g"},"#
                + #""denominator":{"value":24,"unit":"h"}}"#
            try await prescribe(
                "p", "Paracetamol", #"{"text":"1 g po q4h prn",\#(most)}"#, days: 5,
                as: clinic.doctor)
            for hours: Int64 in [21, 16, 11] {
                #expect(try await give("p", "1 g", minutes: -60 * hours, clinic).status == 204)
            }
            let fourth = try await give("p", "1 g", minutes: -360, clinic)
            #expect(fourth.shows("4000 mg of paracetamol in 24 hours", "3000 mg", "say why"))
            #expect(
                try await give("p", "1 g", minutes: -360, reason: "Asked", clinic).status == 204)
            let issue = try #require(await clinic.doctor.find("DetectedIssue").first)
            #expect(issue.at("mitigation.action.text") == "Asked")
            #expect(issue.at("mitigation.author.identifier.value") == "\(clinic.nurse.id)")

            try await clinic.site.put(
                "MedicationAdministration", "iv",
                #","status":"completed","subject":{"reference":"Patient/41"},"#
                    + #""medicationCodeableConcept":{"text":"Acetaminophen infusion"},"#
                    + #""dosage":{"dose":{"value":1000,"unit":"mg"}},"#
                    + #""effectiveDateTime":"\#(moment(inMinutes: -20))""#)
            let soon = try await give("p", "1 g", minutes: 0, clinic)
            #expect(soon.shows("2000 mg of paracetamol within four hours"), "\(soon.text)")
        }
    }

    @Test func theNurseSeesTheOverrideInPlaceOfItsAlert() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.put(
                "AllergyIntolerance", "a",
                #","patient":{"reference":"Patient/41"},"code":{"text":"Penicillin"}"#)
            let dosage =
                #"{"text":"500 mg","timing":{"code":{"coding":[{"code":"TID"}]}},"#
                + #""doseAndRate":[{"doseQuantity":{"value":500,"unit":"mg"}}]}"#
            try await prescribe("m", "Cefalexin", dosage, as: clinic.doctor)
            let refused = try await give("m", "500 mg", minutes: -480, reason: "Due", clinic)
            #expect(refused.shows("until a prescriber overrides"), "\(refused.text)")
            try await clinic.doctor.save(
                "/prescriptions/m/override",
                [
                    "alerts": clinic.doctor.get("/prescriptions/m").value("alerts"),
                    "override": "Tolerated before",
                ])
            let page = try await clinic.nurse.get(Self.round)
            #expect(page.shows("Overridden by Dr. Osei: Tolerated before") && !page.shows("⚠"))
            for minutes: Int64 in [-480, 0] {
                #expect(try await give("m", "500 mg", minutes: minutes, clinic).status == 204)
            }
        }
    }

    @Test func theWardRoundListsWhatIsLateAndOmitted() async throws {
        try await Clinic.with { clinic in
            try await clinic.site.put(
                "Encounter", "e",
                #","status":"in-progress","class":{"code":"IMP"},"#
                    + #""subject":{"reference":"Patient/41"},"#
                    + #""period":{"start":"\#(moment(inMinutes: -630))"}"#)
            try await prescribe("m", "Amoxicillin", #"{"text":"1 g iv q8h"}"#, as: clinic.doctor)
            let before = try await clinic.nurse.get("/care/round")
            #expect(before.shows("Reed", "Late: 1", "1 dose omitted"), "\(before.text)")
            #expect(try await give("m", "1 g", minutes: 0, clinic).status == 204)
            let after = try await clinic.nurse.get("/care/round")
            #expect(after.shows("Late: 0", "1 dose omitted") && !after.shows("Severe alert"))
            let daily = #"{"text":"20 mg daily"}"#
            try await prescribe("x", "Methotrexate", daily, days: 3, as: clinic.doctor)
            #expect(try await clinic.nurse.get("/care/round").shows("Severe alert"))
            #expect(try await give("x", "20 mg", minutes: 0, clinic).shows("say why"))
        }
    }
}
