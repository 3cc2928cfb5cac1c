import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Testing

@testable import Insurance
@testable import NodeTestSupport

/// Claims that depend on earlier ones, and claims that name their patient indirectly.
@Suite(.features) struct ClaimRevisionTests {
    private typealias Stage = InsuranceStage

    @Test func laterDecisionsRespectEarlierOnes() async throws {
        try await Stage.with { stage in
            try await stage.insure()
            try await stage.insure(at: 1, plan: "standard")
            try await reopenAfterTheDeductibleWasFreed(stage)
            try await coordinate(stage)
            try await decideTwice(stage)
            try await billADisputedServiceAgain(stage)
            try await billAStayToBothInsurers(stage)
            try await resubmitWhatAnOfficerRefused(stage)
            try await billUnderASecondPolicy(stage)
        }
    }

    /// Leaves the deductible used up.
    private func reopenAfterTheDeductibleWasFreed(_ stage: Stage) async throws {
        let numbered = Stage.claim(Stage.line("A", "100"), more: #","identifier":[{"value":"1"}]"#)
        let first = try await stage.submit(numbered)
        let second = try await stage.submit(Stage.claim(Stage.line("B", "100")))
        try await stage.officer.step(second.path + "/payment")
        try await stage.patient.step(second.path + "/appeal")
        let upheld = try await stage.officer.step(second.path + "/decision")
        #expect(upheld.at("benefit") == "80.00" && upheld.at("status") == "paid")
        try await stage.clerk.step(first.path + "/cancellation")
        try await stage.officer.wait(first.path, for: "reversed")
        #expect(try await stage.officer.get(second.path).json.at("status") == "pending")
        let again = try await stage.submit(numbered)
        #expect(again.id != first.id && again.total("deductible") == "100.00")
        let recalculated = try await stage.officer.step(second.path + "/decision")
        #expect(recalculated.at("benefit") == "80.00" && recalculated.at("status") == "paid")
        #expect(try await stage.submit(numbered).codes.contains("duplicate"))
    }

    private func coordinate(_ stage: Stage) async throws {
        let northstar = stage.officers[1]
        // The primary insurer excludes one line, and its claim is corrected afterwards.
        let covered = Stage.line("C", "100")
        let excluded = Stage.line("SPA", "50")
        let primary = try await stage.submit(Stage.claim(covered, excluded))
        let rest = Stage.claim(covered, excluded, to: "Northstar", isSecondary: true)
        #expect(try await stage.submit(rest).benefit == "70.00")
        let related = #","related":[{"claim":{"reference":"Claim/\#(primary.id)"}}]"#
        #expect(try await stage.submit(Stage.claim(covered, more: related)).benefit == "80.00")
        let raised = try await stage.submit(
            Stage.claim(Stage.line("C", "100"), to: "Northstar", isSecondary: true))
        #expect(raised.codes.contains("duplicate"))

        // The secondary claim comes first, and both wait for an officer.
        let line = Stage.line("D", "100")
        let early = try await stage.submit(Stage.claim(line, to: "Northstar", isSecondary: true))
        let late = try await stage.submit(Stage.claim(line, visit: nil))
        #expect(early.codes.contains("primary-unknown") && late.codes.first == "pending")
        try await stage.network.agree()
        #expect(try await northstar.status(early.path + "/decision") == 409)
        #expect(try await stage.officer.step(late.path + "/decision").at("benefit") == "80.00")
        try await stage.network.agree()
        #expect(try await northstar.step(early.path + "/decision").at("benefit") == "20.00")
    }

    private func billAStayToBothInsurers(_ stage: Stage) async throws {
        func stay(from day: String) -> String {
            #""productOrService":{"coding":[{"code":"STAY"}]},"#
                + #""servicedPeriod":{"start":"2025-05-\#(day)","end":"2025-05-10"},"#
                + #""net":{"value":100,"currency":"USD"}"#
        }
        #expect(try await stage.submit(Stage.claim(stay(from: "01"))).codes.first == "approved")
        try await stage.network.agree()
        for line in [stay(from: "03"), Stage.line("STAY", "10", on: "2025-05-02")] {
            let again = try await stage.submit(Stage.claim(line, to: "Northstar"))
            #expect(again.codes.first == "pending" && again.codes.contains("overlap"))
        }
    }

    private func decideTwice(_ stage: Stage) async throws {
        let claim = try await stage.submit(
            Stage.claim(Stage.line("E", "10"), Stage.line("F", "100"), visit: nil))
        try await stage.officer.step(claim.path + "/decision", #"{"lines":{"1":0,"2":50}}"#)
        try await stage.patient.step(claim.path + "/appeal")
        let raised = try await stage.officer.step(claim.path + "/decision", #"{"lines":{"2":80}}"#)
        #expect(raised.items("lines").map { $0.at("benefit") } == ["0.00", "64.00"])
    }

    private func resubmitWhatAnOfficerRefused(_ stage: Stage) async throws {
        for (code, decision) in [("H", #"{"approve":false}"#), ("I", #"{"lines":{"1":10}}"#)] {
            let line = Stage.line(code, "50", on: "2025-04-01")
            let claim = try await stage.submit(Stage.claim(line, visit: nil))
            try await stage.officer.step(claim.path + "/decision", decision)
            try await stage.network.agree()
            let related = #","related":[{"claim":{"reference":"Claim/\#(claim.id)"}}]"#
            let again = try await stage.submit(Stage.claim(line, more: code == "I" ? related : ""))
            #expect(again.codes.first == "pending" && again.codes.contains("overlap"))
        }
    }

    private func billUnderASecondPolicy(_ stage: Stage) async throws {
        let line = Stage.line("J", "10", on: "2025-04-02")
        #expect(try await stage.submit(Stage.claim(line)).codes.first == "approved")
        try await stage.insure(plan: "standard")
        let other = stage.network[2]
        let identifier = #","identifier":[\#(Stage.nationalID.dropFirst())]"#
        try await other.put("Patient", "9", identifier + Stage.demographics)
        try await other.put("Encounter", "visit", Stage.visit(of: "9"))
        let again = try await other.administrator.submit(Stage.claim(line, patient: "9"))
        #expect(again.codes.first == "pending" && again.codes.contains("overlap"))
    }

    private func billADisputedServiceAgain(_ stage: Stage) async throws {
        let body = Stage.claim(Stage.line("G", "10"))
        let claim = try await stage.submit(body)
        try await stage.patient.step(claim.path + "/dispute")
        #expect(try await stage.clerk.status(claim.path + "/cancellation") == 409)
        try await stage.officer.step(claim.path + "/decision", #"{"approve":false}"#)
        #expect(try await stage.submit(body).codes.contains("duplicate"))
    }

    @Test func aClaimFindsItsPatientAndGoesWithThem() async throws {
        try await Stage.with { stage in
            let policy = try await stage.insure()
            try await refuseFaultyBundles(stage)
            let hospital = stage.hospital
            let insurer = stage.network[1]
            let pharmacy = stage.network[2]
            let record = try #require(
                try hospital.node.records.index.current(type: "Patient", fhirID: "41")?.record)
            try await pharmacy.put(
                "MedicationDispense", "d",
                #","status":"completed","medicationCodeableConcept":{"text":"A"},"#
                    + #""subject":{"reference":"Patient/\#(record)"}"#)
            let cited = """
                ,"supportingInfo":[{"sequence":1,"category":{"text":"dispense"},\
                "valueReference":{"reference":"MedicationDispense/d"}}]
                """
            // By the policy's number, by the dispense, and for somebody else.
            var claims = [ClaimAnswer]()
            for (patient, more) in [
                (#""identifier":{"value":"\#(policy)"},"display":"Ada Reed""#, ""),
                (#""display":"A. Reed""#, cited), (#""display":"Bo Lind""#, ""),
            ] {
                let body = Stage.claim(Stage.line("B", "5"), visit: nil, more: more)
                claims.append(
                    try await pharmacy.administrator.submit(
                        body.replacing(#""reference":"Patient/41""#, with: patient)))
            }
            try await billDrugs(stage, under: policy, for: record)
            try await hospital.erase(patient: "41")
            let names = claims.compactMap { Identifier(hex: $0.id)?.fileName(isInsurers: true) }
            try await stage.network.eventually("the pharmacy's claims are erased") {
                try names.map { try insurer.node.insurance.store.row($0) != nil }
                    == [false, false, true] && pharmacy.node.engine.state.openErasures().isEmpty
                    && pharmacy.node.insurance.ledger.entries(
                        where: pharmacy.node.insurance.ledger.isErased
                    )
                    .count == 4
            }
            for type in ["Claim", "ClaimResponse", "ExplanationOfBenefit"] {
                let left = try await pharmacy.administrator.find(type)
                #expect(left.map { $0.at("id") } == [claims[2].id])
            }
        }
    }

    /// The pharmacy has no Patient, and only the insurer knows the policy. Both claims are erased
    /// with the patient.
    private func billDrugs(_ stage: Stage, under policy: String, for patient: Identifier)
        async throws
    {
        let pharmacy = stage.network[2]
        let system = "http://terminology.hl7.org/CodeSystem/v3-Confidentiality"
        let label = #","meta":{"security":[{"system":"\#(system)","code":"R"}]}"#
        for (id, meta) in [("ordinary", ""), ("restricted", label)] {
            try await pharmacy.put(
                "MedicationDispense", id,
                #","status":"completed","medicationCodeableConcept":{"text":"drug \#(id)"},"#
                    + #""subject":{"reference":"Patient/\#(patient)"}\#(meta)"#)
            let cited = """
                ,"supportingInfo":[{"sequence":1,"category":{"text":"dispense"},\
                "valueReference":{"reference":"MedicationDispense/\(id)"}}]
                """
            let claim = try await pharmacy.administrator.submit(
                Stage.claim(Stage.line("C", "5"), visit: nil, more: cited).replacing(
                    #""reference":"Patient/41""#,
                    with: #""identifier":{"value":"\#(policy)"},"display":"Ada Reed""#))
            #expect(claim.isHeld == !meta.isEmpty)
            #expect(try await stage.officer.get(claim.path).shows("drug \(id)") == meta.isEmpty)
        }
    }

    /// Nothing of a Bundle is submitted if one of its claims is refused.
    private func refuseFaultyBundles(_ stage: Stage) async throws {
        let good = Stage.claim(Stage.line("A", "10"))
        let visit = #"{"resourceType":"Encounter","id":"x"\#(Stage.visit(of: "42"))}"#
        for (entries, words) in [
            ([good, Stage.claim(Stage.line("B", "1"), visit: "x"), visit], "another patient"),
            ([good, Stage.claim(Stage.line("B", "1"), more: #","colour":1"#)], "colour"),
        ] {
            let list = entries.map { #"{"resource":\#($0)}"# }.joined(separator: ",")
            let reply = try await stage.clerk.post(
                "/fhir/Claim/$submit",
                json: #"{"resourceType":"Bundle","type":"collection","entry":[\#(list)]}"#)
            #expect(reply.status == 422 && reply.shows(words), "\(reply.text)")
        }
        #expect(try await stage.clerk.find("Claim").isEmpty)
    }
}
