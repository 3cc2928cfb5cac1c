import ArgumentParser
import CLIKit
import ClientKit
import FeatureKit
import Foundation
import Identity
import Inbox
import LedgerCore
import LedgerRuntime
import NodeSupport
import Notifications
import RecordStore
import Testing

@testable import Erasure
@testable import NodeTestSupport

import struct LedgerCore.Digest

/// Erasing a patient whom several members know.
@Suite(.features) struct WholePatientTests {
    private typealias Stage = WholePatientStage

    @Test func eachHolderSignsAndWhatRemainsIsNamed() async throws {
        try await Stage.with { stage in
            let hospital = stage.hospital
            let clinic = stage.clinic
            let linked = try await stage.link()
            try await stage.insure()
            let dispense = try await stage.dispense()
            let hold = try await stage.pharmacyOfficer.stamp("erasure", Self.hold(dispense))
            let duplicate = try await hospital.put(
                "Patient", "old",
                #","link":[{"type":"replaced-by","other":{"reference":"Patient/ada"}}]"#)
            try await stage.officer.stamp("erasure", Self.hold(duplicate))
            let scope = { try await hospital.node.records.erasure.scope(.subject("ada")) }
            let patient = try #require(try await scope().first { $0.type == "Patient" }).record
            try stage.subscribe(stage.ada)
            try stage.subscribe(hospital.administrator, to: "ada")
            try stage.subscribe(hospital.administrator)
            try stage.subscribe(clinic.administrator, to: "\(patient)")
            let objection = try await stage.objectAndBreakGlass()

            try await stage.officer.keepNothing()
            let request = ErasureContractCommand.request(
                records: try await scope().map(\.record), ground: "patient-request", reason: nil)
            let id = try await stage.ada.stamp("erasure", request.bytes)
            #expect(try await stage.officer.get("/api/v1/erasures/\(id)/outcome").status == 409)
            try await stage.officer.stamp(
                "erasure",
                ErasureContractCommand.decide(id, approved: true, reason: "checked").bytes)

            let kept = try await outcome(id, stage).filter { $0.contains("retention schedule") }
            #expect(kept.count == 1 && kept.allSatisfy { $0.contains("Linden: 1 dispense") })
            try await stage.pharmacyOfficer.keepNothing()
            try await expectReceipts(id, stage)
            try await expectRemainders(id, objection, stage)
            try await expectOnlyTheClinicIsTold(id, stage)
            let subscriptions = hospital.node.subscriptions
            #expect(subscriptions.all(of: stage.ada.id).isEmpty)
            #expect(subscriptions.all(of: hospital.administrator.id).map(\.kept.patient) == [""])
            try await stage.network.eventually("the subscription to the copy ends") {
                clinic.node.subscriptions.all(of: clinic.administrator.id).isEmpty
            }

            try await expectAGuardianSeesNoList(id, stage)

            try await stage.pharmacyOfficer.stamp(
                "erasure", ErasureContractCommand.lift(hold, reason: "settled").bytes)
            try await clinic.erase(patient: "reed")
            let later = try await outcome(id, stage)
            #expect(later.count { $0.hasPrefix("receipt  Linden: destroyed 1 dispense") } == 2)
            for gone in ["remains  Linden: 1 dispense", "own registration", "copies of", "policy"] {
                #expect(!later.contains { $0.contains(gone) }, "\(gone): \(later)")
            }
            #expect(try await hospital.administrator.get("/fhir/Patient/\(linked)").status == 410)

            try await stage.network.stop(stage.insurer)
            let silent = try await outcome(id, stage)
            #expect(silent.contains { $0.hasPrefix("remains  Meridian: unknown") }, "\(silent)")
            #expect(silent.contains { $0.hasPrefix("receipt  Meridian: destroyed") })
        }
    }

    private static func hold(_ record: Identifier) -> [UInt8] {
        ErasureContractCommand.hold(records: [record], patients: false, reason: "lawsuit").bytes
    }

    private func settled(_ id: Digest, _ stage: Stage) async throws -> ErasureOutcome {
        try await stage.network.value("nothing is being erased any more") {
            let text = try await stage.officer.page("/api/v1/erasures/\(id)/outcome")
            let outcome = try JSONDecoder().decode(ErasureOutcome.self, from: Data(text.utf8))
            return outcome.isPending ? nil : outcome
        }
    }

    private func outcome(_ id: Digest, _ stage: Stage) async throws -> [String] {
        try await settled(id, stage).lines
    }

    /// The command saves a certificate for each receipt, and all verify offline.
    private func expectReceipts(_ id: Digest, _ stage: Stage) async throws {
        let outcome = try await settled(id, stage)
        let folder = try TestFolder()
        defer { withExtendedLifetime(folder) {} }
        try await ErasureCertificateCommand.parse([
            "\(id)", "--out", folder.path + "/cert", "--server", stage.hospital.url, "--wallet",
            stage.hospital.directory.administratorWallet,
        ]).run()
        let verifier = ErasureVerifier(
            trust: .genesis(stage.hospital.node.identity.genesis.bytes),
            contracts: Installation.contracts)
        var destroyed: [String: Int] = [:]
        for receipt in outcome.receipts {
            let suffix = receipt.erasure == "\(id)" ? "" : ".\(receipt.erasure.prefix(8))"
            let bytes = try Data(contentsOf: URL(filePath: folder.path + "/cert" + suffix))
            let proven = try await verifier.verify([UInt8](bytes))
            let holder = try #require(proven.holders.first { "\($0.member)" == receipt.member })
            guard !suffix.isEmpty else { continue }
            let records = Set(holder.receipt.versions.map(\.record))
            destroyed[receipt.memberName, default: 0] += records.count
        }
        // Files on a policy and a claim; those and the pharmacy's claim; a dispense, and a claim
        // with two responses and a file.
        #expect(destroyed == ["Hospital": 2, "Meridian": 3, "Linden": 5], "\(outcome.lines)")
        #expect(outcome.receipts.contains { $0.memberName == "Clinic" })
    }

    private func expectRemainders(_ id: Digest, _ objection: Digest, _ stage: Stage) async throws {
        let remains = try await outcome(id, stage).filter { $0.hasPrefix("remains") }
        let expected = [
            ("Linden: 1 dispense", "legal hold"), ("Linden: an encrypted memo", "400 days"),
            ("Meridian: its files on 1 other claim", "until the provider"),
            ("Clinic: its own registration", "only that member"),
            ("Hospital: any copies of", "until Clinic erases them"),
            ("Hospital: the linked registration Patient/old", "legal hold"),
            ("Hospital: the terms of consent rule \(objection)", "still in force"),
            ("Hospital: the patient's email address", "after a week"),
            ("Hospital: the identifier and birth date", "emergency access"),
            ("Hospital: audit events", "who read what"),
        ]
        for (what, reason) in expected {
            #expect(remains.contains { $0.contains(what) && $0.contains(reason) }, "\(what)")
        }
        #expect(remains.count == expected.count, "\(remains)")
        #expect(!remains.contains { $0.contains("Reed") || $0.contains("4711") })
        for person in [stage.ada, stage.officer] {
            let page = try await person.get("/erasures/\(id)")
            #expect(page.shows("What remains", "Linden: 1 dispense", "Separate certificate"))
        }
        #expect(try await stage.ada.get("/api/v1/erasures/\(id)/outcome").status == 403)
    }

    private func expectAGuardianSeesNoList(_ id: Digest, _ stage: Stage) async throws {
        var command = WirePeopleCommand()
        command.grantRole.person = stage.ada.id.bytes.field
        command.grantRole.role = "guardian"
        try await stage.hospital.administrator.stamp("people", Wire.encode(command))
        let page = try await stage.ada.get("/erasures/\(id)")
        #expect(page.shows("Other records may remain") && !page.shows("Linden"), "\(page.text)")
    }

    private func expectOnlyTheClinicIsTold(_ id: Digest, _ stage: Stage) async throws {
        try await stage.clinicOfficer.wait("/api/v1/inbox", for: "erased-elsewhere", "\(id)")
        let page = try await stage.clinicOfficer.get("/erasures/\(id)")
        #expect(page.shows("Hospital erased", "Patient/reed is kept until"), "\(page.text)")
        #expect(!page.shows("Linden") && !page.shows("Patient/old"))
        #expect(try await !stage.pharmacyOfficer.page("/api/v1/inbox").contains("erased-elsewhere"))
        #expect(try await stage.pharmacyOfficer.get("/erasures/\(id)").status == 404)
    }
}
