import AccessAudit
import AccessPolicy
import CLIKit
import ClientKit
import Erasure
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Replication
import TestSupport
import Testing
import struct LedgerCore.Digest

/// What a certificate shows to somebody who has the genesis and nothing else.
@Suite("Erasure certificates", .features, .timeLimit(.minutes(5)))
struct ErasureCertificateTests {
    private static func reason(
        _ bytes: [UInt8], _ trust: ProofTrust, _ authority: TimestampAuthority? = nil
    ) async -> String? {
        do {
            _ = try await ErasureVerifier(
                trust: trust, contracts: Installation.contracts, authority: authority
            ).verify(bytes)
            return nil
        } catch let refusal as ErasureRefusal {
            return refusal.reason.rawValue
        } catch let refusal as ProofRefusal {
            return refusal.reason.rawValue
        } catch { return "\(error)" }
    }

    @Test func certificateVerifiesOfflineAndTamperingIsRefused() async throws {
        try await ErasureStage.with { stage in
            let (_, observations) = try await stage.patient()
            let (id, bytes) = try await stage.erase(.record("Observation/\(observations[0])"))
            let (_, others) = try await stage.erase(.record("Observation/\(observations[1])"))
            let trust = ProofTrust.genesis(stage.node.node.identity.genesis.bytes)
            let proven = try await ErasureVerifier(trust: trust, contracts: Installation.contracts)
                .verify(bytes)
            #expect(proven.id == id)
            #expect(proven.state.ground == "unlawful" && proven.state.reason == "checked")
            #expect(proven.holders.map(\.receipt.versions.count) == [2])
            #expect(proven.holders[0].receipt.providers.reduce(0) { $0 + $1.fragments.count } > 0)

            for place in [0, 40, bytes.count / 2, bytes.count - 1] {
                var altered = bytes
                altered[place] ^= 1
                #expect(await Self.reason(altered, trust) == "damaged")
            }
            let whole = try CertificateFile.read(bytes)
            let other = try CertificateFile.read(others)
            func refused(_ change: (inout WireErasureCertificate) -> Void) async -> String? {
                var certificate = whole
                change(&certificate)
                return await Self.reason(CertificateFile.bytes(certificate), trust)
            }
            #expect(await refused { _ in } == nil)
            #expect(await refused { $0.proof = other.proof } == "not-proven")
            #expect(await refused { $0.receipts = [] } == "receipt-missing")
            #expect(await refused { $0.receipts = other.receipts } == "receipt-invalid")
            #expect(await refused { $0.receipts[0].signature[3] ^= 1 } == "receipt-invalid")
            #expect(await refused { $0.proof = Data() } == "damaged")
            let stranger = try TestFolder()
            let elsewhere = try await TestNode(stranger.path + "/data")
            let genesis = elsewhere.node.identity.genesis.bytes
            try await elsewhere.stop()
            #expect(await Self.reason(bytes, .genesis(genesis)) == "genesis-not-trusted")
        }
    }

