import ClientKit
import FHIR
import FHIRSearch
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import OfflineWrites
import Ordering
import Proofs
import RecordStore
import Testing
import Vault
import struct LedgerCore.Digest

/// A clinic that takes offline writes, and follows a hospital over a link that can be cut.
struct OutboxStage {
    let nodes: TwoNodes

    var records: Records { nodes.node.records }
    var outbox: Outbox { nodes.node.outbox }

    /// Runs `body`, then verifies the clinic's data.
    static func with(_ body: (OutboxStage) async throws -> Void) async throws {
        let stage = OutboxStage(nodes: try await TwoNodes())
        try stage.nodes.node.allowOfflineWrites()
        try await stage.reconnect()
        try await stage.nodes.agree()
        try await body(stage)
        try await stage.nodes.stop()
        #expect(try await stage.damage() == [])
    }

    /// What `cairn verify` finds damaged in the stopped clinic, apart from a restore's losses.
    func damage() async throws -> [String] {
        try await DataVerifier(nodes.directory).run().findings.filter {
            $0.severity == .damage && $0.part != VerificationReport.lostPart
        }
        .map { "\($0)" }
    }

    func cut() async throws {
        nodes.link.isUp = false
        try await TwoNodes.eventually("offline") { outbox.status.offlineSinceMs != nil }
    }

    /// Restores the link, and waits until only held writes are left.
    func reconnect() async throws {
        nodes.link.passes = .max
        nodes.link.isUp = true
        try await TwoNodes.eventually("the outbox is sent", seconds: 90) {
            nodes.node.engine.ordering.isConnected && outbox.status.waiting == 0
        }
    }

    func start() async throws {
        try await nodes.startSecond()
        try nodes.node.allowOfflineWrites()
    }

    /// Writes a Patient; gives the transaction's id.
    @discardableResult
    func put(_ id: String, _ name: String, by caller: Caller? = nil) async throws -> Digest {
        let body = #"{"resourceType":"Patient","id":"\#(id)","name":[{"family":"\#(name)"}]}"#
        let outcome = try await records.update(
            type: "Patient", id: id, body: Array(body.utf8),
            caller.map { WriteRequest(caller: $0, reader: nil) } ?? nodes.request())
        return try required(outcome.receipt).transaction
    }

    func count(_ type: String, _ query: String = "") async throws -> Int {
        try await records.search(try SearchQuery(type: type, parameters: QueryString.pairs(query)))
            .versions.count
    }

    /// Where the hospital's ledger has a transaction.
    func leaf(_ id: Digest) throws -> UInt64? { try nodes.first.node.reader.leaf(of: id) }

    func enrol(_ role: Role) async throws -> (caller: Caller, key: SigningKey) {
        let person = Identifier.random()
        let key = WalletKey.generate().signingKey
        let member = nodes.node.identity.member
        let command = PeopleCommand.enrol(
            person: person, member: member, keys: [try key.publicKey()], roles: [role.rawValue])
        _ = try await TestNode.submit("people", command.bytes, version: 1, at: nodes.node)
        let caller = Caller(
            person: person, member: member, roles: [role], tier: .ownKey,
            key: try key.publicKey().id, evidence: .zero)
        return (caller, key)
    }

    /// Has the hospital order the administrator's command, unknown to the clinic, as if the link
    /// had been cut just after it was sent.
    func orderUnseen(_ contract: String, _ command: [UInt8]) async throws {
        let engine = nodes.node.engine
        let now = nodes.clocks.first()
        let wallet = try WalletFile.read(nodes.directory.administratorWallet).unlock(
            passphrase: nil)
        let intent = try StampedIntent(
            contract: contract, command: command, channel: engine.channel, wallet: wallet,
            nowMs: now, nonce: .random())
        let transaction = try UnverifiedTransaction(
            intentBytes: intent.intentBytes, stamps: intent.stamps, attachment: Attachment())
        nodes.link.passes = 0
        let outbox = outbox
        let caller = nodes.request().caller
        // Its answer comes only after reconnection, if at all.
        _ = Task { await outbox.submit([transaction], by: caller) }
        try await TwoNodes.eventually("it is ordered") { try leaf(intent.id) != nil }
    }
}
