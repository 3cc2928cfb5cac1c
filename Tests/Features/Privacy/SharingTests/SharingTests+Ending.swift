import ClientKit
import Contracts
import Crypto
import Erasure
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Releases
import Sharing
import Testing
import Vault
@testable import VaultSharing
import struct LedgerCore.Digest

extension SharingTests {
    /// Its end stops reads at once; then the copies go, with a receipt, and what is shared
    /// otherwise comes again.
    @Test func aShareThatIsEndedLeavesNoCopies() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.name)
        let finding = try await hospital.create("Observation", Self.about("\(patient)"))
        let all = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Observation", finding)
        let some = try await hospital.share(
            "\(patient)", ["Observation/\(finding)"], with: clinic.member)
        try await hospital.end(all)
        let state = clinic.node.engine.state
        try await TwoNodes.eventually("the copies are purged") {
            try state.share(all)?.receipt.isEmpty == false
        }
        #expect(try await clinic.served("Patient", "\(patient)") == nil)
        #expect(try await clinic.count("Patient") == 0)
        _ = try await clinic.wait(for: "Observation", finding)
        let records = clinic.node.records
        let row = try records.row(named: "\(finding)", type: "Observation")
        try await hospital.end(some)
        try await TwoNodes.eventually("these are purged, too") {
            try state.share(some)?.receipt.isEmpty == false
        }
        // A search that found the copy just before leaves it out, and reports no damage.
        #expect(try await records.open([row], for: .rule).isEmpty)
        #expect(try await clinic.served("Observation", "\(finding)") == nil)
        // Its own care goes on under new keys.
        #expect(try await hospital.served("Observation", "\(finding)") != nil)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Nobody needs to end what ends by itself.
    @Test func aShareEndsWhenItsTimeIsUp() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.name)
        let untilMs = nodes.clocks.first() + 3_600_000
        let share = try await hospital.share(
            "\(patient)", with: clinic.member, untilMs: untilMs)
        _ = try await clinic.wait(for: "Patient", patient)
        nodes.clocks.set(firstMs: 3_600_001, secondMs: 3_600_001)
        #expect(try await clinic.served("Patient", "\(patient)") == nil)
        try await TwoNodes.eventually("the copies are purged") {
            try clinic.node.engine.state.share(share)?.receipt.isEmpty == false
        }
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// They need not be ended one by one.
    @Test func sharesEndWhenTheirRecipientLeaves() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.name)
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        _ = try await clinic.stamp("members", Act.strike(clinic.member), version: 3)
        for node in [hospital.node, clinic.node] {
            try await TwoNodes.eventually("the share is over") {
                try node.engine.state.share(share)?.isOver(atMs: TestNode.clock()) == true
            }
        }
        try await goesOn(hospital, besides: "\(patient)")
        try await nodes.stop()
    }
}