    @Test func holdersAttestationIsBoundToItsNonce() async throws {
        try await ErasureStage.with { stage in
            let (_, observations) = try await stage.patient()
            let (id, bytes) = try await stage.erase(.record("Observation/\(observations[0])"))
            let trust = ProofTrust.genesis(stage.node.node.identity.genesis.bytes)
            let holder = try await ErasureVerifier(trust: trust, contracts: Installation.contracts)
                .verify(bytes).holders[0]
            let nonce = Fresh.identifier()
            let answer = try await stage.node.node.certificates.answer(id, nonce: nonce)
            try holder.check(answer, nonce: nonce)
            #expect(throws: ErasureRefusal.self) {
                try holder.check(answer, nonce: Fresh.identifier())
            }
            var altered = answer
            altered[answer.count - 1] ^= 1
            #expect(throws: ErasureRefusal.self) { try holder.check(altered, nonce: nonce) }
        }
    }

    /// The access log is the only place where patients see who had their records erased.
    @Test func erasureIsRefusedIfItCannotBeAudited() async throws {
        try await ErasureStage.with { stage in
            let (_, observations) = try await stage.patient()
            let hospital = try SharingParty(stage.node.node, stage.node.caller)
            let lost = AccessTrail { _, _ in
                throw NodeError(.unavailable, "the journal of reads does not open")
            }
            let reader = try hospital.node.access.reader(
                hospital.reader.request, lost, hospital.records)
            let record = try #require(Identifier(hex: observations[0]))
            let act = ErasureContractCommand.request(
                records: [record], ground: "unlawful", reason: "checked")
            await #expect(throws: NodeError.self) {
                try await hospital.stamp("erasure", act.bytes, reader: reader)
            }
            #expect(await stage.problem("Observation", observations[0]) == nil)
        }
    }

    /// A backend that does not respond may still hold data, so the node signs nothing.
    @Test func unreachableBackendPreventsAttestation() async throws {
        let folder = try TestFolder()
        let stage = try await ErasureStage(folder.path + "/data")
        let (_, observations) = try await stage.patient()
        let (id, _) = try await stage.erase(.record("Observation/\(observations[0])"))
        let certificates = stage.node.node.certificates
        let place = stage.node.directory.path + "/providers/3"
        try FileManager.default.moveItem(atPath: place, toPath: place + ".away")
        try Data().write(to: URL(filePath: place))
        let error = await #expect(throws: NodeError.self) {
            try await certificates.answer(id, nonce: Fresh.identifier())
        }
        #expect(error?.code == .unavailable)
        #expect(error?.message.contains("backend 3") == true)
        try FileManager.default.removeItem(atPath: place)
        try FileManager.default.moveItem(atPath: place + ".away", toPath: place)
        _ = try await certificates.answer(id, nonce: Fresh.identifier())
        try await stage.node.stop()
    }

    /// With a timestamp authority, somebody outside says by when the ledger held it.
    @Test(
        .enabled(if: StampingAuthority.isThere, Comment(rawValue: StampingAuthority.absence)))
    func aTimestampSaysByWhenItWasDone() async throws {
        let folder = try TestFolder()
        let line = try TimestampLine()
        let plan = try line.plan(required: false)
        let stage = try await ErasureStage(folder.path + "/data", outside: line.transport) {
            $0.timestamps = plan
        }
        let node = stage.node.node
        let (_, observations) = try await stage.patient()
        func newest() -> UInt64 { node.timestamps.sizes(below: .max, atMost: 1).first ?? 0 }
        try await TwoNodes.eventually("what came before is stamped", seconds: 60) { newest() > 0 }
        let before = newest()
        let erased = try await stage.erase(.record("Observation/\(observations[0])"))
        var bytes = erased.certificate
        var whole = try CertificateFile.read(bytes)
        // The next stamp covers it; until then the certificate goes without.
        let end = ContinuousClock.now + .seconds(60)
        while !whole.hasStamped, ContinuousClock.now < end {
            try await Task.sleep(for: .milliseconds(50))
            bytes = try await node.certificates.certificate(erased.id)
            whole = try CertificateFile.read(bytes)
        }
        try #require(whole.hasStamped)

        let trust = ProofTrust.genesis(node.identity.genesis.bytes)
        let authority = try TimestampAuthority(pem: line.authority.root())
        let proven = try await ErasureVerifier(
            trust: trust, contracts: Installation.contracts, authority: authority
        ).verify(bytes)
        #expect(try #require(proven.stampedMs) + 60_000 > TestNode.clock())
        // Who names no authority believes none.
        #expect(
            try await ErasureVerifier(trust: trust, contracts: Installation.contracts).verify(bytes)
                .stampedMs == nil)

        func refused(_ change: (inout WireErasureCertificate) -> Void) async -> String? {
            var certificate = whole
            change(&certificate)
            return await Self.reason(CertificateFile.bytes(certificate), trust, authority)
        }
        #expect(await refused { _ in } == nil)
        let another = try TimestampAuthority(pem: line.authority.root("another"))
        #expect(await Self.reason(bytes, trust, another) == "timestamp-invalid")
        #expect(await refused { $0.stamped.path.append(Data(count: 32)) } == "timestamp-invalid")
        // A stamp over the log as it was before the erasure says nothing of it.
        let older = try #require(try node.timestamps.kept(before))
        let note = try ProofFile.read([UInt8](whole.proof)).checkpoint
        let size = try Checkpoint(note: String(decoding: note, as: UTF8.self)).size
        let path = try #require(try node.reader.tiles(size: size).consistency(from: before))
        let early = await refused {
            $0.stamped.note = Data(older.note)
            $0.stamped.response = Data(older.response)
            $0.stamped.path = path.map { Data($0.bytes) }
        }
        #expect(early == "timestamp-invalid")
        try await stage.node.stop()
    }

    /// What was asked for and not approved has no certificate.
    @Test func unapprovedErasureHasNoCertificate() async throws {
        try await ErasureStage.with { stage in
            let (_, observations) = try await stage.patient()
            let scope = try await stage.records.erasure.scope(
                .record("Observation/\(observations[0])"))
            let asked = try await stage.give(
                .request(records: scope.map(\.record), ground: "unlawful", reason: nil))
            #expect(asked.refusal == nil)
            await #expect(throws: NodeError.self) {
                try await stage.node.node.certificates.certificate(asked.id)
            }
            #expect(await stage.problem("Observation", observations[0]) == nil)
            #expect(
                try await stage.give(.decide(asked.id, approved: true, reason: "checked")).refusal
                    == nil)
            _ = try await stage.node.node.certificates.certificate(asked.id)
            #expect(await stage.problem("Observation", observations[0])?.code == .gone)
        }
    }
}
