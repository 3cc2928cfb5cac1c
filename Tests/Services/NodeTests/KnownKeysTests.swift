import AccessAudit
import Backup
import BreakGlass
import CLIKit
import ClientKit
import Contracts
import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Proofs
import RecordStore
import Replication
import StandardContracts
import Testing

/// Key rotation on two members' nodes while both are in use.
@Suite("Keys that others know a node by", .features, .timeLimit(.minutes(5)))
struct KnownKeysTests {
    private static let kinds = NodeKeys.Kind.allCases.filter(\.isOnLedger)

    private func write(_ node: CairnNode, _ request: WriteRequest) async throws -> Identifier {
        let written = try await node.records.create(
            type: "Patient", body: TestNode.patient("Kept"), request)
        return try #require(written.row).record
    }

    /// Proofs of all records hold, offline.
    private func prove(_ records: [Identifier], at node: CairnNode) async throws {
        let trust = ProofTrust.genesis(node.identity.genesis.bytes)
        for record in records {
            let proof = try await node.proofs.proof(of: record, version: nil, opening: true)
            let report = try ProofVerifier(trust: trust, contracts: .standard).verify(proof)
            #expect(report.record == "\(record)")
        }
    }

    /// A member can put another one's key beside its own node: certificates say whose they are.
    private func claimKey(of second: CairnNode, at first: CairnNode) async throws {
        var command = WireMembersCommand()
        command.replaceKey.node = first.identity.node.bytes.field
        command.replaceKey.key.transport =
            try SigningKey.p256(second.identity.keys.transport).publicKey().wire
        _ = try await TestNode.submit(
            "members", Wire.encode(command), version: KeyRenewal.Need.version, at: first)
        let shown = try second.identity.certificates(hosts: ["localhost"], clock: TestNode.clock)
        let peer = try await first.peers.peer(certificate: shown.current.certificate, at: Date())
        #expect(peer.id == second.identity.node)
    }

    @Test func bothNodesSurviveKeyRotationAndANewNodeCatchesUp() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let first = nodes.first.node
        let second = nodes.node
        var records = (
            first: [try await write(first, nodes.first.request())],
            second: [try await write(second, nodes.request())]
        )
        func writeAll() async throws {
            records.first.append(try await write(first, nodes.first.request()))
            records.second.append(try await write(second, nodes.request()))
        }
        for (node, before) in [(first, first.identity.keys), (second, second.identity.keys)] {
            try await TestNode.replace(KnownKeysTests.kinds, at: node, nodes.clocks)
            let keys = node.identity.keys
            #expect(keys.stampKeyId != before.stampKeyId)
            #expect(keys.transport.rawRepresentation != before.transport.rawRepresentation)
            #expect(keys.checkpoint.rawRepresentation != before.checkpoint.rawRepresentation)
            #expect(keys.sealing.seedRepresentation != before.sealing.seedRepresentation)
            #expect(keys.next.isEmpty && node.secrets.problem == nil)
            try await writeAll()
        }
        try await nodes.agree()
        try await prove(records.first, at: first)
        try await prove(records.second, at: second)
        // The leader signs old blocks with the keys that it had.
        let joining = try await nodes.third()
        try joining.finish(genesis: first.identity.genesis.bytes)
        let third = try await TwoNodes.open(joining.directory, nodes.link, nodes.clocks)
        try await TwoNodes.eventually("the third has all") {
            third.node.follower?.status.isConnected == true
                && third.node.engine.head.tip.hash == first.engine.head.tip.hash
        }
        third.node.stop()
        try await third.work.value
        try third.node.close()
        try await claimKey(of: second, at: first)

