import ClaimRules
import FHIR
import FeatureKit
import Foundation
import InsuranceContract
import LedgerCore
import NodeSupport
import Testing

@testable import Insurance
@testable import NodeTestSupport

/// Claims that are withdrawn or corrected after their decision.
@Suite(.features) struct ClaimReversalTests {
    private typealias Stage = InsuranceStage

    @Test func aWithdrawnClaimIsNotPaidAndAPaidOneIsCorrected() async throws {
        try await Stage.with(["City Hospital", "Meridian"]) { stage in
            try await stage.insure()
            try await voidThroughFHIR(stage)
            try await correctAfterPayment(stage)
            try await cancelTheOriginalOfADuplicate(stage)
            try await interruptANewDecision(stage)
            try await correctTwice(stage)
            let early = try await stage.submit(Stage.claim(Stage.line("H", "1", on: "2019-12-31")))
            try await stage.officer.wait("/claims/\(early.id)/decide", for: "The policy runs from")
            try await correctAcrossAMerge(stage)
        }
    }

    private func voidThroughFHIR(_ stage: Stage) async throws {
        let clerk = stage.clerk
        let body = Stage.claim(Stage.line("A", "300"))
        let draft = body.replacing(#""active""#, with: #""draft""#)
        #expect(try await clerk.status("/fhir/Claim/$submit", draft) == 422)
        let claim = try await stage.submit(body)
        #expect(claim.benefit == "160.00")
        let path = "/fhir/Claim/\(claim.id)"
        let stored = try await clerk.get(path).json
        func put(_ changed: JSONObject) async throws -> Int {
            try await clerk.put(path, json: String(decoding: changed.bytes, as: UTF8.self)).status
        }
        let tags = JSONObject(["tag": [JSONObject(["code": "checked"])]])
        #expect(try await put(stored.setting(["meta": tags])) == 200)
        #expect(try await put(stored.setting(["created": "2025-06-02"])) == 422)
        #expect(try await put(stored.setting(["status": "entered-in-error"])) == 200)
        try await stage.network.agree()
        #expect(try await stage.officer.status(claim.path + "/payment") == 409)
        #expect(try await stage.officer.get(claim.path).json.at("status") == "cancelled")
        try await clerk.wait("/fhir/ClaimResponse/\(claim.id)", for: #""status":"cancelled""#)
        #expect(try await clerk.get(path).json.at("status") == "entered-in-error")
        #expect(try await put(stored.setting(["status": "active"])) == 422)
        try await stage.officer.wait(claim.path, for: "reversed")
    }

    private func correctAfterPayment(_ stage: Stage) async throws {
        let officer = stage.officer
        let wrong = try await stage.submit(Stage.claim(Stage.line("A", "300")))
        let later = try await stage.submit(Stage.claim(Stage.line("B", "100", on: "2025-04-01")))
        #expect(later.benefit == "80.00")
        #expect(try await officer.step(wrong.path + "/payment").at("paid") == "160.00")
        try await stage.network.agree()
        let related = #","related":[{"claim":{"reference":"Claim/\#(wrong.id)"}}]"#
        let right = try await stage.submit(Stage.claim(Stage.line("A", "30"), more: related))
        #expect(right.total("deductible") == "30.00")
        let reversed = try await officer.wait(wrong.path, for: "reversed").json
        #expect(reversed.at("paid") == "0.00" && reversed.at("due") == "0.00")

        // The later claim now bears the rest of the deductible.
        #expect(try await officer.status(later.path + "/payment") == 409)
        try await stage.clerk.wait(
            "/fhir/ClaimResponse/\(later.id)", for: "queued", "former-benefit", "granted 80.00")
        try await officer.wait(later.path, for: "An approval now grants 24.00")
        try await officer.wait("/claims/\(later.id)/decide", for: "24.00", "80.00")
        #expect(try await officer.step(later.path + "/decision").at("benefit") == "24.00")

        #expect(try await officer.get(right.path).json.at("due") == "-160.00")
        #expect(right.json.at("payment.adjustment.value") == "-160.00")
        #expect(try await officer.status(right.path + "/refund", #"{"amount":"160.01"}"#) == 422)
        #expect(try await officer.step(right.path + "/refund").at("due") == "0.00")
        #expect(try await officer.status(right.path + "/refund") == 409)
        #expect(try await officer.get("/fhir/ClaimResponse/\(right.id)").json["payment"] == nil)
    }

    private func correctTwice(_ stage: Stage) async throws {
        func correction(of claim: ClaimAnswer, to day: String) -> String {
            let related = #","related":[{"claim":{"reference":"Claim/\#(claim.id)"}}]"#
            return Stage.claim(Stage.line("G", "50", on: day), more: related)
        }
        let paid = try await stage.submit(Stage.claim(Stage.line("G", "50", on: "2025-05-01")))
        try await stage.officer.step(paid.path + "/payment")
        try await stage.network.agree()
        let submit = "/fhir/Claim/$submit"
        let bodies = ["2025-05-02", "2025-05-03"].map { correction(of: paid, to: $0) }
        async let one = stage.clerk.post(submit, json: bodies[0])
        async let other = stage.clerk.post(submit, json: bodies[1])
        let replies = try await [one, other].sorted { $0.status < $1.status }
        try #require(replies.map(\.status) == [200, 409])
        let right = ClaimAnswer(try replies[0].json)
        let late = try await stage.clerk.post(submit, json: correction(of: paid, to: "2025-05-04"))
        #expect(late.status == 409 && late.text.contains(right.id))
        #expect(try await stage.clerk.get(right.path).json.at("status") == "settled")

        let cancelled = try await stage.clerk.step(right.path + "/cancellation")
        #expect(cancelled.at("benefit") == "0.00")
        #expect(cancelled.at("summary")?.hasPrefix("Cancelled.") == true)
        #expect(
            try await stage.clerk.status(submit, correction(of: right, to: "2025-05-05")) == 200)
        #expect(
            try await stage.clerk.status(submit, correction(of: right, to: "2025-05-06")) == 409)
        #expect(try await stage.officer.get("/api/v1/claims?patient=41").status == 422)
    }

