@testable import AccessPolicy
@testable import Backup
import ClientKit
import Contracts
@testable import Erasure
import FHIR
@testable import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
@testable import NodeSupport
@testable import NodeTestSupport
import Proofs
@testable import RecordStore
@testable import Sharing
import Testing
@testable import Vault
@testable import VaultSharing
import struct LedgerCore.Digest

extension SharingMeetsTests {
    /// A partner that takes a question and never answers does not keep copies here that must go.
    @Test func aSilentPartnerHoldsUpNoPurge() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        nodes.link.isSilent = true
        try await TwoNodes.eventually("the clinic asks") { nodes.link.isWaitedFor }
        try await hospital.end(share)
        try await TwoNodes.eventually("the copies are purged") {
            try clinic.node.engine.state.share(share)?.receipt.isEmpty == false
        }
        nodes.link.isSilent = false
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// What took long is not made up for by a rest: somebody may wait for what comes next.
    @Test func aSlowPartnerIsSoonAskedAgain() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        nodes.link.isSilent = true
        try await TwoNodes.eventually("the clinic asks") { nodes.link.isWaitedFor }
        try await Task.sleep(for: .seconds(6))
        nodes.link.isSilent = false
        let finding = try await hospital.create("Observation", Self.about(patient))
        _ = try await clinic.wait(for: "Observation", finding)
        #expect(try await nodes.stopAndVerify() == [])
    }
}
