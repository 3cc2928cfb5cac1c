import AccessAudit
import AccessPolicy
import Contracts
import Identity
import LedgerCore
import LedgerRuntime
import SearchIndex
import Synchronization
import TestSupport
import Testing

@testable import BreakGlass
@testable import FeatureKit
@testable import Inbox
@testable import NodeSupport
@testable import NodeTestSupport
@testable import Notifications
@testable import RecordStore
@testable import Sharing
@testable import Vault
@testable import VaultSharing

import struct LedgerCore.Digest

extension EmergencyTests {
    /// A custodian takes a node's word where the ledger is silent, and no other's.
    @Test func onlyWhatTheNodeSignedOpensAnything() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        _ = try await hospital.create("Patient", Self.named("4713"))
        var event = WireBreakGlass()
        event.reason = "unconscious"
        event.custodian = hospital.member.bytes.field
        event.atMs = nodes.clocks.second()
        event.number = 1
        let glass = try BrokenGlass(
            event, Self.wanted("4713"), by: clinic.caller.person, evidence: .zero, tier: 2,
            at: clinic.node.identity, clinic.node.engine)
        let peers = try hospital.node.peers.nodes()
        let peer = try required(peers.first { $0.id == clinic.node.identity.node })
        let another = try required(peers.first { $0.id == hospital.node.identity.node })
        let desk = hospital.node.access.emergencies

        var forged = glass.signed
        forged.signature = [UInt8](repeating: 0, count: 64).field
        var redirected = glass.signed
        var terms = glass.terms
        terms.wanted.value = "4714"
        redirected.terms = Wire.encode(terms).field
        for (signed, node) in [(forged, peer), (redirected, peer), (glass.signed, another)] {
            let refused = #expect(throws: NodeError.self) { try desk.take([signed], from: node) }
            #expect(refused?.code == .forbidden)
        }
        // Whatever comes is read or refused, and nothing that was altered holds.
        var random = SeededGenerator(announcing: #function)
        let keys = try peer.stampKeys.map { try ParsedKey($0) }
        let bytes = Wire.encode(glass.signed)
        #expect(glass.holds(under: keys, hospital.node.engine))
        for _ in 0..<500 {
            let altered = random.mutated(bytes, changesMax: 3)
            guard altered != bytes,
                let signed = try? Wire.decode(
                    WireSignedGlass.self, from: altered, what: "emergency",
                    limitBytes: 3 * BrokenGlass.bytesMax),
                let read = try? BrokenGlass(signed)
            else { continue }
            #expect(!read.holds(under: keys, hospital.node.engine), "\(altered)")
        }

        let state = hospital.node.engine.state
        try desk.take([glass.signed], from: peer)
        #expect(try state.share(glass.id) == nil)
        // A forged one beside it changes nothing.
        try await TwoNodes.eventually("its signature suffices") {
            try? desk.take([forged, glass.signed], from: peer)
            return try state.share(glass.id) != nil
        }
        let kept = try hospital.records.vault.keystore.terms(required(Digest(glass.event.terms)))
        #expect(kept?.terms.patient.isEmpty == false)
        #expect(try FileSystem.names(in: hospital.node.configuration.directory.evidence).count == 1)
        // However many it makes up, they do not fill the disk here.
        event.number = 2
        let next = try BrokenGlass(
            event, Self.wanted("4713"), by: clinic.caller.person, evidence: .zero, tier: 2,
            at: clinic.node.identity, clinic.node.engine)
        _ = desk.silence.withLock { $0.take(RateLimiter.most, of: clinic.member, at: .now) }
        #expect(try !desk.keepEvidence(next, of: clinic.member))
        #expect(try desk.keepEvidence(glass, of: clinic.member))
        // That node never hands it in, and who looks after emergencies hears of it all the same.
        let officer = try await Speaking(.privacyOfficer, at: hospital)
        let request = AccessRequest(try officer.caller, purpose: .hoperat, workstation: "")
        let told = try await hospital.node.access.notices(for: request, sinceMs: nil)
        #expect(told.contains { $0.kind == .emergency && $0.about == "\(glass.id)" })
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Nobody sees a patient's records for a month since the clock was a month ahead.
    @Test func aClockThatWasAheadOpensNothingForLonger() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let node = try await TestNode(folder.path, clock: { clock.now() })
        let clinic = try SharingParty(node.node, node.caller)
        _ = try await clinic.create("Patient", Self.named("4716"))
        clock.set(30 * Self.dayMs)
        _ = try await Self.breakGlass(clinic, "4716")
        let person = clinic.caller.person
        let number = "4716"
        #expect(try Self.decide(clinic, number, person: person).isPermitted)
        clock.set(0)
        #expect(try !Self.decide(clinic, number, person: person).isPermitted)
        try await node.stop()
    }
}
