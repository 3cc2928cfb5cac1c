import FHIR
import Foundation
import LedgerCore
import Testing

@testable import NodeTestSupport

/// Claims as the FHIR clients of providers and insurers see them.
@Suite(.features) struct ClaimInterfaceTests {
    private typealias Stage = InsuranceStage

    @Test func providersGetBundlesAndInsurersReadTheirClaims() async throws {
        try await Stage.with(["City Hospital", "Meridian"]) { stage in
            try await stage.insure()
            let ids = try await submitBundles(stage)
            try await read(ids, stage)
            try await stage.auditEvents(atLeast: 2, naming: "Claim/\(ids[0])")
            try await stage.hospital.erase(patient: "41")
            try await stage.network.agree()
            #expect(try await stage.officer.find("Claim").isEmpty)
            #expect(try await stage.officer.get("/fhir/Claim/\(ids[0])").status >= 404)
        }
    }

    @Test func aRepeatedSubmissionSaysThatANewerDecisionHasNotArrived() async throws {
        try await Stage.with { stage in
            let network = stage.network
            let insurer = network[1]
            let provider = network[2]
            _ = try await provider.enrolPatient("41", Stage.demographics)
            let clerk = try await provider.enrol(.registrationClerk)
            try await network.agree()
            let claim = Stage.claim(Stage.line("A", "60"), visit: nil)
            let key = ["Idempotency-Key": "1"]
            let first = try await clerk.submit(claim, headers: key)
            #expect(first.json.at("outcome") == "queued" && !first.disposition.contains("newer"))

            try await network.stop(provider)
            try await stage.officer.step(first.path + "/decision")
            try await network.stop(insurer)
            try await network.start(provider)
            try await network.agree()
            #expect(
                try await clerk.submit(claim, headers: key).disposition
                    == "Meridian has newer details, which have not arrived. Its earlier answer: "
                    + first.disposition)

            try await network.start(insurer)
            try await clerk.wait("/fhir/ClaimResponse/\(first.id)", for: "complete")
            let last = try await clerk.submit(claim, headers: key)
            #expect(last.benefit == "60.00" && !last.disposition.contains("newer"))
        }
    }

    private func submitBundles(_ stage: Stage) async throws -> [String] {
        let pas =
            #""meta":{"profile":["http://hl7.org/fhir/us/davinci-pas/StructureDefinition/"#
            + #"profile-pas-request-bundle|2.0.1"]},"#
        var ids: [String] = []
        for (code, query, meta) in [("A", "?return=bundle", ""), ("B", "", pas)] {
            let body =
                #"{"resourceType":"Bundle",\#(meta)"identifier":{"value":"t1"},"type":"collection","#
                + #""entry":[{"resource":\#(Stage.claim(Stage.line(code, "1")))}]}"#
            #expect(try await stage.clerk.status("/fhir/Claim/$submit?return=bundel", body) == 400)
            let bundle = try await stage.clerk.step("/fhir/Claim/$submit" + query, body)
            guard !query.isEmpty else {
                // As in release 0.5.0, whatever profile the request declares.
                #expect(bundle.resourceType == "ClaimResponse")
                ids.append(try #require(bundle.at("id")))
                continue
            }
            #expect(ResourceValidator().validate(bundle, expectedType: "Bundle").isEmpty)
            let types = bundle.items("entry").map { $0.at("resource.resourceType") }
            #expect(types == ["ClaimResponse", "Claim", "Patient"])
            #expect(bundle.at("identifier.value") == "t1")
            ids.append(try #require(bundle.at("entry.resource.id")))
        }
        return ids
    }

    private func read(_ ids: [String], _ stage: Stage) async throws {
        try await stage.clerk.step("/api/v1/claims/\(ids[0])/cancellation")
        try await stage.network.agree()
        let officer = stage.officer
        for type in ["Claim", "ClaimResponse", "ExplanationOfBenefit"] {
            let path = "/fhir/\(type)/\(ids[1])"
            let resource = try await officer.get(path).json
            #expect(ResourceValidator().validate(resource, expectedType: type) == [])
            #expect(resource.at("patient.reference") == nil)
            #expect(resource.at("patient.display") == "Ada Reed")
            #expect(try await stage.network[1].administrator.get(path).status == 404)
        }
        for (query, expected) in [
            ("Claim?patient=41", [ids[1], ids[0]]), ("Claim?patient=42", []),
            ("Claim?status=cancelled", [ids[0]]), ("ClaimResponse?request=\(ids[1])", [ids[1]]),
            ("Claim?_count=1", [ids[1]]), ("Claim?_cursor=\(ids[0])", [ids[0]]),
        ] {
            #expect(
                try await officer.find(query).compactMap { $0.at("id") } == expected, "\(query)")
        }
        #expect(try await officer.get("/fhir/Claim?_count=1").shows("_cursor=\(ids[0])"))
        for query in ["stauts=active", "_sort=created", "patient.name=Ada", "_cursor=x"] {
            #expect(try await officer.get("/fhir/Claim?" + query).status == 400, "\(query)")
        }
    }
}
