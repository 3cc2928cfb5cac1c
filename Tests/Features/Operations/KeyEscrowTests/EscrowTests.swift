@testable import Backup
import CLIKit
import Crypto
import FeatureKit
import Foundation
import Identity
@testable import KeyEscrow
import LedgerCore
import LedgerRuntime
@testable import NodeSupport
@testable import NodeTestSupport
import Proofs
import RecordStore
import Testing
import Vault
@testable import VaultSharing
import struct LedgerCore.Digest

/// A member's keys in escrow with three others: who can recover them, and what stays erased.
@Suite("Escrow", .features, .timeLimit(.minutes(5)))
struct EscrowTests {
    private func backup(_ stage: EscrowStage, to target: String) async throws {
        _ = try await BackupWriter(
            of: stage.owner.configuration.directory, to: target, keys: "",
            features: Installation.current, clock: { TestNode.clock() }
        ).runEscrowed()
    }

    /// The holders' log still has the rows from before an erasure, but their keys open none.
    private func expectNoKey(
        of locator: Identifier, in keys: String, _ passphrase: String, _ earlierBytes: UInt64
    ) throws {
        let directory = DataDirectory(keys + ".opened")
        let (sealed, file) = try KeysBackup.read(keys)
        try Restore(from: directory.path, keys: keys, to: directory, features: [])
            .restoreKeys(sealed, file, passphrase, to: directory)
        let root = try NodeKeys.read(directory.nodeKeys).storageRoot
        let keystore = try Keystore(
            path: directory.keyrings, keys: StorageKeys(root: root, earlier: []))
        defer { keystore.close() }
        let whole = try #require(try KeyRowLog.Reference.read(keys, passphrase: passphrase))
        let length = withUnsafeBytes(of: earlierBytes.bigEndian) { [UInt8]($0) }
        try KeyRowLog.Reference(Array(whole.bytes.dropLast(length.count)) + length, in: keys)
            .replay(KeyRowLog.path(beside: keys), into: keystore.store)
        #expect(try keystore.keeps(locator))
        #expect(throws: VaultError.self) { try keystore.slot(locator) }
    }

