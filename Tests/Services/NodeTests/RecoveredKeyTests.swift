import Contracts
import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import RecordStore
import Testing

/// A key that trustees gave to somebody who had lost theirs.
@Suite("Recovered keys at a node", .features) struct RecoveredKeyTests {
    @Test func recoveredKeyCannotSignInDuringItsWaitingPeriod() async throws {
        let folder = try TestFolder()
        let clock = HandClock()
        let node = try await TestNode(folder.path, clock: { clock.now() })
        let administrator = try node.wallet()
        var random = SystemRandomNumberGenerator()
        let nurse = Identifier(using: &random)
        let old = SigningKey.ed25519(.init())
        let new = SigningKey.ed25519(.init())
        func act(
            _ command: WirePeopleCommand, by author: Identifier, _ key: SigningKey
        ) async throws {
            let now = clock.now()
            let intent = Intent(
                network: node.node.identity.genesis.digest, channel: CairnNode.channel,
                author: author, notBeforeMs: now - 30_000, notAfterMs: now + 120_000,
                nonce: Identifier(using: &random), contract: "people", contractVersion: 3,
                command: Wire.encode(command))
            let stamp = try EStamp(
                intent: Intent.id(of: intent.bytes), purpose: .author, signingWith: key)
            let committed = try await node.node.engine.submit(
                try UnverifiedTransaction(
                    intentBytes: intent.bytes, stamps: [stamp], attachment: Attachment()))
            try #require(committed.refusal == nil)
        }
        var command = WirePeopleCommand()
        command.enrol.person.id = nurse.bytes.field
        command.enrol.person.member = node.node.identity.member.bytes.field
        command.enrol.person.keys = [try old.publicKey().wire]
        command.enrol.person.roles = ["nurse"]
        try await act(command, by: administrator.person, administrator.defaultKey.signingKey)
        command.plan.person = nurse.bytes.field
        command.plan.trustees = [administrator.person.bytes.field]
        command.plan.threshold = 1
        command.plan.delayMs = 3_600_000
        try await act(command, by: nurse, old)
        // The first whom somebody names count after three days.
        clock.set(3 * 86_400_000 + 300_000)
        command.recover.person = nurse.bytes.field
        command.recover.key = try new.publicKey().wire
        try await act(command, by: administrator.person, administrator.defaultKey.signingKey)

        let people = node.node.people
        #expect(try people.holder(ofKey: old.publicKey().id)?.person.id == nurse)
        #expect(try people.holder(ofKey: new.publicKey().id) == nil)
        let later = PeopleDirectory(
            state: node.node.records.state, clock: { clock.now() + 4_000_000 })
        #expect(try later.holder(ofKey: new.publicKey().id)?.person.id == nurse)
        command.revokeKey.person = nurse.bytes.field
        command.revokeKey.key = try old.publicKey().id.bytes.field
        try await act(command, by: nurse, old)
        // Nor does a token or a session from before let anybody in.
        let person = try #require(try people.person(nurse))
        let lost = try old.publicKey().id
        let key = try new.publicKey().id
        #expect(!person.canAct(atMs: clock.now(), by: lost))
        #expect(!person.canAct(atMs: clock.now(), by: key))
        #expect(person.canAct(atMs: clock.now() + 4_000_000, by: key))
        try await node.stop()
    }
}
