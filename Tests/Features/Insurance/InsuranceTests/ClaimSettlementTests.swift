import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import LedgerCore
import NodeSupport
import Testing

@testable import NodeTestSupport

/// Payments while cosigners are missing, and claims once a party has left the network.
@Suite(.features) struct ClaimSettlementTests {
    private typealias Stage = InsuranceStage

    @Test func aPaymentIsConfirmedOnlyOnceItIsFinal() async throws {
        try await Stage.with(["City Hospital", "Meridian", "Northstar", "Summit"]) { stage in
            let network = stage.network
            try await stage.insure()
            let claim = try await stage.submit(Stage.claim(Stage.line("A", "300")))
            for member in network.members[2...] { try await network.stop(member) }

            let order = #"{"reference":"Transfer 7"}"#
            async let first = stage.officer.post(claim.path + "/payment", json: order)
            async let again = stage.officer.post(claim.path + "/payment", json: order)
            for reply in try await [first, again] {
                #expect(reply.status == 503 && reply.shows("not-confirmed"), "\(reply.text)")
            }
            try await network.restart(network[1])
            for person in [stage.officer, stage.clerk] {
                #expect(try await person.get("/api/v1/claims").shows(#""unconfirmed":true"#))
            }
            #expect(try await !stage.officer.page("/payment-run").contains(#"id="signed""#))
            let response = "/fhir/ClaimResponse/\(claim.id)"
            #expect(try await !stage.clerk.get(response).shows("Transfer 7"))

            try await network.start(network[2])
            try await stage.clerk.wait(response, for: "Transfer 7")
            let settled = try await stage.clerk.step(claim.path + "/confirmation")
            #expect(settled.at("status") == "settled" && settled["unconfirmed"] == nil)
        }
    }

    @Test(arguments: [false, true])
    func anInsurerKeepsWhatItPaidForWhenTheProviderLeaves(patientObjects: Bool) async throws {
        try await TestNetwork.with(["Meridian", "Practice"]) { network in
            let practice = network[1]
            let officer = try await network[0].enrol(.insurerOfficer)
            try await officer.step("/api/v1/insurance-plans", Stage.plan)
            let stage = Stage(
                network: network, clerk: try await practice.enrol(.registrationClerk),
                patient: try await practice.enrolPatient("41", Stage.demographics),
                officers: [officer])
            try await stage.insure()
            try await practice.put("Encounter", "visit", Stage.visit(of: "41"))
            let paid = try await stage.submit(Stage.claim(Stage.line("XRAY", "300")))
            let denied = try await stage.submit(Stage.claim(Stage.line("SPA", "50")))
            try await officer.step(paid.path + "/payment")
            if patientObjects {
                var draft = ConsentDraft()
                var command = WireBasisCommand()
                draft.forbids = true
                draft.grantee = network[0].id
                command.open = try await practice.node.access.consents.prepare(
                    draft, of: "41", by: stage.patient.id
                ).command
                try await stage.patient.stamp("basis", Wire.encode(command))
                try await officer.wait(paid.path, for: "bill-withdrawn")
            }
            let effects = try await network[0].administrator.get(
                "/api/v1/network/removals/\(practice.id)")
            #expect(effects.shows("1 unsettled claim from it"), "\(effects.text)")

            try await practice.administrator.stamp("members", Act.strike(practice.id), version: 3)
            try await network.agree()
            for path in [paid.path, "/claims/\(paid.id)", "/fhir/Claim/\(paid.id)"] {
                let seen = try await officer.get(path)
                #expect(seen.status == 200 && seen.shows("XRAY") != patientObjects, "\(seen.text)")
            }
            #expect(try await officer.page("/claims/\(paid.id)").contains("has left the network"))
            let unpaid = try await officer.get(denied.path)
            #expect(unpaid.shows("provider-left") && !unpaid.shows("SPA"), "\(unpaid.text)")
        }
    }
}
