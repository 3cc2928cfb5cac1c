import AccessAudit
import AccessPolicy
import AuditReports
import BreakGlass
import ClientKit
import ChainStore
import Contracts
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
import Synchronization
import Testing

@Suite("Beginning with a snapshot", .features, .timeLimit(.minutes(5)))
struct SnapshotTests {
    @Test func newNodeBootstrapsFromASnapshotAndServesProofs() async throws {
        let stage = try await SnapshotStage.make()
        let nodes = stage.nodes
        let manifest = try stage.verify().summary.manifest
        #expect(manifest.firstBody > 0 && manifest.firstBody <= manifest.stateHeight)
        let joining = try await nodes.third()
        let directory = joining.directory
        try Data(stage.bytes).write(to: URL(filePath: directory.snapshot))
        try joining.finish(genesis: stage.genesis)

        let running = try await TwoNodes.open(directory, nodes.link, nodes.clocks)
        #expect(running.node.engine.head.tip.height >= manifest.stateHeight)
        #expect(try running.node.reader.block(manifest.firstBody - 1) == nil)
        try await TwoNodes.eventually("the third has the tail") {
            running.node.engine.head.tip.hash == nodes.first.node.engine.head.tip.hash
        }
        // The same state, entry for entry, and the same tree and log.
        let here = running.node.engine.state.store
        let there = nodes.first.node.engine.state.store
        for kind in [LedgerKind.state, .tile, .transaction, .membership] {
            #expect(try here.contentDigest(kind) == there.contentDigest(kind), "\(kind)")
        }
        try await proves(running, stage)
        try await refusesWhatItLacks(running, nodes, manifest)

        // What it exports is as good, though it has no old block.
        try await nodes.agree()
        let again = try await SnapshotStage.export(running.node)
        let report = try stage.verify(again)
        #expect(report.summary.manifest.height >= manifest.height)
        #expect(report.membership == (try stage.verify().membership) + 1)

        running.node.stop()
        try await running.work.value
        try running.node.close()
        let checked = try await DataVerifier(directory).run()
        #expect(checked.findings == [])
        #expect(checked.beginning?.firstBody == manifest.firstBody)
        // Without its state it is built again from the snapshot and the chain.
        try FileManager.default.removeItem(atPath: directory.state)
        let rebuilt = try await CairnNode.open(
            NodeConfiguration(directory: directory), clock: { nodes.clocks.second() })
        #expect(rebuilt.engine.head.tip.hash == running.node.engine.head.tip.hash)
        try rebuilt.close()
        #expect(try await DataVerifier(directory).run().findings == [])
        try await nodes.stop()
    }

    /// Its own record has a proof, with every admission since the genesis.
    private func proves(_ running: TwoNodes.Running, _ stage: SnapshotStage) async throws {
        try await TwoNodes.eventually("the third is connected") {
            running.node.follower?.status.isConnected == true
        }
        let written = try await running.node.records.create(
            type: "Patient", body: TestNode.patient("Third"),
            WriteRequest(caller: running.caller, reader: nil))
        let row = try #require(written.row)
        let proof = try await running.node.proofs.proof(of: row.record, version: nil, opening: true)
        let report = try ProofVerifier(trust: .genesis(stage.genesis), contracts: .standard).verify(
            proof)
        #expect(report.record == "\(row.record)")
        #expect(report.steps.contains { $0.value.hasSuffix("of 3 members") }, "\(report.steps)")
    }

