import ClientKit
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Synchronization
import Testing

@testable import ClaimRules
@testable import Insurance
@testable import InsuranceContract
@testable import NodeTestSupport

/// Claims between a hospital and two insurers, over HTTP.
@Suite(.features) struct ClaimFlowTests {
    private typealias Stage = InsuranceStage

    @Test func aClaimGoesFromPolicyToPayment() async throws {
        try await Stage.with { stage in
            let policy = try await signPolicy(stage)
            try await authorise(stage)
            try await payAndAppeal(stage)
            try await correct(stage)
            try await disputeAnotherProvider(stage)
            try expectOneCommitPerStep(stage.hospital.node)
            try await stage.patient.step("/api/v1/policies/\(policy)/end")
            try await stage.clerk.wait("/fhir/Coverage/\(policy)", for: #""status":"cancelled""#)
        }
    }

    /// Each command that names a record was committed with it.
    private func expectOneCommitPerStep(_ node: CairnNode) throws {
        var steps = 0
        for block in try (1...node.engine.head.tip.height).compactMap({ try node.reader.block($0) })
        {
            let all = try node.reader.transactions(of: block)
            for (place, one) in all.enumerated() where one.intent.contract == "claims" {
                let command: WireInsuranceCommand = try Contracts.command(one.intent.command)
                switch command.command {
                case .request, .submit, .decide, .pay, .appeal, .dispute:
                    #expect(place > 0 && JointCommit.isPair(all[place - 1], one))
                    steps += 1
                default: break
                }
            }
        }
        #expect(steps >= 10)
    }

    private func signPolicy(_ stage: Stage) async throws -> String {
        let request = #"{"patient":"41","insurer":"meridian","plan":"silver","start":"2020-01-01"}"#
        let policy = try await stage.clerk.step("/api/v1/policies", request)
        let id = try #require(policy.at("id"))
        let question = """
            {"resourceType":"CoverageEligibilityRequest","patient":{"reference":"Patient/41"},\
            "insurer":{"display":"Meridian"},"item":[{"productOrService":{"text":"MRI"}}]}
            """
        let path = "/fhir/CoverageEligibilityRequest/$submit"
        try await stage.officer.step("/api/v1/policies/\(id)/issue")
        #expect(try await stage.clerk.step(path, question).at("insurance.inforce") == "false")
        let stranger = try await stage.hospital.enrolPatient("42")
        for other in [stranger, stage.clerk] {
            await #expect(throws: (any Error).self) {
                try await other.stamp("claims", Hex.decode(policy.at("signCommand") ?? "") ?? [])
            }
        }
        #expect(try await stranger.get("/api/v1/policies/\(id)").status == 404)
        #expect(try await stage.insure() == id)
        try await stage.patient.wait("/fhir/Coverage/\(id)", for: #""status":"active""#)
        let answer = try await stage.clerk.step(path, question)
        #expect(ResourceValidator().validate(answer).isEmpty)
        #expect(answer.at("insurance.inforce") == "true")
        let items = answer.items("insurance")[0].items("item")
        #expect(items.last?.at("authorizationRequired") == "true")
        return id
    }

    /// Uses up the deductible.
    private func authorise(_ stage: Stage) async throws {
        let scan = Stage.line("MRI", "200.00")
        #expect(
            try await stage.submit(Stage.claim(scan)).codes == ["denied", "authorisation-required"])
        let request = try await stage.submit(Stage.claim(scan, use: "preauthorization"))
        #expect(request.codes.first == "pending")
        try await stage.officer.step(request.path + "/decision")
        #expect(try await stage.officer.status(request.path + "/payment") == 409)
        try await stage.clerk.wait("/fhir/ClaimResponse/\(request.id)", for: "preAuthRef")
        #expect(try await stage.submit(Stage.claim(scan)).benefit == "80.00")
        let again = Stage.claim(Stage.line("MRI", "200.00", on: "2025-04-01"))
        #expect(try await stage.submit(again).codes.contains("authorisation-required"))
    }

