import AccessAudit
import AccessPolicy
import BreakGlass
import ClientKit
import Consent
import Contracts
import FHIR
import FHIRSearch
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
@testable import Replication
import Testing

/// Access to shared copies while a node has no contact with a quorum.
@Suite("Copies while others are silent", .features, .timeLimit(.minutes(5)))
struct HearingTests {
    private static let name = #","name":[{"family":"Quetzal"}]"#
    private static let hourMs: Int64 = 3_600_000

    private static func search(_ party: SharingParty) async throws -> SearchPage {
        try await party.reader.search(
            try SearchQuery(type: "Patient", parameters: QueryString.pairs("name=quetzal")))
    }

    @Test func copiesAreSuspendedAfterAnHourOfflineUntilReconnected() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create(
            "Patient", Self.name + #","identifier":[{"value":"4711"}]"#)
        let own = try await clinic.create("Patient", Self.name)
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        // The clinic bears less silence than the network.
        var policy = WireBasisCommand()
        policy.policy.staleMs = UInt64(Self.hourMs / 4 * 3)
        try await Speaking(.privacyOfficer, at: clinic).stamp("basis", Wire.encode(policy))

        // Nothing is written for hours, and they hear of each other all the same.
        func pass(_ ms: Int64) { nodes.clocks.set(firstMs: ms, secondMs: ms) }
        pass(5 * Self.hourMs)
        for node in [hospital.node, clinic.node] {
            try await TwoNodes.eventually("they hear of each other") {
                node.finality.hearing.silence == nil
            }
        }

        nodes.link.isUp = false
        pass(5 * Self.hourMs + Self.hourMs / 2)
        #expect(try await clinic.served("Patient", "\(patient)") != nil)
        #expect(try await Self.search(clinic).versions.count == 2)
        pass(5 * Self.hourMs + Self.hourMs / 6 * 5)
        #expect(clinic.node.finality.hearing.silence == nil)
        await #expect(throws: NodeError.self) {
            try await clinic.served("Patient", "\(patient)")
        }
        pass(6 * Self.hourMs + Self.hourMs / 2)
        #expect(clinic.node.finality.hearing.silence != nil)
        let refused = await #expect(throws: NodeError.self) {
            try await clinic.served("Patient", "\(patient)")
        }
        #expect(refused?.code == .unavailable)
        #expect(refused?.message.contains("majority of the validators") == true)
        // What is one's own is read and found, and it is said that something is missing.
        #expect(try await clinic.served("Patient", "\(own)") != nil)
        let page = try await Self.search(clinic)
        #expect(page.versions.map(\.row.record) == [own] && page.withheld != nil)

        // A restart is no word of the others.
        try await nodes.stopSecond()
        try await nodes.startSecond()
        let again = try SharingParty(nodes.node, clinic.caller)
        await #expect(throws: NodeError.self) {
            try await again.served("Patient", "\(patient)")
        }
        // An emergency does not wait for that.
        var wanted = WireWantedPatient()
        wanted.value = "4711"
        wanted.setName("Quetzal")
        _ = try await again.node.access.emergencies.breakGlass(
            wanted, reason: "unconscious", at: nil,
            by: AccessRequest(again.caller, purpose: .etreat, workstation: ""))
        #expect(again.node.finality.hearing.silence != nil)
        #expect(try await again.served("Patient", "\(patient)") != nil)
        nodes.link.isUp = true
        try await TwoNodes.eventually("it hears of the others") {
            again.node.finality.hearing.silence == nil
        }
        #expect(try await again.served("Patient", "\(patient)") != nil)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Sensitive copies are suspended after half the time.
    @Test func sensitiveCopiesAreSuspendedEarlier() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let ada = try await Speaking(.patient, at: hospital)
        let patient = try await hospital.put("Patient", "41", ada.identifier)
        let sensitive = try await hospital.create(
            "Condition",
            #","subject":{"reference":"Patient/41"},"code":{"coding":"#
                + #"[{"system":"http://snomed.info/sct","code":"86406008"}]}"#)
        var consent = ConsentDraft()
        consent.grantee = clinic.member
        consent.provision.purposes = [PurposeOfUse.treat.rawValue]
        consent.provision.sensitivity = [Sensitivity.hiv.rawValue]
        let prepared = try await hospital.node.access.consents.prepare(
            consent, of: "41", by: ada.person)
        _ = try await ada.give(.open(prepared.command))
        _ = try await clinic.wait(for: "Condition", sensitive)

        nodes.link.isUp = false
        nodes.clocks.set(firstMs: Self.hourMs / 4 * 3, secondMs: Self.hourMs / 4 * 3)
        #expect(try await clinic.served("Patient", "\(patient)") != nil)
        let refused = await #expect(throws: NodeError.self) {
            try await clinic.served("Condition", "\(sensitive)")
        }
        #expect(refused?.code == .unavailable)
        nodes.link.isUp = true
        try await TwoNodes.eventually("it hears of the others") {
            clinic.node.finality.hearing.silence(atMostMs: 0, isSensitive: true) == nil
        }
        #expect(try await clinic.served("Condition", "\(sensitive)") != nil)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// With the two members of that checkpoint, one cosignature was a quorum; now there are four.
    @Test func cosigningAnOldCheckpointDoesNotRenewTheQuorumLease() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        try await nodes.agree()
        let finality = nodes.node.finality
        let hospital = nodes.first.node
        let old = try finality.newest()
        for name in ["third", "fourth"] { _ = try await nodes.third(name) }
        try await nodes.agree()
        nodes.link.isUp = false
        nodes.clocks.set(firstMs: 5 * Self.hourMs, secondMs: 5 * Self.hourMs)
        let line = try hospital.checkpoints.cosign(old, height: hospital.engine.head.tip.height)
        try finality.add(old.with(line))
        #expect(finality.hearing.silence != nil)
        try await nodes.stop()
    }

    /// A node that was off for a month may start with an old clock and no connection.
    @Test func copiesAreSuspendedWhileTheClockIsBehind() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.name)
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        nodes.link.isUp = false
        nodes.clocks.set(firstMs: 0, secondMs: -1_000 * Self.hourMs)
        await #expect(throws: NodeError.self) {
            try await clinic.served("Patient", "\(patient)")
        }
        nodes.clocks.set(firstMs: 0, secondMs: 0)
        #expect(try await clinic.served("Patient", "\(patient)") != nil)
        nodes.link.isUp = true
        #expect(try await nodes.stopAndVerify() == [])
    }
}
