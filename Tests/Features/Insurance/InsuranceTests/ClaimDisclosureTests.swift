import AccessAudit
import AccessPolicy
import ClientKit
import Consent
import Contracts
import Erasure
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Sharing
import Testing
import Vault
import VaultSharing

@testable import Insurance
@testable import NodeTestSupport

/// The records that a claim cites keep the patient's labels, objections, access log and erasure.
@Suite(.features) struct ClaimDisclosureTests {
    private typealias Stage = InsuranceStage

    @Test func citedRecordsFollowThePatientsWishes() async throws {
        try await Stage.with(["City Hospital", "Meridian"]) { stage in
            try await stage.condition("asthma")
            try await stage.condition("viral", label: "HIV")
            try await withholdWithoutAPolicy(stage)
            try await stage.insure()
            try await auditOtherCalls(stage)
            let claim = try await discloseAndAudit(stage)
            try await withholdNotes(stage)
            try await labelAndErase(stage)
            try await withholdUntilConsent(stage)
            try await correct(stage)
            try await withholdSensitiveServices(stage)
            try await object(stage, after: claim)
        }
    }

    private func checkEligibility(_ service: String, of patient: String = "41", _ stage: Stage)
        async throws -> Int
    {
        try await stage.clerk.status(
            "/fhir/CoverageEligibilityRequest/$submit",
            """
            {"resourceType":"CoverageEligibilityRequest",\
            "patient":{"reference":"Patient/\(patient)"},\
            "insurer":{"display":"Meridian"},"item":[{"productOrService":{"text":"\(service)"}}]}
            """)
    }

    private func auditOtherCalls(_ stage: Stage) async throws {
        try await stage.auditEvents(atLeast: 1, naming: "Coverage/")
        func handOvers() throws -> Int {
            let node = stage.hospital.node
            let record = try stage.record("Patient", "41")
            let subject = try #require(try node.records.index.subject(of: record))
            return try node.access.log.receipts(of: subject, newest: 500).receipts.count {
                $0.kind == "export" && $0.records == [record.bytes.field]
                    && Identifier($0.member) == stage.network[1].id
            }
        }
        #expect(try await checkEligibility("HIV viral load", stage) == 403)
        #expect(try handOvers() == 0)
        #expect(try await checkEligibility("MRI", stage) == 200)
        #expect(try handOvers() == 1)
    }

    /// The officer keeps the amounts of a claim, and billing staff are told.
    private func expectWithdrawn(_ claim: ClaimAnswer, _ service: String, _ stage: Stage)
        async throws
    {
        let resources = ["Claim", "ClaimResponse", "ExplanationOfBenefit"].flatMap {
            ["/fhir/\($0)/\(claim.id)", "/fhir/\($0)?_id=\(claim.id)"]
        }
        for path in [claim.path, "/claims/\(claim.id)", "/claims"] + resources {
            let seen = try await stage.officer.get(path)
            #expect(seen.status == 200 && !seen.text.lowercased().contains(service), "\(path)")
        }
        let seen = try await stage.officer.get(claim.path).json
        #expect(seen.at("lines.billed") == "1.00" && seen.at("withheld.reason") == "bill-withdrawn")
        #expect(try await stage.officer.get(claim.path + "/proofs/0").status == 404)
        let told = try await stage.hospital.administrator.get(claim.path)
        #expect(told.shows("bill-withdrawn") && told.text.lowercased().contains(service))
    }

    private func withholdWithoutAPolicy(_ stage: Stage) async throws {
        let claim = try await stage.submit("A", citing: "asthma")
        #expect(claim.disposition.contains("Condition/asthma (no policy"))
        #expect(try await stage.officer.get(claim.path).json.items("cited").isEmpty)
        #expect(try !stage.insurerHas("Encounter", "visit"))
        // The bill has left, and was read.
        try await stage.auditEvents(atLeast: 2, naming: "Claim/\(claim.id)")
        try await stage.clerk.step(claim.path + "/cancellation")
    }