    private func cancelTheOriginalOfADuplicate(_ stage: Stage) async throws {
        let body = Stage.claim(Stage.line("C", "50"))
        let original = try await stage.submit(body)
        let duplicate = try await stage.submit(body)
        #expect(duplicate.codes == ["denied", "duplicate"])
        try await stage.clerk.step(original.path + "/cancellation")
        try await stage.officer.wait(original.path, for: "reversed")
        #expect(try await stage.officer.step(duplicate.path + "/decision").at("benefit") == "40.00")
    }

    /// The node stops after a denial that frees the deductible, and before it reopens anything.
    private func interruptANewDecision(_ stage: Stage) async throws {
        let first = try await stage.submit(Stage.claim(Stage.line("D", "100", on: "2024-03-01")))
        let later = try await stage.submit(Stage.claim(Stage.line("E", "100", on: "2024-04-01")))
        try await stage.officer.step(first.path + "/reopening")
        let insurance = stage.network[1].node.insurance
        try await insurance.settler.step(on: first.id) { id, entry, file in
            try insurance.reverser.willReplace(id, fileVersion: entry.fileVersion)
            _ = try await insurance.decider.adjudicate(
                id, file, citing: [], review: OfficerReview(isDenial: true),
                by: try insurance.parties.responsibleOfficer(entry.officer))
        }
        insurance.jobs.add(.survey)
        try await stage.officer.wait(later.path, for: "reopened")
        try await stage.network.eventually("the note is dropped") {
            try insurance.replacedDecisions.names().isEmpty
        }
    }

    private func correctAcrossAMerge(_ stage: Stage) async throws {
        let line = Stage.line("F", "50")
        let wrong = try await stage.submit(Stage.claim(line))
        func correction(of id: String) -> String {
            let related =
                #","related":[{"claim":{"reference":"Claim/\#(id)"},"#
                + #""relationship":{"coding":[{"code":"prior"}]}}]"#
            return Stage.claim(line, patient: "kept", visit: nil, more: related)
        }
        try await stage.hospital.put("Patient", "kept", Stage.demographics)
        for id in ["unknown", wrong.id] {
            #expect(try await stage.clerk.status("/fhir/Claim/$submit", correction(of: id)) == 422)
        }
        let unqualified = correction(of: wrong.id).replacing(
            #","relationship":{"coding":[{"code":"prior"}]}"#, with: "")
        #expect(try await stage.clerk.status("/fhir/Claim/$submit", unqualified) == 422)
        let stored = try await stage.hospital.administrator.get("/fhir/Patient/41").json
        let link = JSONObject([
            "type": "replaced-by", "other": JSONObject.reference("Patient/kept"),
        ])
        let merged = String(decoding: stored.setting(["link": [link]]).bytes, as: UTF8.self)
        let reply = try await stage.hospital.administrator.put("/fhir/Patient/41", json: merged)
        try #require(reply.status == 200, "\(reply.text)")
        #expect(try await !stage.submit(correction(of: wrong.id)).codes.contains("duplicate"))
        #expect(try await stage.clerk.get(wrong.path).json.at("status") == "cancelled")
    }
}
