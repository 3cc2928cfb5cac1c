import AccessAudit
import BreakGlass
import Contracts
import FeatureKit
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Testing

/// Emergencies at a node whose disk is nearly full.
@Suite("Emergencies without space", .features, .timeLimit(.minutes(5)))
struct EmergencySpaceTests {
    @Test func breakGlassAtAnotherMemberWorksOnAFullDisk() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", #","identifier":[{"value":"4721"}]"#)
        try await nodes.stopSecond()
        let freeBytes = try required(FileSystem.freeBytes(at: nodes.directory.path))
        try await nodes.startSecond(reserveBytes: freeBytes + freeBytes / 2)
        let again = try SharingParty(nodes.node, clinic.caller)
        try await nodes.connect()
        try await nodes.agree()
        let refused = await #expect(throws: NodeError.self) { try await again.create("Patient") }
        #expect(refused?.code == .storageFull)

        var wanted = WireWantedPatient()
        wanted.value = "4721"
        wanted.birthDate = "1980-05-17"
        let opened = try await again.node.access.emergencies.breakGlass(
            wanted, reason: "unconscious", at: hospital.member,
            by: AccessRequest(again.caller, purpose: .etreat, workstation: ""))
        #expect(opened.patients == ["Patient/\(patient)"])
        #expect(try await again.served("Patient", "\(patient)") != nil)
        #expect(try await nodes.stopAndVerify() == [])
    }
}