        try await nodes.stopSecond()
        try await nodes.startSecond()
        try await nodes.connect()
        records.second.append(try await write(nodes.node, nodes.request()))
        try await prove(records.second, at: nodes.node)
        try await nodes.stop()
        for directory in [nodes.first.directory, nodes.directory] {
            #expect(try await DataVerifier(directory).run().findings == [])
        }
    }

    /// The key of a share is signed once, and that signature ends with the key that made it.
    @Test func sharingContinuesAfterSigningKeyRotation() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        try await TestNode.replace([.stamp], at: hospital.node, nodes.clocks)
        let finding = try await hospital.create(
            "Observation",
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#)
        _ = try await clinic.wait(for: "Observation", finding)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Whoever keeps the records may hear of an emergency after the node has another key.
    @Test func anEmergencyIsAskedForUnderTheNewStampKey() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await clinic.create("Patient", #","identifier":[{"value":"4711"}]"#)
        nodes.link.isUp = false
        var wanted = WireWantedPatient()
        wanted.value = "4711"
        wanted.birthDate = "1980-05-17"
        let opened = try await hospital.node.access.emergencies.breakGlass(
            wanted, reason: "unconscious", at: clinic.member,
            by: AccessRequest(hospital.caller, purpose: .etreat, workstation: ""))
        #expect(opened.patients == [])
        try await TestNode.replace([.stamp], at: hospital.node, nodes.clocks)
        nodes.link.isUp = true
        _ = try await hospital.wait(for: "Patient", patient)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Somebody else's transport key, put on the ledger as one's own, keeps nobody out.
    @Test func aNodeIsNotKnownByItsKeyAlone() async throws {
        let nodes = try await TwoNodes()
        let first = nodes.first.node
        let second = nodes.node
        var command = WireMembersCommand()
        command.replaceKey.node = first.identity.node.bytes.field
        command.replaceKey.key.transport = try SigningKey.p256(second.identity.keys.transport)
            .publicKey().wire
        _ = try await TestNode.submit(
            "members", Wire.encode(command), version: KeyRenewal.Need.version, at: first)
        let certificate = try second.identity.certificates(
            hosts: ["localhost"], clock: TestNode.clock
        ).current.certificate
        let peer = try await first.peers.peer(certificate: certificate, at: Date())
        #expect(peer.id == second.identity.node)
        // Having been valid once does not make it so at other times.
        for time in [Date.distantPast, .distantFuture] {
            await #expect(throws: PeerRefusal.self) {
                try await first.peers.peer(certificate: certificate, at: time)
            }
        }
        try await nodes.stop()
    }

    /// Keys from before the change are of no use to the node: it says so, and takes nothing.
    @Test func olderKeysAreNoticed() async throws {
        let folder = try TestFolder()
        let clocks = TwoNodes.Clocks()
        var node = try await TestNode(folder.path, clock: { clocks.first() })
        let before = try Data(contentsOf: URL(filePath: node.directory.nodeKeys))
        try await TestNode.replace([.stamp], at: node.node, clocks)
        try await node.stop()
        let after = try Data(contentsOf: URL(filePath: node.directory.nodeKeys))
        try before.write(to: URL(filePath: node.directory.nodeKeys))
        node = try await TestNode(folder.path, clock: { clocks.first() })
        #expect(node.node.engine.held?.message.contains("lacks the signing key") == true)
        await #expect(throws: NodeError.self) { try await write(node.node, node.request()) }
        try await node.stop()
        try after.write(to: URL(filePath: node.directory.nodeKeys))
        node = try await TestNode(folder.path, clock: { clocks.first() })
        _ = try await write(node.node, node.request())
        try await node.stop()
    }

    /// A node that follows says so once it has caught up: with an old checkpoint key its
    /// cosignatures count for nothing, and of two members nothing becomes final.
    @Test func aFollowersOlderKeysAreNoticed() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let file = URL(filePath: nodes.directory.nodeKeys)
        let before = try Data(contentsOf: file)
        let kinds = [NodeKeys.Kind.sealing, .checkpoint]
        try await TestNode.replace(kinds, at: nodes.node, nodes.clocks)
        #expect(nodes.node.unknownKeys == nil)
        try await nodes.stopSecond()
        try before.write(to: file)
        try await nodes.startSecond()
        try await TwoNodes.eventually("it says which") {
            nodes.node.unknownKeys?.message.contains("sealing, checkpoint") == true
        }
        try await TestNode.replace(kinds, at: nodes.node, nodes.clocks)
        #expect(nodes.node.unknownKeys == nil)
        try await nodes.stop()
    }

    /// What was erased stays so, with keys of a backup from before the node had another one.
    @Test func anOlderBackupLearnsWhatWasErasedSince() async throws {
        let folder = try TestFolder()
        let stage = try await ErasureStage(folder.path + "/data")
        let node = stage.node
        let kept = try await stage.create("Patient")
        let erased = try await stage.create("Patient")
        let copy = folder.path + "/copy"
        let keys = folder.path + "/keys"
        _ = try await BackupWriter(
            of: node.directory, to: copy, keys: keys, features: Installation.current,
            clock: TestNode.clock
        )
        .run(passphrase: "backup", cost: .minimum)
        let before = node.node.identity.keys.stampKeyId
        let renewal = KeyRenewal(.stamp, in: node.directory)
        try renewal.ask()
        try await TwoNodes.eventually("it asks") { renewal.need != nil }
        let need = try #require(renewal.need)
        _ = try await TestNode.submit("members", need.command, version: 3, at: node.node)
        try await TwoNodes.eventually("it has another key") {
            node.node.identity.keys.stampKeyId != before
        }
        let certificate = try await stage.erase(.record("Patient/\(erased)")).certificate
        try await node.stop()

        func restore(_ name: String, _ keys: String) async throws -> DataDirectory {
            let directory = DataDirectory("\(folder.path)/\(name)")
            _ = try await Restore(
                from: copy, keys: keys, to: directory, features: Installation.current
            )
            .run(passphrase: "backup")
            return directory
        }
        let restored = try await TestNode(try await restore("restored", keys).path)
        #expect(
            try await !restored.node.records.read(type: "Patient", id: kept, for: .rule).content
                .isEmpty)
        await #expect(throws: NodeError.self) {
            try await restored.node.records.read(type: "Patient", id: erased, for: .rule)
        }
        try await restored.stop()
        // With newer keys the ledger in there knows only the one before, and takes it.
        _ = try await BackupWriter(
            of: node.directory, to: folder.path + "/newer", keys: keys + "-newer",
            features: Installation.current, clock: TestNode.clock
        ).run(passphrase: "backup", cost: .minimum)
        let newer = try await TestNode(try await restore("older", keys + "-newer").path)
        #expect(newer.node.identity.keys.stampKeyId == before)
        _ = try await write(newer.node, newer.request())
        try await newer.stop()
        // Without its certificate, the receipt has a key that the older ones do not know.
        let receipt = try #require(try CertificateFile.read(certificate).receipts.first)
        try Data(Wire.encode(receipt)).write(to: URL(filePath: copy + "/erased/by-hand"))
        let error = await #expect(throws: NodeError.self) { try await restore("again", keys) }
        #expect(error?.code == .conflict)
    }
}
