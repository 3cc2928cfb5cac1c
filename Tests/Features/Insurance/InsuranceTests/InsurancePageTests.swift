import FHIR
import FHIRAPI
import Foundation
@testable import NodeTestSupport
import LedgerCore
import TestSupport
import Testing

/// A patient with a signed policy and a visit, all set up through the console.
private struct Console {
    let network: TestNetwork
    let clerk, doctor, patient, officer: TestPerson
    var policy = ""

    static let markup = TestPerson.markup + " onerror=a>"
    static let plan = """
        {"id":"gold","name":"Gold \(markup)","currency":"EUR","deductible":50,
        "copayment":{"percent":10},"services":[{"code":"MRI","priorAuthorisation":true},
        {"code":"SPA","coverage":"excluded"},{"code":"XR","tariff":60}]}
        """

    var insurer: String { "\(network[1].id)" }
    var today: String { FHIRTime.date(Int64(network.nowMs)) }

    init(_ network: TestNetwork) async throws {
        self.network = network
        let hospital = network[0]
        clerk = try await hospital.enrol(.registrationClerk)
        doctor = try await hospital.enrol(.practitioner)
        officer = try await network[1].enrol(.insurerOfficer)
        patient = try await hospital.enrolPatient(
            "41", #","name":[{"given":["Ada"],"family":"Quill"}]"#)
        try await network.agree()
        try await hospital.put(
            "Encounter", "v",
            #","status":"finished","class":{"code":"AMB"},"subject":{"reference":"Patient/41"},"#
                + #""type":[{"text":"Check-up \#(Self.markup)"}],"period":{"start":"\#(today)"}"#)
        let broken = try await officer.post("/new-plan", form: ["plan": #"{"id":"a","limit":1}"#])
        #expect(broken.status == 422 && broken.shows("unknown key"))
        try await submit(officer, "/new-plan", ["plan": Self.plan])
        try await officer.sees("/plans", "The patient pays the first 50.00 EUR")
        policy = try await submit(
            clerk, "/billing/41/policy", ["plan": "\(insurer) gold", "start": "2025-01-01"])
        try await officer.sees("/home", "Policies to issue", "Ada Quill")
        try await officer.save(policy + "/issue")
        try await network.agree()
        try await patient.sees("/home", "Policies to sign")
        try await patient.sees(policy, "Sign this policy")
        try await patient.sign(try await patient.post(policy + "/sign"))
        try await network.agree()
    }

    /// Opens a form, and sends it back with its inputs and some changes.
    @discardableResult
    func submit(_ person: TestPerson, _ path: String, _ changes: [String: String]) async throws
        -> String
    {
        let next = try await person.save(path, try await person.filled(path, changes))
        try await network.agree()
        return next
    }
}

extension TestPerson {
    fileprivate func filled(_ path: String, _ changes: [String: String]) async throws -> [String:
        String]
    {
        let html = try await sees(path).components(separatedBy: "<main")[1]
        let inputs = TestReply.inputs(in: html).filter { $0.0 != "decision" }
        return Dictionary(inputs) { first, _ in first }.merging(changes) { $1 }
    }

    @discardableResult
    fileprivate func sees(_ path: String, _ parts: String..., line: Int = #line) async throws
        -> String
    {
        let html = try await page(path)
        for part in parts where !html.contains(part) {
            Issue.record("\(path) lacks \(part) (line \(line))")
        }
        return html
    }
}

@Suite(.features) struct InsurancePageTests {
    @Test func aVisitIsBilledCorrectedAppealedPaidAndDisputed() async throws {
        try await TestNetwork.with(["Hospital", "Meridian"]) { network in
            let console = try await Console(network)
            let clerk = console.clerk
            let patient = console.patient
            let officer = console.officer
            try await clerk.sees("/billing/41", "Signed by both", "/bill-visit/v")
            let asked = ["insurer": console.insurer, "day": console.today, "code": "mri"]
            let eligible = try await clerk.post("/billing/41/eligibility", form: asked)
            #expect(eligible.shows("is in force", "0.00 of 50.00 EUR", "needs prior authorisation"))

            let lines = [
                "insurer": console.insurer, "amount-1": "100,50", "service-2": "Spa",
                "code-2": "SPA",
                "amount-2": "40", "service-3": "X-ray", "code-3": "XR", "mark-3": "LT",
                "amount-3": "800",
            ]
            var form = try await clerk.filled("/bill-visit/v", lines)
            let first = try await clerk.save("/bill-visit/v", form)
            #expect(try await clerk.save("/bill-visit/v", form) == first)
            form["amount-1"] = "1.0005"
            #expect(try await clerk.post("/bill-visit/v", form: form).status == 422)
            let claim = try await console.submit(
                clerk, first + "/correct", ["amount-3": "80", "mark-3": "LT"])
            try await clerk.sees(first, "Cancelled")
            try await patient.sees(
                claim, "billed 220.50 EUR", "pays 99.45 EUR", "You pay 101.05 EUR", "does not cover"
            )
            let again = try await console.submit(clerk, "/bill-visit/v", lines)
            try await clerk.sees(again, "Denied", "already been claimed")
            try await console.submit(clerk, again + "/cancel", [:])

            try await console.submit(
                patient, claim + "/appeal", ["text": "Prescribed " + Console.markup])
            try await officer.sees("/home", "Appealed")
            try await officer.sees(claim, "Prescribed", "Verified against the ledger")
            for wrong in [["line-2": "40.01"], ["line-1": "1"]] {
                let values = try await officer.filled(
                    claim + "/decide", wrong.merging(["decision": "approve"]) { $1 })
                #expect(try await officer.post(claim + "/decide", form: values).status == 422)
            }
            try await console.submit(
                officer, claim + "/decide",
                ["decision": "approve", "line-2": "20", "note": Console.markup])
            try await officer.sees("/claims", claim)
            try await console.submit(
                officer, claim + "/pay", ["reference": "T-1 " + Console.markup])
            try await clerk.sees("/home", "Payments to confirm")
            try await clerk.sees(claim + "/confirm", "117.45 EUR", "T-1")
            try await console.submit(clerk, claim + "/confirm", [:])
            try await patient.sees("/insurance", ">Paid<", "Signed by both")
            #expect(try await officer.get(claim + "/pay").status == 409)

            try await console.submit(patient, claim + "/dispute", ["text": "I was abroad"])
            try await console.submit(
                officer, claim + "/decide", ["decision": "deny", "note": "Not given"])
            #expect(try await !clerk.sees(claim, "refund of 117.45 EUR").contains("abroad"))
            try await patient.sees(claim, "You pay nothing")
            let stranger = try await network[0].enrolPatient("42")
            for path in [claim, claim + "/appeal", console.policy] {
                #expect(try await stranger.get(path).status == 404)
            }
            try await correctAPaidStay(console)
            try await drawOnAnAuthorisation(console)
            try await console.submit(patient, console.policy + "/end", [:])
            try await officer.sees("/policies", "Ended")
        }
    }

    /// In a year of its own, so that the other claims use none of its deductible.
    private func correctAPaidStay(_ console: Console) async throws {
        let clerk = console.clerk
        let officer = console.officer
        try await console.network[0].put(
            "Encounter", "stay",
            #","status":"finished","class":{"code":"IMP"},"subject":{"reference":"Patient/41"},"#
                + #""type":[{"text":"Bed"}],"period":{"start":"2025-03-01","end":"2025-03-03"}"#)
        let bill = ["insurer": console.insurer, "quantity-1": "3", "amount-1": "900"]
        var reversed = try await clerk.filled("/bill-visit/stay", bill)
        reversed["until-1"] = "2025-02-28"
        #expect(try await clerk.post("/bill-visit/stay", form: reversed).status == 422)
        let claim = try await console.submit(clerk, "/bill-visit/stay", bill)
        let period = "from \(FHIRTime.words("2025-03-01")) to \(FHIRTime.words("2025-03-03"))"
        try await officer.sees(claim, period, "Quantity: 3", "pays 765.00 EUR")
        let document = try await officer.get("/api/v1" + claim)
        #expect(document.shows(#""lastDate":"2025-03-03""#, #""quantity":"3""#))
        try await console.submit(officer, claim + "/pay", ["reference": "T-3"])
        try await console.submit(clerk, claim + "/confirm", [:])
        try await clerk.sees(claim + "/cancel", "a refund of 765.00 EUR")

        let correction = try await console.submit(clerk, claim + "/correct", ["amount-1": "90"])
        try await officer.wait(claim, for: "765.00 EUR moved to the corrected claim")
        try await officer.sees(correction, period, "a refund of 729.00 EUR")
        try await console.submit(officer, correction + "/refund", ["reference": "R-1"])
        #expect(try await officer.get(correction + "/refund").status == 409)
        try await officer.sees(
            console.policy, "765.00 EUR carried over", "received a refund of 729.00 EUR",
            ">0.00 EUR left of 50.00 EUR")
        #expect(try await !clerk.sees(console.policy).contains("carried over"))

        try await console.submit(officer, correction + "/reopen", ["note": "Second look"])
        try await officer.sees(correction + "/decide", "Reopened for a new decision: Second look")
        try await console.submit(officer, correction + "/decide", ["decision": "approve"])
        try await officer.sees(correction, "pays 36.00 EUR")
    }

    private func drawOnAnAuthorisation(_ console: Console) async throws {
        let officer = console.officer
        var scan = [
            "insurer": console.insurer, "service-1": "Knee scan", "code-1": "MRI",
            "day-1": "2025-03-02", "until-1": "", "quantity-1": "3", "amount-1": "600",
        ]
        let request = try await console.submit(console.doctor, "/billing/41/authorisation", scan)
        try await officer.sees(request, "Knee scan: The insurer decides")
        try await console.submit(officer, request + "/decide", ["decision": "approve"])
        scan["quantity-1"] = "1"
        scan["amount-1"] = "200"
        let claim = try await console.submit(console.doctor, "/bill-visit/stay", scan)
        for path in [request, claim, console.policy] {
            try await officer.sees(path, "2 left of 3", "400.00 EUR left of 600.00 EUR")
        }
    }

    @Test(.enabled(if: Soak.isOn, "only make soak runs it"))
    func authorisationsDispensesAndASecondInsurer() async throws {
        try await TestNetwork.with(["Hospital", "Meridian", "Northstar"]) { network in
            let console = try await Console(network)
            let doctor = console.doctor
            let officer = console.officer
            let scan = ["insurer": console.insurer, "service-1": "Knee scan", "code-1": "MRI"]
            let request = try await console.submit(doctor, "/billing/41/authorisation", scan)
            try await console.submit(officer, request + "/decide", ["decision": "approve"])
            try await doctor.sees(request, "Authorised")
            let claim = try await console.submit(
                doctor, "/bill-visit/v", scan.merging(["amount-1": "250"]) { $1 })
            try await doctor.sees(claim, "pays 180.00 EUR")

            let second = try await network[2].enrol(.insurerOfficer)
            try await network.agree()
            let rest = try await console.submit(
                doctor, claim + "/secondary", ["insurer": "\(network[2].id)"])
            #expect(try await !second.sees(rest, "no signed policy").contains("Meridian"))
            try await second.sees("/claims", "Flagged")
            #expect(try await !console.patient.sees(rest, "In review").contains("no signed policy"))
            try await console.submit(second, rest + "/decide", ["decision": "approve"])
            try await doctor.sees(rest, "pays 70.00 EUR")

            // A pharmacy has no Patient for somebody who brings a prescription from elsewhere.
            let pharmacist = try await network[2].enrol(.pharmacist)
            try await network[2].put(
                "MedicationDispense", "d",
                #","status":"completed","medicationCodeableConcept":{"text":"Metformin"},"#
                    + #""subject":{"reference":"Patient/elsewhere"},"quantity":{"value":30}"#)
            try await pharmacist.sees("/claims", "/bill-dispense/d")
            var values = [
                "insurer": console.insurer, "name": "Ada Quill", "policy": "7", "currency": "eur",
                "amount-1": "12",
            ]
            let mistyped = try await pharmacist.post(
                "/bill-dispense/d", form: try await pharmacist.filled("/bill-dispense/d", values))
            #expect(mistyped.shows("No policy has this number"))
            values["policy"] = String(console.policy.dropFirst("/policies/".count))
            let drug = try await console.submit(pharmacist, "/bill-dispense/d", values)
            try await console.patient.sees(drug, "pays 10.80 EUR")
            try await console.submit(officer, drug + "/ask", ["text": "Generic?" + Console.markup])
            try await pharmacist.sees("/home", "Questions from insurers")
            try await console.submit(
                pharmacist, drug + "/answer", ["text": "A generic" + Console.markup])
            try await officer.wait(drug, for: "answered.<p", "A generic")
            #expect(try await !officer.sees(drug, "Knee scan").contains(Console.markup))

            // The payment is on the ledger, but only the insurer's node has its amount.
            try await network.stop(network[2])
            try await console.submit(officer, drug + "/pay", ["reference": "T-2"])
            try await network.stop(network[1])
            try await network.start(network[2])
            try await network.agree()
            try await pharmacist.wait("/home", for: "Payment sent", "12.00 EUR billed")
            try await pharmacist.sees(drug, "Amounts may be out of date")
            let document = try await pharmacist.get("/api/v1" + drug)
            #expect(document.text.contains(#""outdated":true"#))
            #expect(try await pharmacist.get(drug + "/confirm").status == 503)
            try await network.start(network[1])
            try await pharmacist.wait("/home", for: "10.80 EUR paid")
            try await pharmacist.sees(drug + "/confirm", "10.80 EUR", "T-2")
        }
    }
}
