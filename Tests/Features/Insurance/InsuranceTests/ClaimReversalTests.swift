import FHIR
import FeatureKit
import Foundation
import LedgerCore
import NodeSupport
import Testing

@testable import NodeTestSupport

/// Claims that are withdrawn or corrected after their decision.
@Suite(.features) struct ClaimReversalTests {
    private typealias Stage = InsuranceStage

    @Test func aWithdrawnClaimIsNotPaidAndAPaidOneIsCorrected() async throws {
        try await Stage.with(["City Hospital", "Meridian"]) { stage in
            try await stage.insure()
            try await voidThroughFHIR(stage)
            try await correctAfterPayment(stage)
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
        try await stage.clerk.wait("/fhir/ClaimResponse/\(later.id)", for: "queued")
        #expect(try await officer.step(later.path + "/decision").at("benefit") == "24.00")

        #expect(try await officer.get(right.path).json.at("due") == "-160.00")
        #expect(try await officer.status(right.path + "/refund", #"{"amount":"160.01"}"#) == 422)
        #expect(try await officer.step(right.path + "/refund").at("due") == "0.00")
        #expect(try await officer.status(right.path + "/refund") == 409)
    }
}