    private func payAndAppeal(_ stage: Stage) async throws {
        let clerk = stage.clerk
        let officer = stage.officer
        let patient = stage.patient
        let claim = try await stage.submit(
            Stage.claim(Stage.line("A", "100"), Stage.line("SPA", "50")))
        #expect(claim.codes.first == "partial" && claim.benefit == "80.00")
        #expect(
            claim.json.items("processNote").contains { $0.at("text")?.contains("rules") == true })
        #expect(try await clerk.status(claim.path + "/confirmation") == 409)
        #expect(try await officer.status(claim.path + "/payment", #"{"amount":"80.01"}"#) == 409)
        #expect(try await officer.step(claim.path + "/payment").at("status") == "paid")
        #expect(try await officer.status(claim.path + "/payment") == 409)
        try await stage.network.agree()
        #expect(try await clerk.step(claim.path + "/confirmation").at("status") == "settled")

        try await patient.step(claim.path + "/appeal", #"{"text":"It was prescribed"}"#)
        #expect(try await officer.get("/api/v1/claims?status=queue").shows(claim.id))
        #expect(try await officer.get(claim.path).shows("It was prescribed"))
        #expect(try await !clerk.get(claim.path).shows("It was prescribed"))
        #expect(try await officer.status(claim.path + "/decision", #"{"approve":false}"#) == 409)
        let decided = try await officer.step(claim.path + "/decision", #"{"lines":{"2":"50.00"}}"#)
        #expect(decided.at("due") == "40.00" && decided.at("automatic") == "false")
        #expect(try await officer.step(claim.path + "/payment").at("paid") == "120.00")
        let statement = try await patient.wait(
            "/fhir/ExplanationOfBenefit/\(claim.id)", for: "120.00")
        #expect(ResourceValidator().validate(try statement.json).isEmpty)
        #expect(try await patient.status(claim.path + "/appeal") == 409)
    }

    private func correct(_ stage: Stage) async throws {
        let wrong = try await stage.submit(Stage.claim(Stage.line("B", "500"), visit: nil))
        #expect(wrong.codes.first == "pending" && wrong.codes.contains("no-encounter"))
        let related = #","related":[{"claim":{"reference":"Claim/\#(wrong.id)"}}]"#
        let right = try await stage.submit(Stage.claim(Stage.line("B", "50"), more: related))
        #expect(right.benefit == "40.00")
        try await stage.clerk.wait("/fhir/Claim/\(wrong.id)", for: #""status":"cancelled""#)
        #expect(try await stage.officer.status(wrong.path + "/decision") == 409)
        try await stage.clerk.step(right.path + "/cancellation")
        #expect(try await stage.submit(Stage.claim(Stage.line("B", "50"))).benefit == "40.00")
    }

    /// The third member bills for somebody who has no account there.
    private func disputeAnotherProvider(_ stage: Stage) async throws {
        let other = stage.network[2]
        let identifier = #","identifier":[\#(Stage.nationalID.dropFirst())]"#
        try await other.put("Patient", "9", identifier + Stage.demographics)
        try await other.put("Encounter", "visit", Stage.visit(of: "9"))
        let claim = try await other.administrator.submit(
            Stage.claim(Stage.line("C", "10"), patient: "9"))
        #expect(claim.benefit == "8.00")
        #expect(try await stage.patient.get("/api/v1/claims").shows(claim.id))
        #expect(try await stage.clerk.get(claim.path).status == 404)
        let disputed = try await stage.patient.step(claim.path + "/dispute", #"{"text":"Never"}"#)
        #expect(disputed.at("status") == "disputed")
        #expect(try await stage.officer.status(claim.path + "/payment") == 409)
        try await stage.officer.step(claim.path + "/decision", #"{"approve":false}"#)
        try await other.administrator.wait("/fhir/ClaimResponse/\(claim.id)", for: "Denied")
    }

    @Test func noServiceIsPaidTwice() async throws {
        try await Stage.with { stage in
            try await stage.insure(plan: "silver")
            try await stage.insure(at: 1, plan: "standard")
            let knee = { (side: String) in
                Stage.line("KNEE", "300", #","modifier":[{"coding":[{"code":"\#(side)"}]}]"#)
            }
            let cases: [(claim: String, benefit: String?)] = [
                (Stage.claim(knee("LT")), "160.00"), (Stage.claim(knee("LT")), nil),
                (Stage.claim(knee("LT"), to: "Northstar"), nil),
                (Stage.claim(knee("LT"), isSecondary: true), nil),
                (Stage.claim(knee("LT"), to: "Northstar", isSecondary: true), "140.00"),
                (Stage.claim(knee("LT"), to: "Northstar", isSecondary: true), nil),
                (Stage.claim(knee("RT")), "240.00"),
                (Stage.claim(Stage.line("KNEE", "10")), "8.00"),
                (Stage.claim(knee("76"), to: "Northstar"), "300.00"),
            ]
            for (place, (claim, benefit)) in cases.enumerated() {
                let answer = try await stage.submit(claim)
                #expect(answer.codes.contains("duplicate") == (benefit == nil), "\(place)")
                #expect(answer.benefit == benefit ?? "0.00", "\(place)")
            }
            let keyed = Stage.claim(Stage.line("E", "10"))
            let key = ["Idempotency-Key": "k"]
            let first = try await stage.submit(keyed, headers: key)
            let second = try await stage.submit(keyed, headers: key)
            #expect(first.benefit == "8.00" && first.json.rawBytes == second.json.rawBytes)
            let raced = try await together(
                stage,
                (0..<6).map {
                    Stage.claim(Stage.line("F", "10"), to: $0 % 2 == 0 ? "Meridian" : "Northstar")
                })
            #expect(raced.count { !$0.codes.contains("duplicate") } == 1)

            let year = try await together(
                stage,
                (1...9).map {
                    Stage.claim(Stage.line("G", "200", on: "2024-0\($0)-01"))
                })
            func sum(_ category: String) throws -> Int64 {
                try year.map { try Money(parsing: $0.total(category) ?? "", currency: "USD").minor }
                    .reduce(0, +)
            }
            #expect(try sum("deductible") == 100_00 && sum("benefit") == 1_000_00)
        }
    }

    private func together(_ stage: Stage, _ claims: [String]) async throws -> [ClaimAnswer] {
        try await withThrowingTaskGroup(of: ClaimAnswer.self) { group in
            for claim in claims { group.addTask { try await stage.submit(claim) } }
            return try await group.reduce(into: []) { $0.append($1) }
        }
    }

    @Test func eachRoleSeesItsPartUntilThePatientIsErased() async throws {
        try await Stage.with { stage in
            let hospital = stage.hospital
            let insurer = stage.network[1]
            let policy = try await stage.insure()
            let about = #","subject":{"reference":"Patient/41"},"code":{"text":"secret"}"#
            try await hospital.put("Condition", "uncited", about)
            let claim = try await stage.submit(Stage.claim(Stage.line("A", "150")))
            let seen = try await stage.officer.get(claim.path)
            #expect(try seen.json.items("cited").map { $0.at("reference") } == ["Encounter/visit"])
            #expect(try seen.json.at("cited.verified") == "true" && !seen.shows("secret"))
            let proof = try ProofFile.read(
                try await stage.officer.get(claim.path + "/proofs/1").bytes)
            #expect(String(decoding: proof.opening.content, as: UTF8.self).contains("Encounter"))
            #expect(try await insurer.administrator.find("Condition").isEmpty)

            let strangers = [
                stage.officers[1], insurer.administrator, try await hospital.enrolPatient("42"),
                try await hospital.enrol(.insurerOfficer),
            ]
            for stranger in strangers {
                #expect(try await stranger.get(claim.path).status == 404)
                #expect(try await stranger.get("/api/v1/claims").text == #"{"claims":[]}"#)
                #expect(try await stranger.get("/api/v1/policies").text == #"{"policies":[]}"#)
                for step in ["decision", "payment", "cancellation", "appeal", "dispute"] {
                    #expect(
                        [403, 404].contains(try await stranger.status("\(claim.path)/\(step)")))
                }
            }
            try await hospital.put("Encounter", "other", Stage.visit(of: "42"))
            for (refused, words) in [
                (Stage.claim(Stage.line("B", "1"), visit: "other"), "another patient"),
                (Stage.claim(Stage.line("B", "1"), to: "Acme"), "Meridian"),
            ] {
                let reply = try await stage.clerk.post("/fhir/Claim/$submit", json: refused)
                #expect(reply.status == 422 && reply.shows(words))
            }

            let files = [(hospital, false), (insurer, true)].flatMap { member, isInsurers in
                [claim.id, policy].compactMap { Identifier(hex: $0) }
                    .map { (member, $0.fileName(isInsurers: isInsurers)) }
            }
            func left() throws -> Int {
                try files.count { try $0.node.insurance.store.row($1) != nil }
            }
            #expect(try left() == 4)
            try await stage.network.stop(insurer)
            let records = try await hospital.node.records.erasure.scope(.subject("41"))
            let act = ErasureContractCommand.request(
                records: records.map(\.record), ground: "unlawful", reason: "checked")
            try await hospital.enrol(.privacyOfficer).stamp("erasure", act.bytes)
            try await stage.network.start(insurer)
            try await stage.network.eventually("the files are erased") {
                try left() == 0 && insurer.node.engine.state.openErasures().isEmpty
            }
            #expect(try await stage.officer.get(claim.path).status == 404)
            #expect(try await hospital.administrator.find("ExplanationOfBenefit").isEmpty)
        }
    }

    @Test func aStepThatWasInterruptedIsFinishedOnce() async throws {
        try await Stage.with { stage in
            let network = stage.network
            let insurer = stage.network[1]
            try await stage.insure()
            let first = try await stage.submit(Stage.claim(Stage.line("A", "60")))
            // The claim is on the ledger, and the insurer has not got it.
            try await network.stop(insurer)
            let second = try await stage.submit(Stage.claim(Stage.line("B", "60")))
            #expect(second.json.at("outcome") == "queued" && second.codes.isEmpty)
            #expect(try await stage.submit(Stage.claim(Stage.line("B", "60"))).id == second.id)
            try await network.restart(stage.hospital)
            try await network.start(insurer)
            let response = try await stage.clerk.wait(
                "/fhir/ClaimResponse/\(second.id)", for: "complete")
            #expect(ClaimAnswer(try response.json).benefit == "16.00")

            // The insurer has written a payment into its file, and the ledger has not got it.
            let service = insurer.node.insurance
            let (id, entry) = try service.ledger.entry(second.id, isPolicy: false)
            var file = try #require(try await service.decider.file(id, entry))
            var outcome: ClaimOutcome = try file.outcome.decoded()
            outcome.events.append(ClaimEvent(kind: .paid, atMs: 1, amount: 16_00))
            file.outcome = try JSONEncoder().encode(outcome)
            try await service.store.write(
                [try service.store.file(id.fileName(isInsurers: true), file)],
                by: try stage.officer.caller)
            #expect(try await stage.officer.get(second.path).json.at("paid") == "0.00")
            #expect(try await stage.officer.step(second.path + "/payment").at("paid") == "16.00")

            // The ledger has a cancellation, and the provider's records do not.
            let provider = stage.hospital.node.insurance
            let cancelled = try #require(Identifier(hex: first.id))
            provider.submitting.withLock { _ = $0.insert(cancelled) }
            try await provider.ledger.act(.cancel(true), on: cancelled, for: stage.clerk.id)
            try await network.restart(stage.hospital)
            try await stage.clerk.wait("/fhir/ClaimResponse/\(first.id)", for: "cancelled")
            #expect(try await stage.clerk.find("ClaimResponse").count == 2)
            #expect(
                try await stage.submit(Stage.claim(Stage.line("A", "60"))).total("deductible")
                    == "60.00")
        }
    }
}