    private func discloseAndAudit(_ stage: Stage) async throws -> ClaimAnswer {
        let claim = try await stage.submit("B", citing: "asthma")
        #expect(claim.codes.first == "approved" && !claim.disposition.contains("Withheld"))
        try await stage.auditEvents(atLeast: 1, naming: "Condition/asthma")
        let seen = try await stage.officer.get(claim.path)
        #expect(seen.shows("note on asthma") && seen.shows("diagnosisReference"))
        try await stage.auditEvents(atLeast: 2, naming: "Condition/asthma")
        let proof = try ProofFile.read(try await stage.officer.get(claim.path + "/proofs/0").bytes)
        #expect(String(decoding: proof.opening.content, as: UTF8.self).contains("diagnosis"))

        let insurer = stage.network[1]
        let record = try stage.record("Condition", "asthma")
        let payment = ["Cairn-Purpose": "HPAYMT"]
        for (other, headers) in [
            (insurer.administrator, [:]), (try await insurer.enrol(.registrationClerk), payment),
        ] {
            #expect(
                try await other.get("/fhir/Condition/\(record)", headers: headers).status == 404)
        }
        let file = try await stage.file(claim)
        #expect(!file.contains("asthma"))
        let name = try #require(Identifier(hex: claim.id)).fileName(isInsurers: true)
        #expect(try !insurer.node.insurance.store.isUnfiled(name))

        // The visit is there already, and a contained one goes with the shared Claim.
        let shares = try stage.shares().count
        #expect(try await stage.submit(Stage.claim(Stage.line("C", "1"))).codes.first == "approved")
        #expect(try stage.shares().count == shares)
        let visit = #"{"resourceType":"Encounter","id":"x"\#(Stage.visit(of: "41"))}"#
        let bundled = try await stage.submit(
            #"{"resourceType":"Bundle","type":"collection","entry":[{"resource":"#
                + Stage.claim(Stage.line("D", "1"), visit: "x") + #"},{"resource":\#(visit)}]}"#)
        #expect(bundled.codes.first == "approved")
        #expect(try await !stage.file(bundled).contains("in-progress"))
        return claim
    }

