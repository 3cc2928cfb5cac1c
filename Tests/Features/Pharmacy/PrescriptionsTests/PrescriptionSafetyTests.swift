import AccessPolicy
import ClinicalModel
import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import PrescriptionsContract
import RecordStore
import Synchronization
import Testing

@testable import NodeTestSupport
@testable import Prescriptions

@Suite(.features) struct PrescriptionSafetyTests {
    @Test func overridesSubstitutesChangesAndDeath() async throws {
        try await PrescriptionStage.with(["Linden"]) { stage in
            try await stage.overrideWhatWasShown()
            try await stage.substitute()
            try await stage.change()
            try await stage.checkWithoutRecords()
            try await stage.hideAllergies()
            try await stage.checkWhatStillActs()
            try await stage.shareOverrides()
            try await stage.dieElsewhere()
            try await stage.workInSpanish()
        }
    }
}

private func expect(
    _ reply: TestReply, _ texts: String..., without hidden: String = "\0",
    sourceLocation: SourceLocation = #_sourceLocation
) {
    let text = reply.text
    #expect(
        texts.allSatisfy { text.contains($0) } && !text.contains(hidden),
        "\(text.components(separatedBy: "<main").last ?? "")", sourceLocation: sourceLocation)
}

extension PrescriptionStage {
    private func allergy(_ name: String, _ more: String = "") async throws {
        try await net[0].put(
            "AllergyIntolerance", name,
            #","patient":{"reference":"Patient/41"},"code":{"text":"\#(name)"}"# + more)
    }

    private func token(_ id: String) async throws -> String {
        let reply = try await doctor.ask("token", ["prescription": id])
        return try #require(try reply.json.at("token"), "\(reply.text)")
    }

    /// Reviews and signs in the console; returns the prescription's id.
    private func sign(_ path: String, _ more: [String: String] = [:]) async throws -> String {
        var form = [
            "medication": "Ramipril 5 mg tablet", "dose": "1", "doseUnit": "tablet",
            "route": "26643006", "frequency": "QD", "quantity": "28",
        ].merging(more) { $1 }
        let review = try await doctor.post(path, form: form)
        expect(review, "by mouth once a day", "Dr Okafor", without: "Duplicate")
        for name in ["seed", "at"] { form[name] = try review.value(name) }
        let saved = try await doctor.save(path, form)
        #expect(try await doctor.save(path, form) == saved)
        return String(saved.dropFirst("/prescriptions/".count))
    }

    fileprivate func overrideWhatWasShown() async throws {
        try await allergy("Penicillin")
        try await write("a")
        expect(try await patient.ask("token", ["prescription": "a"]), "must review")
        expect(try await patient.get("/prescriptions/a"), "must review", without: "RX1")
        let path = "/prescriptions/a/override"
        var form = ["alerts": try await doctor.get("/prescriptions/a").value("alerts")]
        expect(try await doctor.post(path, form: form), "Give a reason", without: "RX1")
        let label = #"{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","code":"HIV"}"#
        try await allergy("Ampicillin", #","meta":{"security":[\#(label)]}"#)
        form["override"] = "Tolerated <b>in May"
        let changed = try await doctor.post(path, form: form)
        expect(changed, "alerts have changed", without: "RX1")
        form["alerts"] = try changed.value("alerts")
        for _ in 0..<2 { _ = try await doctor.save(path, form) }
        #expect(try await doctor.find("DetectedIssue?implicated=MedicationRequest/a").count == 2)

        // The override that tells of a labelled record stays at the hospital.
        let token = try await token("a")
        expect(
            try await pharmacists[1].post("/pharmacy", form: ["token": token]), "Penicillin",
            "Dr Okafor: Tolerated &lt;b", "cannot read here", without: "Ampicillin")
        #expect(try await pharmacists[1].find("DetectedIssue").count == 1)
        expect(try await pharmacists[0].dispense(token, "1"), "dispense_quantity")
        expect(try await pharmacists[1].dispense(token, "1"), "dispense_quantity")
        try await allergy("Amoxil")
        expect(try await pharmacists[0].dispense(token, "1"), "nothing was dispensed", "Amoxil")
        expect(
            try await pharmacists[1].dispense(token, "1"), "nothing was dispensed",
            "no prescriber has reviewed", without: "Amoxil")
        try await write("a", status: "stopped", by: pharmacists[0])
        expect(
            try await pharmacists[1].post("/pharmacy", form: ["token": token]), "was stopped",
            "Dr Okafor (last changed by Ada)")
    }

    fileprivate func substitute() async throws {
        let id = try await sign("/prescribe/41", ["medication": "Doxycycline 100 mg tablet"])
        let own = pharmacists[0]
        let text = try await token(id)
        var form = ["token": text, "quantity": "1", "product": "Doxycycline"]
        expect(try await own.post("/pharmacy", form: form), "could not be compared", "strength")
        form["product"] = "Amoxicillin 250 mg tablet"
        form["substitution"] = "Out of stock"
        let named = try await own.post("/pharmacy", form: form)
        expect(named, "the pack is Amoxicillin", "Penicillin")
        for name in ["named", "alerts"] { form[name] = try named.value(name) }
        expect(try await own.post("/pharmacy", form: form), "Give a reason")
        form["override"] = "Prescriber agrees"
        expect(try await own.get(own.save("/pharmacy", form)), "Out of stock", "Prescriber agrees")
        expect(try await doctor.get("/prescriptions/\(id)"), "Amoxicillin 250", "Prescriber agrees")
        expect(
            try await doctor.get("/fhir/MedicationDispense"), "allergy alert", without: "Penicillin"
        )

        // What a request leaves behind if its node dies right after the fill.
        let pharmacy = net[1].pharmacy
        let caller = try pharmacists[1].caller
        let token = try PrescriptionToken(text: text)
        let fill = token.fill(by: net[1].id, key: "k")
        let redeemed = try await pharmacy.redeem(token, as: caller)
        var supply = try await pharmacy.supply(gtin: nil, named: "Minocycline", redeemed.view)
        supply.substitutionReason = "Shortage"
        try await pharmacy.pending.put(
            .init(fill: "\(fill)", prescription: "\(token.record)", supply: supply))
        _ = try await pharmacy.ledger.submit(
            .fill(pharmacy.command(fill, token, Amount(1_000), [], redeemed, caller)))
        _ = try await doctor.wait("/prescriptions/\(id)", for: "Minocycline", "Shortage")
        #expect(try await pharmacy.pending.all().isEmpty)
    }

    fileprivate func change() async throws {
        let first = try await sign("/prescribe/41")
        let old = try await token(first)
        let path = "/prescribe/41?change=\(first)"
        expect(
            try await doctor.get("/patients/41?change=\(first)"), #"value="Ramipril 5 mg tablet""#)
        let second = try await sign(path, ["dose": "2", "changeReason": "Still high"])
        expect(try await pharmacists[1].dispense(old, "1"), "was stopped")
        expect(try await doctor.get("/prescriptions/\(first)"), "was stopped", without: "RX1")
        _ = try await sign("/prescribe/41?renew=\(second)")
        expect(try await doctor.get("/fhir/MedicationRequest/\(second)"), first, "Renewed")
        try await net[0].put("Patient", "42", "")
        let ssri = ["medication": "Fluoxetine 20 mg tablet"]
        let renewed = try await sign("/prescribe/42?renew=\(sign("/prescribe/42", ssri))", ssri)
        let maoi = [
            "medication": "Phenelzine", "dosage": "15 mg tds", "quantity": "9",
            "changeReason": "No effect",
        ]
        expect(
            try await doctor.post("/prescribe/42?change=\(renewed)", form: maoi), "with fluoxetine",
            "Reason for overriding")
        expect(try await doctor.get("/prescribe/42?renew=\(first)"), "another patient")
    }

    private func order(
        _ id: String, _ medicine: String, _ dose: String, for patient: String, _ more: String = ""
    ) async throws {
        _ = try await doctor.put(
            "/fhir/MedicationRequest/\(id)",
            json: """
                {"resourceType":"MedicationRequest","id":"\(id)","status":"active","intent":"order",
                "subject":{"reference":"Patient/\(patient)"},"dosageInstruction":[{"text":"\(dose)"}],
                "medicationCodeableConcept":{"text":"\(medicine)"},
                "dispenseRequest":{"quantity":{"value":9}}\(more)}
                """)
    }

    private static let restricted =
        #","meta":{"security":[{"code":"R","#
        + #""system":"http://terminology.hl7.org/CodeSystem/v3-Confidentiality"}]}"#

    /// The pharmacy has only the date of birth and the pack.
    fileprivate func checkWithoutRecords() async throws {
        let born = FHIRTime.date(Int64(net[0].clock.now()))
        try await net[0].put("Patient", "baby", #","birthDate":"\#(born)""#)
        try await order("syrup", "Paracetamol syrup", "3 mL bd", for: "baby", Self.restricted)
        let linden = pharmacists[1]
        var form = ["token": try await token("syrup"), "quantity": "1"]
        form["product"] = "Paracetamol 500 mg/5 mL syrup"
        expect(try await linden.ask("dispense", form), "nothing was dispensed", "300 mg")
        form["product"] = nil
        form["step"] = "dispense"
        let asked = try await linden.post("/pharmacy", form: form)
        expect(asked, "Not dispensed yet. Scan the pack")
        form["named"] = try asked.value("named")
        let page = try await linden.save("/pharmacy", form)
        expect(try await linden.get(page), "No pack was scanned")
        let id = String(page.split(separator: "/").last ?? "")
        let record = try net[1].node.access.records.index.found(
            type: "MedicationDispense", fhirID: id)
        #expect(record?.data.sensitivity.codes == ["r"])
    }

    /// One is labelled after its override, and one is recorded after the prescription.
    fileprivate func hideAllergies() async throws {
        try await allergy("Lipitor")
        try await order("statin", "Simvastatin", "10 mg daily", for: "41")
        let alerts = try await doctor.get("/prescriptions/statin").value("alerts")
        _ = try await doctor.save(
            "/prescriptions/statin/override", ["alerts": alerts, "override": "Mild"])
        let token = try await token("statin")
        expect(try await pharmacists[1].post("/pharmacy", form: ["token": token]), "Lipitor")
        for name in ["Lipitor", "Zocor"] { try await allergy(name, Self.restricted) }
        try await net.eventually("the pharmacy's copy of the override is withdrawn") {
            try await !pharmacists[1].get("/fhir/DetectedIssue").text.contains("Lipitor")
        }
        let erased = try await net[0].node.records.erasure.scope(
            .record("AllergyIntolerance/Lipitor"))
        #expect(erased.map(\.type).sorted() == ["AllergyIntolerance", "DetectedIssue"])
        expect(
            try await pharmacists[1].dispense(token, "1"), "dispense_quantity", "cannot read here",
            without: "Allergy:")
    }

    fileprivate func checkWhatStillActs() async throws {
        try await order("again", "Amoxicillin", "250 mg tds", for: "41")
        expect(try await doctor.get("/prescriptions/again"), "Duplicate therapy: Amoxicillin 250")
        for (name, days) in [("Fluoxetine", 30), ("Sertraline", 30), ("Citalopram", 5)] {
            let end = FHIRTime.date(Int64(net[0].clock.now()) - Int64(days) * 86_400_000)
            try await net[0].put(
                "MedicationStatement", name,
                #","status":"stopped","subject":{"reference":"Patient/41"},"#
                    + #""medicationCodeableConcept":{"text":"\#(name)"},"#
                    + #""effectivePeriod":{"end":"\#(end)"}"#)
        }
        try await order("maoi", "Phenelzine", "15 mg tds", for: "41")
        expect(
            try await doctor.get("/prescriptions/maoi"), "with fluoxetine", "with citalopram",
            without: "with sertraline")
    }

    /// The quoted record is labelled, moved or gone before the share, or labelled during it.
    fileprivate func shareOverrides() async throws {
        let own = #","patient":{"reference":"Patient/9"}"#
        try await net[0].put("Patient", "9", "")
        for name in ["labelled", "moved", "gone", "later"] {
            if name != "gone" { try await net[0].put("AllergyIntolerance", name, own) }
            try await net[0].put(
                "DetectedIssue", name,
                own + #","status":"final","detail":"Quotes \#(name)","#
                    + #""implicated":[{"reference":"AllergyIntolerance/\#(name)"}]"#)
        }
        try await net[0].put("AllergyIntolerance", "labelled", own + Self.restricted)
        try await allergy("moved")
        _ = try await net[0].share(patient: "9", with: net[1])
        let reader = try await net[1].enrol(.practitioner)
        let path = "/fhir/DetectedIssue"
        _ = try await reader.wait(path, for: "Quotes later")
        #expect(try await reader.get(path).text.ranges(of: "Quotes").count == 1)
        try await net[0].put("AllergyIntolerance", "later", own + Self.restricted)
        try await net.eventually("the override is withdrawn") {
            try await !reader.get(path).text.contains("Quotes")
        }
    }

    fileprivate func dieElsewhere() async throws {
        let person = """
            ,"name":[{"family":"Ibe","given":["Nora"]}],"birthDate":"1970-01-02",
            "identifier":[{"system":"http://hl7.org/fhir/sid/us-ssn","value":"999-41-7302"}]
            """
        try await net[0].put("Patient", "7", person + #","deceasedBoolean":false"#)
        let id = try await sign("/prescribe/7")
        let token = try await token(id)
        try await net[1].put("Patient", "7", person + #","deceasedBoolean":true"#)
        _ = try await net[1].share(patient: "7", with: net[0])
        _ = try await doctor.wait("/patients/7?write=medicine", for: "nothing can be prescribed")
        expect(try await pharmacists[1].post("/pharmacy", form: ["token": token]), "has died")
        expect(try await doctor.get("/prescriptions/\(id)"), "On hold", "has died")

        let unasked = try PrescriptionToken(text: await self.token(sign("/prescribe/42")))
        try await net[0].put("Patient", "42", #","deceasedDateTime":"2020""#)
        try await net.eventually("the ledger follows the death") {
            try net[0].pharmacy.ledger.entry(unasked.id(issuer: net[0].id))?.cancelledMs != 0
        }

        try await net[0].put("Patient", "42", #","deceasedBoolean":false"#)
        let issuer = net[0].pharmacy.issuer
        let source = try #require(try await issuer.source(unasked.record))
        let patient = try #require(source.patient)
        let list = try await MedicationList(
            of: patient.record, in: issuer.reader(ofAuthor: source), withPast: true)
        let entry = list.past.first { $0.stored.row.record == unasked.record }
        #expect(entry?.caveat == "cancelled")
    }
}
