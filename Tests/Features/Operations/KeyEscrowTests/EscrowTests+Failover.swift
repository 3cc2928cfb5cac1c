import Backup
import CLIKit
import FeatureKit
import Identity
@testable import KeyEscrow
import LedgerCore
import LedgerRuntime
@testable import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing
import Vault

extension EscrowTests {
    /// The keeper of another node of the member, which has the first one's keystore and files.
    private func successor(in stage: EscrowStage) throws -> EscrowKeeper {
        let first = stage.owner.identity
        let node = Identifier.random()
        let keys = try first.keys.forAnotherNode()
        try AddedNode(
            description: try Founding.describe(node, of: first.member, keys),
            firstNode: first.node, authority: first.authority
        ).write(stage.files.directory)
        let identity = NodeIdentity(
            genesis: first.genesis, node: node, member: first.member, keys: keys,
            authority: first.authority, membership: nil)
        return EscrowKeeper(
            identity: identity, state: stage.owner.engine.state, files: stage.files,
            keystore: stage.owner.records.vault.keystore, keys: { keys },
            clock: { TestNode.clock() })
    }

    @Test func aNewPrimarysKeysOpenTheFormerOnesBackupButNothingErased() async throws {
        let stage = try await EscrowStage()
        let ids = [try await stage.patient("Kept"), try await stage.patient("Erased")]
        let locators = try ids.map {
            try stage.owner.records.row(named: "Patient/\($0)", type: nil).locator
        }
        try await stage.set()
        let copy = stage.nodes.folder.path + "/copy"
        _ = try await BackupWriter(
            of: stage.files.directory, to: copy, keys: "", features: Installation.current,
            clock: { TestNode.clock() }
        ).runEscrowed()
        await stage.stopKeeping()

        let keeper = try successor(in: stage)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await keeper.run(stage.connect) }
            defer { group.cancelAll() }
            try await stage.erase(ids[1])
            try await TwoNodes.eventually("all have only the successor's keys") {
                try stage.files.state()?.settled == 3
            }
        }
        try await stage.stopOwner()

        var recovery = try EscrowRecovery(backup: copy, key: .generate())
        for index in 0..<2 {
            let parts = try stage.deposits(index).filter { $0.hasSuffix(".part") }
            #expect(parts.count == 1)
            try await stage.release(index, to: recovery.keyName)
            _ = try recovery.take(stage.ask(index, recovery.request), from: "\(index)")
        }
        let found = try #require(try recovery.found())
        let keys = stage.nodes.folder.path + "/recovered-keys"
        try await recovery.fetch(found, to: keys) { holder, request in
            try stage.holder(Int(holder) ?? 0).escrowHoldings.piece(request)
        }
        let directory = DataDirectory(stage.nodes.folder.path + "/restored")
        _ = try await recovery.restore(
            found, from: copy, keys: keys, to: directory, features: Installation.current)
        let identity = try NodeIdentity.open(directory)
        #expect(identity.node == keeper.identity.node)
        let keystore = try Keystore(
            path: directory.keyrings,
            keys: StorageKeys(root: identity.keys.storageRoot, earlier: []))
        let kept = try locators.map { try keystore.keeps($0) }
        keystore.close()
        #expect(kept == [true, false])
        try await stage.stop()
    }
}