    @Test func twoOfThreeHoldersRecoverAllButErasedRecords() async throws {
        let stage = try await EscrowStage()
        let kept = try await stage.patient("Kept")
        let erased = try await stage.patient("Erased")
        try await stage.set()
        let copy = stage.nodes.folder.path + "/copy"
        try await backup(stage, to: copy)
        try await TwoNodes.eventually("all have only the backup's log") {
            try stage.files.state()?.settled == 3
        }
        let before = try #require(try stage.files.state())
        let locator = try stage.owner.records.row(named: "Patient/\(erased)", type: nil).locator
        let earlierBytes = try FileStream(reading: firstHoldersLog(stage)).size
        try await stage.erase(erased)
        #expect(try stage.files.hasEndedOlder())
        try await TwoNodes.eventually("all have the newer keys") {
            try stage.files.state()?.settled == 3
        }
        let after = try #require(try stage.files.state())
        #expect(after.deposit != before.deposit)
        for index in 0..<3 {
            // The older one is nowhere.
            let id = try #require(Identifier(after.deposit))
            let names = ["\(id).keys", "\(id).part", "\("\(id)".prefix(16)).rows"]
            #expect(try stage.deposits(index) == names.sorted())
        }
        // The backup does not know what was erased since: the keys alone keep it away.
        try? FileManager.default.removeItem(atPath: copy + "/erased")
        try await stage.stopOwner()

        var recovery = try EscrowRecovery(backup: copy, key: .generate())
        #expect(recovery.owner == stage.owner.identity.member)
        for index in 0..<3 {
            #expect(try !recovery.take(stage.ask(index, recovery.request), from: "\(index)"))
        }
        try await stage.release(2, to: recovery.keyName)
        #expect(try recovery.take(stage.ask(2, recovery.request), from: "2"))
        #expect(try recovery.found() == nil)
        try await stage.release(0, to: recovery.keyName)
        #expect(try recovery.take(stage.ask(0, recovery.request), from: "0"))
        let found = try #require(try recovery.found())
        #expect(found.holders == ["0", "2"] && recovery.altered == [])
        let keys = stage.nodes.folder.path + "/recovered-keys"
        try await recovery.fetch(found, to: keys) { holder, request in
            try stage.holder(Int(holder) ?? 1).escrowHoldings.piece(request)
        }
        try expectNoKey(of: locator, in: keys, KeysBackup.passphrase(found.secret), earlierBytes)
        let directory = DataDirectory(stage.nodes.folder.path + "/restored")
        _ = try await recovery.restore(
            found, from: copy, keys: keys, to: directory, features: Installation.current)

        let restored = try await TwoNodes.open(directory, stage.nodes.link, stage.nodes.clocks)
        try await TwoNodes.eventually("it knows what was erased") {
            restored.node.sealedRecords == nil
        }
        let read = try await restored.node.records.read(type: "Patient", id: kept, for: .rule)
        #expect(String(decoding: read.content, as: UTF8.self).contains("Kept"))
        await #expect {
            try await restored.node.records.read(type: "Patient", id: erased, for: .rule)
        } throws: {
            ($0 as? NodeError)?.code == .gone
        }
        restored.node.stop()
        try await restored.work.value
        try restored.node.close()
        try await stage.stop()
        let report = try await DataVerifier(directory).run()
        #expect(report.isSound, "\(report.findings)")
    }

    private func firstHoldersLog(_ stage: EscrowStage) throws -> String {
        let log = try #require(try stage.deposits(0).first { $0.hasSuffix(".rows") })
        let escrow = stage.holder(0).configuration.directory.escrow
        return "\(escrow)/\(stage.owner.identity.member)/\(log)"
    }

    /// So is one that contradicts the others. The remaining holders suffice.
    @Test func holderThatAltersItsShareIsIdentified() async throws {
        let stage = try await EscrowStage()
        _ = try await stage.patient("Kept")
        try await stage.set()
        var plan = try #require(try stage.files.plan())
        plan.holders = EscrowStage.urls
        let network = stage.owner.identity.genesis.digest
        var recovery = EscrowRecovery(plan: plan, network: network, key: try .generate())
        for index in 0..<3 { try await stage.release(index, to: recovery.keyName) }
        var answer = try Wire.decode(
            WireEscrowAnswer.self, from: try stage.ask(1, recovery.request), what: "answer",
            limitBytes: 1 << 20)
        let whole = answer
        answer.deposits[0].sealed[1_130] ^= 1
        #expect(try recovery.take(Wire.encode(answer), from: "1"))
        #expect(recovery.altered == ["1"])
        #expect(try recovery.take(stage.ask(0, recovery.request), from: "0"))
        #expect(try recovery.found() == nil)
        #expect(try recovery.take(stage.ask(2, recovery.request), from: "2"))
        #expect(try recovery.found()?.holders == ["0", "2"])

        // Its part is right, and it names another file.
        answer = whole
        answer.deposits[0].file[0] ^= 1
        #expect(try recovery.take(Wire.encode(answer), from: "1"))
        #expect(recovery.altered == ["1"])
        #expect(try recovery.found()?.holders == ["0", "2"])
        #expect(try recovery.take(Wire.encode(whole), from: "1"))
        #expect(recovery.altered == [])
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// A share is released only to the key named on the ledger, and only for deposits made before.
    @Test func shareReleaseCoversOneKeyAndNoLaterDeposit() async throws {
        let stage = try await EscrowStage()
        try await stage.set()
        let plan = try #require(try stage.files.plan())
        let network = stage.owner.identity.genesis.digest
        var recovery = EscrowRecovery(plan: plan, network: network, key: try .generate())
        var stranger = EscrowRecovery(plan: plan, network: network, key: try .generate())
        try await stage.release(0, to: recovery.keyName)
        #expect(try recovery.take(stage.ask(0, recovery.request), from: "0"))
        #expect(try !stranger.take(stage.ask(0, stranger.request), from: "0"))
        try await stage.set()
        #expect(try !recovery.take(stage.ask(0, recovery.request), from: "0"))
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// While one holder is away the others suffice; it gets its part when it is back. Nobody keeps
    /// anything once that has ended.
    @Test func aHolderThatWasAwayIsBroughtUpToDate() async throws {
        let stage = try await EscrowStage()
        try await stage.set()
        let first = try stage.deposits(1)
        stage.goesAway(1)
        try await stage.set()
        #expect(try stage.files.state()?.settled == 2)
        #expect(try stage.deposits(1) == first)
        #expect(try stage.deposits(0) != first)
        var recovery = EscrowRecovery(
            plan: try #require(try stage.files.plan()),
            network: stage.owner.identity.genesis.digest, key: try .generate())
        for index in 0..<2 {
            try await stage.release(index, to: recovery.keyName)
            _ = try recovery.take(stage.ask(index, recovery.request), from: "\(index)")
        }
        #expect(try recovery.found() == nil)
        #expect(recovery.outdated.map { $0.holder } == ["1"])
        stage.goesAway(nil)
        try await TwoNodes.eventually("the third has it, too") {
            try stage.files.state()?.settled == 3
        }
        #expect(try stage.deposits(1) == stage.deposits(0))
        _ = try stage.files.plan([], threshold: 0, nowMs: TestNode.clock())
        try await TwoNodes.eventually("it has ended") { try stage.files.plan() == nil }
        #expect(throws: (any Error).self) { try stage.deposits(0) }
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// Keys open what may not lie under another law: nobody gets any while such a holder is named.
    @Test func aHolderUnderAnotherLawIsRefused() async throws {
        let stage = try await EscrowStage()
        let file = URL(filePath: stage.owner.configuration.directory.providersFile)
        let folders = (1...6).map {
            #"{"name": "\#($0)", "directory": "providers/\#($0)", "jurisdiction": "DE"}"#
        }.joined(separator: ", ")
        try Data(#"{"residency": ["DE"], "providers": [\#(folders)]}"#.utf8).write(to: file)
        let plan = try stage.files.plan(EscrowStage.urls, threshold: 2, nowMs: TestNode.clock())
        try await TwoNodes.eventually("the plan is refused") {
            try stage.files.state()?.refusedMs == plan.wantedMs
        }
        #expect {
            try stage.files.wait(for: plan)
        } throws: {
            let error = $0 as? NodeError
            return error?.code == .conflict
                && error?.message.contains("the residency policy allows DE") == true
        }
        for index in 0..<3 { #expect(throws: (any Error).self) { try stage.deposits(index) } }

        try Data(#"{"providers": [\#(folders)]}"#.utf8).write(to: file)
        try await stage.set()
        let patient = try await stage.patient("Somebody")
        let holders = try await stage.owner.holders(ofPatient: patient)
        #expect(holders.map(\.has) == ["keys", "keys", "keys"])
        #expect(
            Set(holders.map(\.member)) == Set((0..<3).map { stage.holder($0).identity.member }))
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// While too few holders respond, the last complete deposit stays, however often keys change.
    @Test func depositsBelowTheThresholdDoNotEvictOlderOnes() async throws {
        let stage = try await EscrowStage()
        try await stage.set()
        let first = try stage.deposits(0)
        stage.goAway([1, 2])
        for _ in 0..<EscrowLimit.deposits + 2 {
            let wanted = try stage.files.want(
                try #require(try stage.files.plan()), nowMs: TestNode.clock())
            try await TwoNodes.eventually("newer ones are made") {
                try stage.files.state().map { $0.createdMs >= wanted.wantedMs } ?? false
            }
        }
        #expect(try stage.deposits(0) == first)
        stage.goAway([])
        try await TwoNodes.eventually("all have the newest") {
            try stage.files.state()?.settled == 3
        }
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// One holder cannot make up keys, though it names as many parts as it likes.
    @Test func oneHolderCannotForgeAThresholdOfShares() throws {
        var random = SystemRandomNumberGenerator()
        var plan = WireEscrowPlan()
        plan.owner = Identifier(using: &random).bytes.field
        plan.threshold = 2
        let own = try OfflineKey.generate()
        var recovery = EscrowRecovery(plan: plan, network: .zero, key: own)
        let request = try Wire.decode(
            WireEscrowRequest.self, from: recovery.request, what: "request",
            limitBytes: EscrowLimit.messageBytes)
        let key = try XWingMLKEM768X25519.PublicKey(rawRepresentation: request.key)
        let parts = try SplitSecret.split([1, 2, 3, 4], into: 3, threshold: 2)
        var deposit = WireEscrowDeposit()
        deposit.owner = plan.owner
        deposit.deposit = Identifier(using: &random).bytes.field
        deposit.threshold = 2
        deposit.parts = parts.map { Digest.sha256($0.bytes).bytes.field }
        deposit.file = Digest.zero.bytes.field
        let answers = try parts.map { part in
            deposit.number = UInt32(part.number)
            deposit.sealed = try EscrowSeal.seal(
                part.bytes, to: key, context: EscrowDraft.context(.zero, deposit)
            ).field
            return deposit
        }
        var answer = WireEscrowAnswer()
        answer.deposits = answers
        #expect(try recovery.take(Wire.encode(answer), from: "one"))
        #expect(try recovery.found() == nil)
        // From two they are what they are.
        answer.deposits = [answers[1]]
        #expect(try recovery.take(Wire.encode(answer), from: "two"))
        #expect(try recovery.found()?.holders == ["one", "two"])
        plan.threshold = 3
        var ofThree = EscrowRecovery(plan: plan, network: .zero, key: own)
        #expect(try ofThree.take(Wire.encode(answer), from: "two"))
        answer.deposits = [answers[0]]
        #expect(try ofThree.take(Wire.encode(answer), from: "one"))
        #expect(try ofThree.found() == nil)
    }

    /// A member that begins over and over leaves one unfinished file with a holder, not many.
    @Test func unfinishedDepositsDoNotAddUp() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let holdings = node.node.escrowHoldings
        var random = SystemRandomNumberGenerator()
        let owner = Identifier(using: &random)
        var last = owner
        for _ in 0..<3 {
            last = Identifier(using: &random)
            try holdings.take([1, 2, 3], at: 0, of: last, from: owner)
            try holdings.take([4], at: 3, of: last, from: owner)
        }
        let left = try FileManager.default.contentsOfDirectory(
            atPath: "\(node.directory.escrow)/\(owner)")
        #expect(left == ["\(last).keys"])
        try await node.stop()
    }

    /// After a restore the holders have older keys, and nothing here says which.
    @Test func aRestoredFolderDoesNotTakeOlderKeysForEnded() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let files = EscrowFiles(node.directory)
        #expect(try files.hasEndedOlder())
        _ = try files.plan(["a", "b", "c"], threshold: 2, nowMs: 1)
        #expect(try !files.hasEndedOlder())
        _ = try files.plan([], threshold: 0, nowMs: 1)
        #expect(try files.hasEndedOlder())
        try await node.stop()
    }

    @Test func tooFewHoldersAreRefused() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let files = EscrowFiles(node.directory)
        for (holders, threshold) in [
            (["a", "b"], 2), (["a", "b", "c"], 1), (["a", "b", "b"], 2),
        ] {
            #expect(throws: NodeError.self) {
                try files.plan(holders, threshold: threshold, nowMs: 1)
            }
        }
        #expect(try files.plan() == nil)
        try await node.stop()
    }

    @Test func anOfflineKeyOpensABackupThatNobodyElseDoes() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path + "/node")
        let id = try #require(
            try await node.node.records.create(
                type: "Patient", body: TestNode.patient("Kept"), node.request()
            ).row
        ).fhirID
        let key = try OfflineKey.generate()
        let copy = folder.path + "/copy"
        let keys = folder.path + "/keys"
        _ = try await BackupWriter(
            of: node.directory, to: copy, keys: keys, features: Installation.current,
            clock: { TestNode.clock() }
        )
        .run(offline: key.publicKey)
        try await node.stop()
        let directory = DataDirectory(folder.path + "/restored")
        let restore = Restore(from: copy, keys: keys, to: directory, features: Installation.current)
        let other = try OfflineKey.generate()
        await #expect(throws: NodeError.self) { try await restore.run(offline: other) }
        await #expect(throws: NodeError.self) { try await restore.run(passphrase: "") }
        _ = try await restore.run(offline: key)
        let restored = try await TestNode(directory.path)
        #expect(
            try await !restored.node.records.read(type: "Patient", id: id, for: .rule).content
                .isEmpty)
        try await restored.stop()
    }
}
