import ArgumentParser
import CLIKit
import FHIR
import FHIRAPI
import Foundation
@testable import Insurance
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import TestSupport
import Testing

/// Synthea's claims through `$submit` and `cairn claim submit`.
@Suite(.features) struct SyntheaClaimTests {
    /// The smallest patient, and all of them in the long version.
    @Test(.enabled(if: !SharedData.files("synthea-r4").isEmpty, "needs the shared Synthea bundles"))
    func syntheasClaimsAdjudicate() async throws {
        let bundles = try SharedData.files("synthea-r4").map {
            try String(contentsOf: $0, encoding: .utf8)
        }
        .filter { $0.contains(#""Claim""#) }.sorted { $0.utf8.count < $1.utf8.count }
        try await TestNetwork.with(["Hospital", "Meridian"]) { network in
            _ = try await network[1].enrol(.insurerOfficer)
            try await network.agree()
            let doctor = network[0].administrator
            let path = "/fhir/Claim/$submit?insurer=Meridian"
            func submit(_ bundle: String) async throws -> [ClaimAnswer] {
                try await doctor.step(path, bundle).items("entry").compactMap { $0["resource"] }
                    .map(ClaimAnswer.init)
            }
            for bundle in bundles.prefix(Soak.times(1, long: .max)) {
                let answers = try await submit(bundle)
                let entries = try JSONDocument(parsing: bundle).root.items("entry")
                #expect(
                    answers.count == entries.count { $0.at("resource.resourceType") == "Claim" })
                #expect(answers.allSatisfy { !$0.codes.isEmpty || $0.isHeld })
                #expect(answers.contains { $0.codes.contains("total-mismatch") })
            }
            #expect(
                try await submit(bundles[0]).allSatisfy {
                    $0.codes.contains("duplicate") || $0.isHeld
                })
            #expect(try await doctor.find("Encounter").isEmpty)
        }
    }

    /// A Bundle through the command, then single claims that are cut out of it.
    @Test(.enabled(if: !SharedData.files("synthea-r4").isEmpty, "needs the shared Synthea bundles"))
    func aSyntheaClaimIsTheSameHoweverItArrives() async throws {
        let file = try #require(
            SharedData.files("synthea-r4").first { $0.lastPathComponent.hasPrefix("9a174f9e") })
        let bundle = try JSONDocument(parsing: try SharedData.bytes(file)).root
        let resources = bundle.items("entry").compactMap { $0["resource"] }
        let claims = resources.filter { $0.at("resourceType") == "Claim" }
        try await TestNetwork.with(["Hospital", "Meridian"]) { network in
            let officer = try await network[1].enrol(.insurerOfficer)
            try await network.agree()
            let doctor = network[0].administrator
            let path = "/fhir/Claim/$submit?insurer=Meridian"
            try await RouteRunner<ClaimCommand.Submit>.parse([
                file.path, "--insurer", "Meridian", "--server", network[0].url, "--wallet",
                network[0].directory.administratorWallet,
            ]).run()
            #expect(
                try await officer.get("/api/v1/claims").json.items("claims").count == claims.count)
            func expectDuplicate(_ claim: [UInt8]) async throws {
                let answer = try await doctor.step(path, String(decoding: claim, as: UTF8.self))
                #expect(ClaimAnswer(answer).codes.contains("duplicate"))
            }
            try await expectDuplicate(
                Array(try #require(claims.first { $0["prescription"] == nil }).rawBytes))
            let drug = try #require(claims.first { $0["prescription"] != nil })
            let order = try #require(
                resources.first {
                    "urn:uuid:\($0.at("id") ?? "")" == drug.at("prescription.reference")
                })
            let patient = try #require(try await doctor.find("Patient").first?.at("id"))
            let medicine = try #require(order["medicationCodeableConcept"]).rawBytes
            try await network[0].put(
                "MedicationRequest", "m",
                #","status":"stopped","intent":"order","#
                    + #""subject":{"reference":"Patient/\#(patient)"},"#
                    + #""medicationCodeableConcept":\#(String(decoding: medicine, as: UTF8.self))"#)
            try await expectDuplicate(
                drug.setting(["prescription": JSONObject.reference("MedicationRequest/m")]).bytes)
        }
    }
}
