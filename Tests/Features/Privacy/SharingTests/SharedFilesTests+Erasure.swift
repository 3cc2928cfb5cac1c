import ClientKit
import Contracts
@testable import Erasure
@testable import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
@testable import Sharing
import Testing
@testable import Vault
@testable import VaultSharing
import struct LedgerCore.Digest

extension SharedFilesTests {
    /// Hands over what one share brings, until a part of a file is there.
    private static func begin(
        _ share: Digest, from hospital: SharingParty, to clinic: SharingParty
    ) async throws {
        let receiver = clinic.node.sharing.receiver
        let peer = try required(
            hospital.node.peers.nodes().first { $0.member == clinic.member })
        while receiver.arriving[share] == nil {
            var progress = try receiver.progress(for: hospital.member)
            progress.shares.removeAll { $0.share != share.bytes.field }
            let batch = try await hospital.node.sharing.sender.answer(
                Wire.encode(progress), to: peer)
            _ = try await receiver.take(batch, from: hospital.member)
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// The keys of what has come by then are nowhere but in memory. They go before the member says
    /// that it has nothing.
    @Test func aFileThatIsErasedOnItsWayLeavesNoKey() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        var grant = WirePeopleCommand()
        grant.grantRole.person = hospital.wallet.person.bytes.field
        grant.grantRole.role = Role.privacyOfficer.rawValue
        _ = try await hospital.stamp("people", Wire.encode(grant))
        let patient = try await hospital.create("Patient")
        // Three packs.
        let file = try await Self.write([UInt8](repeating: 7, count: 17 << 20), at: hospital)
        let document = try await Self.document(file, of: patient, at: hospital)

        // Nothing comes but by hand.
        nodes.link.isSilent = true
        let all = try await hospital.share("\(patient)", with: clinic.member)
        let some = try await hospital.share(
            "\(patient)", ["DocumentReference/\(document)"], with: clinic.member)
        let receiver = clinic.node.sharing.receiver
        for share in [all, some] { try await Self.begin(share, from: hospital, to: clinic) }
        // One at a time, or a partner could take all memory.
        #expect(receiver.arriving[all] == nil)

        let act = ErasureContractCommand.request(
            records: [document, file], ground: "unlawful", reason: "checked")
        let id = try await hospital.stamp("erasure", act.bytes)
        let state = hospital.node.engine.state
        try await TwoNodes.eventually("both members have reported") {
            try state.erasure(id)?.standing == .done
        }
        #expect(receiver.arriving.isEmpty)
        nodes.link.isSilent = false
        #expect(try await nodes.stopAndVerify() == [])
    }
}
