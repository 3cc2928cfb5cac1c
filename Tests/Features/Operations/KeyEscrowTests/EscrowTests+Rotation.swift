@testable import Backup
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

extension EscrowTests {
    /// The node that runs has its keys, and not the passphrase that they were put under meanwhile.
    @Test func keysUnderANewPassphraseAreHandedOut() async throws {
        let stage = try await EscrowStage()
        try await stage.set()
        let plan = try #require(try stage.files.plan())
        let isRunning = try stage.owner.configuration.directory.protectKeys(
            as: .passphrase(.minimum), new: .asking { _ in "five random words are better" })
        #expect(isRunning)
        let wanted = try stage.files.want(plan, nowMs: TestNode.clock())
        try await TwoNodes.eventually("the keys are handed out once more") {
            try stage.files.state()?.meets(wanted) == true
        }
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// Whoever gets the keys back gets those with which the node speaks now.
    @Test func aKeyThatIsReplacedIsHandedOut() async throws {
        let stage = try await EscrowStage()
        try await stage.set()
        let before = try #require(try stage.files.state()).deposit
        let renewal = KeyRenewal(.token, in: stage.owner.configuration.directory)
        try renewal.ask()
        try await TwoNodes.eventually("all have the newer keys") {
            let state = try stage.files.state()
            return !renewal.isWaiting && state?.deposit != before && state?.settled == 3
        }
        try await stage.stopOwner()
        try await stage.stop()
    }

    /// After a rotation, only the holder's new key decrypts its share.
    @Test func holdersShareIsReencryptedToItsNewKey() async throws {
        let stage = try await EscrowStage()
        try await stage.set()
        let holder = stage.holder(0)
        let before = holder.identity.keys.sealing
        let folder =
            holder.configuration.directory.escrowParts
            + "/\(stage.owner.identity.member)/"
        func expectNewKeyAlone() throws {
            let name = try #require(
                try stage.deposits(0).first { $0.hasSuffix(".part") })
            let holding = try Wire.decode(
                WireEscrowHolding.self,
                from: [UInt8](try Data(contentsOf: URL(filePath: folder + name))),
                what: "holding", limitBytes: 1 << 20)
            let context = EscrowDraft.context(
                holder.identity.genesis.digest, holding.deposit)
            func opens(_ key: XWingMLKEM768X25519.PrivateKey) -> Bool {
                EscrowSeal.open([UInt8](holding.deposit.sealed), with: key, context: context) != nil
            }
            #expect(opens(holder.identity.keys.sealing) && !opens(before))
        }
        // A newer part waits for it with its owner, sealed to the key that it has now.
        let older = try stage.deposits(0)
        stage.goesAway(0)
        try await stage.set()
        try await TestNode.replace([.sealing], at: holder, stage.nodes.clocks)
        try expectNewKeyAlone()
        stage.goesAway(nil)
        try await TwoNodes.eventually("it has the newer part") {
            try stage.files.state()?.settled == 3
        }
        #expect(try stage.deposits(0) != older)
        try expectNewKeyAlone()
        try await stage.stopOwner()
        try await stage.stop()
    }
}