    /// A transaction of before is known, and its bytes are with others: that is said.
    private func refusesWhatItLacks(
        _ running: TwoNodes.Running, _ nodes: TwoNodes, _ manifest: SnapshotManifest
    ) async throws {
        let old = try required(
            try nodes.first.node.reader.block(manifest.firstBody - 1).flatMap { block in
                try Submission(
                    bytes: try required(try Batch(bytes: block.batchBytes).submissions.first)
                )
                .transactions.first
            })
        #expect(old.intent.contract == "records")
        let error = #expect(throws: NodeError.self) {
            try running.node.reader.transaction(old.id)
        }
        #expect(error?.code == .gone, "\(String(describing: error))")
        // The list of break-glass accesses does without it.
        #expect(try running.node.access.emergencies.confirmation(of: old.id) == nil)
        // It cannot come again.
        #expect(try running.node.engine.state.store.transaction(old.id) != nil)
        let record = try required(RecordsCommand.writes(old.intent.command).first).record
        try await reportsReads(of: record, running, nodes)
    }

    /// Who reads a copy of it here can be looked at, though nobody can tell here who wrote it.
    private func reportsReads(
        of record: Identifier, _ running: TwoNodes.Running, _ nodes: TwoNodes
    ) async throws {
        let hospital = try SharingParty(nodes.first.node, nodes.first.caller)
        let laboratory = try SharingParty(running.node, running.caller)
        let share = try hospital.prepare("\(record)", with: laboratory.member)
        _ = try await hospital.stamp("sharing", share, nowMs: nodes.clocks.first())
        _ = try await laboratory.wait(for: "Patient", record)
        let subject = try running.node.subject(ofPatient: "\(record)")
        try await running.node.access.log.keep(
            AccessRequest(running.caller, purpose: .treat, workstation: "test"),
            [AccessNote(.opening, of: subject, nil)])
        #expect(try await running.node.insiderReport(sinceMs: 0).isEmpty)
    }

    /// Contract versions were activated before the snapshot's first full block. A proof needs only
    /// the header of the block before. A legal hold was placed too: it concerns records, not
    /// membership, and a node without the records cannot check it.
    @Test func proofsCoverActivationsBeforeTheSnapshot() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let node = try await TestNode(folder.path + "/node", clock: { clock.now() })
        func write(_ count: Int) async throws {
            for number in 0..<count {
                _ = try await node.node.records.create(
                    type: "Patient", body: TestNode.patient("Number \(number)"),
                    node.request())
            }
        }
        let held = try await node.node.records.create(
            type: "Patient", body: TestNode.patient("Held"), node.request())
        let officer = PeopleCommand.grantRole(
            person: try node.wallet().person, role: Role.privacyOfficer.rawValue)
        _ = try await TestNode.submit("people", officer.bytes, version: 1, at: node.node)
        let hold = ErasureContractCommand.hold(
            records: [try #require(held.row).record], patients: false, reason: "lawsuit")
        _ = try await TestNode.submit("erasure", hold.bytes, version: 1, at: node.node)
        var version = WireContractVersion()
        version.contract = "people"
        version.version = 5
        version.oldest = 2
        var command = WireMembersCommand()
        command.activate.versions = [version]
        command.activate.height = node.node.engine.head.tip.height + 3
        command.activate.release = "0.4.0"
        #expect(
            try await VersionTests.submit(
                command, [node.wallet()], to: node.node, as: node.caller) == nil)
        try await write(5)
        let begun = try #require(try node.node.engine.state.contracts().begun.first)
        clock.set(SnapshotStage.beyondWindowMs)
        try await write(3)
        let bytes = try await SnapshotStage.export(node.node)
        try await node.stop()
        let trust = ProofTrust.genesis(node.node.identity.genesis.bytes)
        _ = try SnapshotVerifier(trust: trust, contracts: .standard).verify(
            read: SnapshotParts.reader(bytes))

        let copy = try SnapshotStage.copy(
            of: node.directory, beginningWith: bytes, at: folder.path + "/from-snapshot")
        let other = try await CairnNode.open(
            NodeConfiguration(directory: copy), clock: { clock.now() })
        #expect(try other.reader.block(begun - 1) == nil)
        let proof = try await other.proofs.proof(ofState: StateKey.parameters.bytes)
        #expect(try ProofFile.read(proof).activations.count == 1)
        #expect(
            try ProofVerifier(trust: trust, contracts: .standard).verify(proof).state?.value != nil)
        try other.close()
    }

    /// A transaction's proof needs its whole submission. A copy for each of a few hundred
    /// transactions would make the snapshot too large to read.
    @Test func sharedSubmissionIsStoredOnceInASnapshot() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let node = try await TestNode(folder.path + "/node", clock: { clock.now() })
        let author = try Authoring(node)
        var random = SystemRandomNumberGenerator()
        let items = try (0..<60).map { _ in
            let person = Identifier(using: &random)
            return try author.people {
                $0.enrol.person.id = person.bytes.field
                $0.enrol.person.member = node.node.identity.member.bytes.field
            }
        }
        #expect(await author.submit(items).allSatisfy { $0 == nil })
        clock.set(SnapshotStage.beyondWindowMs)
        for number in 0..<3 {
            _ = try await node.node.records.create(
                type: "Patient", body: TestNode.patient("New \(number)"), node.request())
        }
        let bytes = try await SnapshotStage.export(node.node)
        try await node.stop()
        let light = try SnapshotParts(bytes).blocks.flatMap(\.membership)
        let whole = light.filter { $0.submission.count > Digest.size }
        #expect(light.count >= 60 && whole.count < 20)

        let trust = ProofTrust.genesis(node.node.identity.genesis.bytes)
        let report = try SnapshotVerifier(trust: trust, contracts: .standard).verify(
            read: SnapshotParts.reader(bytes))
        #expect(report.membership >= 60)
        let copy = try SnapshotStage.copy(
            of: node.directory, beginningWith: bytes, at: folder.path + "/from-snapshot")
        let other = try await CairnNode.open(
            NodeConfiguration(directory: copy), clock: { clock.now() })
        let proof = try await other.proofs.proof(ofState: StateKey.parameters.bytes)
        let kept = try other.reader.membership(at: other.reader.membershipPlaces())
        #expect(kept.count == report.membership)
        #expect(
            try ProofVerifier(trust: trust, contracts: .standard).verify(proof).state?.value != nil)
        try other.close()
    }

    /// A file that was put there unchecked is checked again, and what is wrong with it is told.
    @Test func aBadSnapshotInPlaceStopsTheStart() async throws {
        let stage = try await SnapshotStage.make()
        let joining = try await stage.nodes.third()
        var parts = try SnapshotParts(stage.bytes)
        parts.entries[2].value[0] ^= 1
        try Data(parts.bytes).write(to: URL(filePath: joining.directory.snapshot))
        try joining.finish(genesis: stage.genesis)
        let error = await #expect(throws: NodeError.self) {
            _ = try await CairnNode.open(
                NodeConfiguration(directory: joining.directory), clock: { TestNode.clock() })
        }
        #expect(error?.message.contains("state-mismatch") == true, "\(String(describing: error))")
        try await stage.nodes.stop()
    }

    /// A node that begins with a snapshot made among writes comes to the same blocks.
    @Test func isMadeWhileWritesGoOn() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/busy")
        let genesis = node.node.identity.genesis.bytes
        let writing = Writing()
        let first = node.node.engine.head.tip.height
        let bytes = try await withThrowingTaskGroup(of: Void.self) { group in
            defer { writing.end() }
            for writer in 0..<8 {
                group.addTask {
                    var number = 0
                    while !writing.isOver {
                        number += 1
                        _ = try await node.node.records.create(
                            type: "Patient",
                            body: TestNode.patient("Busy \(writer) \(number)"),
                            node.request())
                    }
                }
            }
            try await TwoNodes.eventually("the writes have begun") {
                node.node.engine.head.tip.height > first + 2
            }
            let bytes = try await SnapshotStage.export(node.node)
            writing.end()
            try await group.waitForAll()
            return bytes
        }
        let manifest = try SnapshotVerifier(trust: .genesis(genesis), contracts: .standard)
            .verify(read: SnapshotParts.reader(bytes)).summary.manifest
        #expect(manifest.stateHeight > first)
        let newest = try #require(try node.node.reader.block(manifest.height))
        try await node.stop()
        // The copy keeps the vault, since it indexes the node's own records.
        let copy = try SnapshotStage.copy(
            of: node.directory, beginningWith: bytes, at: folder.path + "/from-snapshot")
        let other = try await CairnNode.open(
            NodeConfiguration(directory: copy), clock: { TestNode.clock() })
        #expect(other.recoveredBlocks == Int(manifest.height - manifest.stateHeight))
        let tip = other.engine.head.tip
        #expect(tip.height == manifest.height && tip.hash == newest.hash)
        try other.close()
    }

    /// The root arrives in a later block. A node that starts from the snapshot reaches that root
    /// without having seen the writes that it covers.
    @Test func snapshotIsValidWhileItsStateRootIsPending() async throws {
        let folder = try TestFolder()
        // By a running clock, a seal ends a second after it began, and a write may take longer.
        let nowMs = Mutex(TestNode.clock())
        let node = try await TestNode(folder.path + "/busy", clock: { nowMs.withLock { $0 } })
        let verifier = SnapshotVerifier(
            trust: .genesis(node.node.identity.genesis.bytes), contracts: .standard)
        let bytes = try await betweenTwoSteps(node) { nowMs.withLock { $0 += 1_000 } }
        let manifest = try verifier.verify(read: SnapshotParts.reader(bytes)).summary.manifest
        try #require(manifest.rootHeight > manifest.stateHeight)
        let block = try #require(try node.node.reader.block(manifest.stateHeight))
        #expect(try Batch(bytes: block.batchBytes).seal == .begin)
        // It may carry the root of the seal before, and none of its own state.
        let header = try #require(try node.node.reader.header(manifest.stateHeight))
        #expect(header.stateRoot == nil || header.stateLag > 0)

        let newest = try #require(try node.node.reader.block(manifest.height))
        let member = StateKey.member(node.node.identity.member).bytes
        // The same node without what it knew of the ledger.
        try await node.stop()
        let copy = try SnapshotStage.copy(
            of: node.directory, beginningWith: bytes, at: folder.path + "/from-snapshot")
        let other = try await CairnNode.open(
            NodeConfiguration(directory: copy), clock: { TestNode.clock() })
        let tip = other.engine.head.tip
        #expect(tip.height == manifest.height && tip.hash == newest.hash)
        // The state that it began with can be shown, and none before it.
        let maker = StateProofMaker(reader: other.reader)
        let made = try await maker.proof(key: member, .at(manifest.stateHeight))
        #expect(made.header.height == manifest.rootHeight && made.proof.isPresent)
        let before = manifest.stateHeight - 1
        let error = await #expect(throws: NodeError.self) {
            _ = try await maker.proof(key: member, .at(before))
        }
        #expect(error?.code == .gone)
        try other.close()
        // Of what was written after the snapshot the folder has the content alone.
        let checked = try await DataVerifier(copy).run()
        #expect(checked.beginning?.stateHeight == manifest.stateHeight)
        let ledger = ["genesis", "chain", "ledger", "snapshot", "state"]
        #expect(checked.findings.filter { ledger.contains($0.part) } == [])
    }

    /// Writes as much as begins a seal, asks for a snapshot, and writes on until it is made.
    private func betweenTwoSteps(_ node: TestNode, passSecond: () -> Void) async throws -> [UInt8] {
        func beginSeal() async throws {
            let entry = String(decoding: TestNode.patient("Many"), as: UTF8.self)
            let entries = [String](
                repeating: #"{"resource":\#(entry),"request":{"method":"POST","url":"Patient"}}"#,
                count: 400)
            let all = entries.joined(separator: ",")
            let bundle = #"{"resourceType":"Bundle","type":"transaction","entry":[\#(all)]}"#
            _ = try await BundleProcessor(node.node.records, node.request()).process(
                Array(bundle.utf8))
            let written = node.node.engine.head.tip.height
            passSecond()
            try await TwoNodes.eventually("a seal is begun") {
                node.node.engine.head.tip.begun?.height ?? 0 > written
            }
        }
        try await beginSeal()
        let made = Writing()
        return try await withThrowingTaskGroup(of: [UInt8].self) { group in
            group.addTask {
                defer { made.end() }
                return try await SnapshotStage.export(node.node)
            }
            try await Task.sleep(for: .milliseconds(300))
            while !made.isOver {
                try await beginSeal()
                try await Task.sleep(for: .milliseconds(100))
            }
            return try await group.next() ?? []
        }
    }
}

/// Whether writers are to stop.
private final class Writing: Sendable {
    private let over = Mutex(false)

    var isOver: Bool { over.withLock { $0 } }

    func end() { over.withLock { $0 = true } }
}