    private func withholdNotes(_ stage: Stage) async throws {
        // The other steps come close to the plan's limit of claims for one day.
        let day = "2025-04-01"
        try await stage.condition("noted")
        let first = try await stage.submit("N", citing: "noted", on: day)
        #expect(try stage.insurerHas("Condition", "noted"))
        let prose = String(repeating: "seropositiva ", count: 10)
        try await stage.hospital.put(
            "Condition", "noted",
            #","subject":{"reference":"Patient/41"},"code":{"text":"\#(prose)x"}"#)
        try await stage.insurerLoses("Condition", "noted")
        let second = try await stage.submit("O", citing: "noted", on: day)
        #expect(second.disposition.contains("Condition/noted (notes, files or unknown terms"))
        for claim in [first, second] {
            #expect(try await !stage.officer.get(claim.path).shows("seropositiva"))
        }

        let reason = #","reasonCode":[{"text":"\#(String(repeating: "Entzug ", count: 20))x"}]"#
        try await stage.hospital.put("Encounter", "worded", Stage.visit(of: "41") + reason)
        let visit = try await stage.submit(
            Stage.claim(Stage.line("P", "1", on: day), visit: "worded"))
        #expect(visit.codes.first == "approved")
        #expect(try stage.insurerHas("Encounter", "worded"))
        #expect(try await !stage.officer.get(visit.path).shows("Entzug"))

        try await stage.condition("uncited")
        var consent = ConsentDraft()
        consent.provision.role = "insurer-officer"
        consent.provision.purposes = ["hpaymt"]
        consent.provision.sensitivity = Choice<Sensitivity>.all.codes
        let given = try await stage.patientSigns(consent)
        try await stage.officer.wait(second.path, for: "seropositiva")
        try await stage.officer.wait(visit.path, for: "Entzug")
        #expect(try !stage.insurerHas("Condition", "uncited") && !stage.insurerHas("Patient", "41"))
        var command = WireBasisCommand()
        command.end.basis = given.bytes.field
        command.end.reason = "withdrawn"
        try await stage.patient.stamp("basis", Wire.encode(command))
        try await stage.insurerLoses("Condition", "noted")
    }

    private func labelAndErase(_ stage: Stage) async throws {
        let hospital = stage.hospital
        for id in ["later", "erased"] { try await stage.condition(id) }
        let labelled = try await stage.submit("E", citing: "later")
        let erased = try await stage.submit("F", citing: "erased")
        #expect(try stage.insurerHas("Condition", "later"))
        let purged = try stage.shares().count { !$0.receipt.isEmpty }
        _ = try await hospital.node.access.relabel(
            type: "Condition", id: "later", as: Choice([.restricted]),
            by: hospital.administrator.caller)
        try await stage.network.eventually("the insurer signs for the labelled record") {
            try stage.shares().count { !$0.receipt.isEmpty } > purged
        }
        try await stage.insurerLoses("Condition", "later")
        #expect(try await !stage.officer.get(labelled.path).shows("later"))
        let billed = try await stage.submit(Stage.claim(Stage.line("BIOPSY", "1")))
        #expect(try await stage.officer.get(billed.path).shows("BIOPSY"))
        _ = try await hospital.node.access.relabel(
            type: "Claim", id: billed.id, as: Choice([.restricted]),
            by: hospital.administrator.caller)
        try await expectWithdrawn(billed, "biopsy", stage)

        let record = try stage.record("Condition", "erased")
        let act = ErasureContractCommand.request(
            records: [record], ground: "unlawful", reason: "checked")
        let erasure = try await hospital.enrol(.privacyOfficer).stamp("erasure", act.bytes)
        _ = try await hospital.node.certificates.certificate(erasure)
        let receipt = try hospital.node.services[Eraser.self].receipts.read(
            erasure, of: stage.network[1].id)
        #expect(receipt?.unchecked?.versions.count == 1)
        #expect(try await !stage.officer.get(erased.path).shows("note on erased"))
    }

    private func withholdUntilConsent(_ stage: Stage) async throws {
        let cited = try await stage.submit("G", citing: "viral")
        #expect(cited.codes.first == "approved")
        #expect(cited.disposition.contains("Condition/viral (the patient has not permitted it)"))
        let coded = try await stage.submit(
            Stage.claim(
                Stage.line("H", "1"),
                more: #","diagnosis":[{"sequence":1,"diagnosisCodeableConcept":{"coding":[{"#
                    + #""system":"http://hl7.org/fhir/sid/icd-10","code":"B20"}]}}]"#))
        #expect(coded.disposition.contains("the claim's diagnoses"))
        let told = try await stage.hospital.administrator.get(cited.path).json
        #expect(told.at("withheld.reason") == "not-permitted")
        for claim in [cited, coded] {
            let text = try await stage.officer.get(claim.path).text + stage.file(claim)
            #expect(!text.contains("viral") && !text.contains("B20"))
            #expect(try await stage.officer.get(claim.path + "/proofs/0").status == 404)
        }
        #expect(try !stage.insurerHas("Condition", "viral"))
        let service = #""productOrService":{"text":"HIV viral load"},"net":{"value":1}"#
        let held = try await stage.submit(Stage.claim(service, use: "preauthorization"))
        #expect(held.isHeld)
        #expect(try await stage.officer.get(held.path).status == 404)

        var consent = ConsentDraft()
        consent.provision.role = "insurer-officer"
        consent.provision.purposes = ["hpaymt"]
        consent.provision.sensitivity = ["hiv"]
        let given = try await stage.patientSigns(consent)
        try await stage.officer.wait(held.path, for: "viral load")
        try await stage.officer.wait(cited.path, for: "note on viral")
        try await stage.officer.wait(coded.path, for: "B20")
        var command = WireBasisCommand()
        command.end.basis = given.bytes.field
        command.end.reason = "withdrawn"
        try await stage.patient.stamp("basis", Wire.encode(command))
        try await stage.insurerLoses("Condition", "viral")
        #expect(try await !stage.officer.get(cited.path).shows("viral"))
        try await expectWithdrawn(held, "viral load", stage)
    }

    /// The clerk can read none of these records, so her Claims inherit no label.
    private func withholdSensitiveServices(_ stage: Stage) async throws {
        let hospital = stage.hospital
        let about = #","subject":{"reference":"Patient/41"},"code":{"coding":[{"code":"#
        let done = #","status":"completed","encounter":{"reference":"Encounter/visit"}"#
        try await hospital.put("Procedure", "graft", about + #""GRAFT"}]}"# + done)
        try await hospital.put("Condition", "alopecia", about + #""L63"}]}"#)
        let sent = try await stage.submit(Stage.claim(Stage.line("GRAFT", "1")))
        #expect(try await stage.officer.get(sent.path).shows("GRAFT"))
        for (type, id) in [("Procedure", "graft"), ("Condition", "alopecia")] {
            _ = try await hospital.node.access.relabel(
                type: type, id: id, as: Choice([.restricted]), by: hospital.administrator.caller)
        }
        try await expectWithdrawn(sent, "graft", stage)

        let cited = #"{"sequence":1,"procedureReference":{"reference":"Procedure/graft"}}"#
        for claim in [
            try await stage.submit(Stage.claim(Stage.line("GRAFT", "1", on: "2025-03-02"))),
            try await stage.submit(
                Stage.claim(Stage.line("15775", "1"), more: #","procedure":[\#(cited)]"#)),
            try await stage.submit("l63", citing: "alopecia"),
        ] {
            #expect(claim.isHeld)
            #expect(try await stage.officer.get(claim.path).status == 404)
        }
        #expect(try await !stage.submit("K", citing: "alopecia").isHeld)
    }

    private func correct(_ stage: Stage) async throws {
        try await stage.condition("wrong")
        let wrong = try await stage.submit("I", citing: "wrong")
        #expect(try stage.insurerHas("Condition", "wrong"))
        let related = #","related":[{"claim":{"reference":"Claim/\#(wrong.id)"}}]"#
        let right = try await stage.submit(Stage.claim(Stage.line("I", "1"), more: related))
        #expect(right.codes.first == "approved")
        try await stage.insurerLoses("Condition", "wrong")
    }

    private func object(_ stage: Stage, after claim: ClaimAnswer) async throws {
        try await stage.officer.wait(claim.path, for: "note on asthma")
        let billed = try await stage.submit(Stage.claim(Stage.line("SPIROMETRY", "1")))
        var objection = ConsentDraft()
        objection.forbids = true
        let signed = try await stage.patientSigns(objection)
        try await stage.network.eventually("the insurer signs for all its copies") {
            try stage.shares().allSatisfy { !$0.receipt.isEmpty }
        }
        #expect(try !stage.insurerHas("Encounter", "visit"))
        let seen = try await stage.officer.get(claim.path)
        #expect(seen.shows("approved") && !seen.shows("asthma"))
        let later = try await stage.submit("J", citing: "asthma")
        #expect(later.isHeld)
        #expect(try !stage.insurerHas("Condition", "asthma"))
        try await expectWithdrawn(billed, "spirometry", stage)
        #expect(try await checkEligibility("MRI", stage) == 403)
        let policy = #"{"patient":"Patient/41","insurer":"Meridian","plan":"silver"}"#
        #expect(try await stage.clerk.status("/api/v1/policies", policy) == 403)

        // An objection that a restore has lost may be any patient's.
        try await stage.hospital.put("Patient", "other", #","name":[{"family":"Ibe"}]"#)
        #expect(try await checkEligibility("MRI", of: "other", stage) == 200)
        stage.hospital.node.access.shares.lose(signed, true)
        #expect(try await checkEligibility("MRI", of: "other", stage) == 503)
        #expect(try await stage.officer.get(billed.path).shows("bill-unconfirmed"))
        stage.hospital.node.access.shares.lose(signed, false)

        try await stage.network.stop(stage.hospital)
        let unconfirmed = try await stage.officer.get(billed.path)
        #expect(unconfirmed.shows("bill-unconfirmed") && !unconfirmed.shows("SPIROMETRY"))
    }

    @Test func aSharedRecordHasNoClaimThatRevealsAHiddenOne() async throws {
        try await Stage.with(["City Hospital", "Meridian"]) { stage in
            try await stage.condition("viral", label: "HIV")
            for id in ["later", "asthma"] { try await stage.condition(id) }
            let hidden = try await stage.submit("A", citing: "viral")
            let later = try await stage.submit("B", citing: "later")
            let plain = try await stage.submit("C", citing: "asthma")
            _ = try await stage.hospital.share(patient: "41", with: stage.network[1])
            try await stage.network.eventually("the ordinary claims arrive") {
                try [later, plain].allSatisfy { try stage.insurerHas("Claim", $0.id) }
            }
            #expect(try !stage.insurerHas("Claim", hidden.id))
            _ = try await stage.hospital.node.access.relabel(
                type: "Condition", id: "later", as: Choice([.restricted]),
                by: stage.hospital.administrator.caller)
            try await stage.insurerLoses("Claim", later.id)
            #expect(try stage.insurerHas("Claim", plain.id))
        }
    }

    @Test func manySharesArriveInOneCall() async throws {
        try await Stage.with(["City Hospital", "Meridian"]) { stage in
            let provider = stage.hospital.node
            let insurer = stage.network[1].node
            let names = ["a", "b", "c"]
            var shares: [Digest] = []
            for name in names { try await stage.condition(name) }
            // No copy arrives before the batches are made.
            let held = await insurer.services[Eraser.self].copyTurns.take(Eraser.copies)
            for name in names {
                let record = try stage.record("Condition", name)
                shares += try await provider.sharing.disclosures.open(
                    Disclosure(
                        [record, try stage.record("Encounter", "visit")],
                        to: .role("insurer-officer"), at: stage.network[1].id, for: .hpaymt,
                        on: .agreement, topic: record))
            }
            try await stage.network.agree()
            let progress = try insurer.sharing.progress(of: shares, from: stage.hospital.id)
            await #expect(throws: NodeError.self) {
                try await provider.sharing.batches(after: progress, for: stage.hospital.id)
            }
            let batches = try await provider.sharing.batches(
                after: progress, for: stage.network[1].id)
            #expect(try batches.count == 3 && provider.sharing.unsent(Set(shares)).isEmpty)
            held.end()
            try await insurer.sharing.take(batches, from: stage.hospital.id)
            for name in names { #expect(try stage.insurerHas("Condition", name)) }
            let visit = try stage.record("Encounter", "visit")
            #expect(try insurer.records.vault.keystore.copies { $0.record == visit }.count == 1)
        }
    }

    @Test func aMemberThatIsItsOwnInsurerWithholdsToo() async throws {
        try await TestNetwork.with(["Meridian"]) { network in
            let patient = try await network[0].enrolPatient("41", Stage.demographics)
            let stage = Stage(
                network: network, clerk: try await network[0].enrol(.registrationClerk),
                patient: patient, officers: [try await network[0].enrol(.insurerOfficer)])
            try await network[0].put("Encounter", "visit", Stage.visit(of: "41"))
            try await stage.condition("viral", label: "HIV")
            try await stage.insure(plan: "standard")
            let claim = try await stage.submit("A", citing: "viral")
            #expect(claim.codes.first == "approved")
            let seen = try await stage.officer.get(claim.path)
            #expect(seen.shows("in-progress") && !seen.shows("viral"))
        }
    }
}
