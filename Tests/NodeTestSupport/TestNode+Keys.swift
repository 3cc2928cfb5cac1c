import AccessAudit
import ClientKit
import Contracts
import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Proofs
import RecordStore
import Replication
import Testing
import struct LedgerCore.Digest

extension TestNode {
    /// An administrator gives a node what it asks for, until it has other keys.
    static func replace(
        _ kinds: [NodeKeys.Kind], at node: CairnNode, _ clocks: TwoNodes.Clocks
    ) async throws {
        let renewals = kinds.map { KeyRenewal($0, in: node.configuration.directory) }
        for renewal in renewals { try renewal.ask() }
        var given = Set<KeyRenewal.Need>()
        var aheadMs: Int64 = 0
        let end = ContinuousClock.now + .seconds(60)
        while renewals.contains(where: \.isWaiting) {
            try #require(ContinuousClock.now < end, "given: \(given.count)")
            for need in renewals.compactMap(\.need) where given.insert(need).inserted {
                _ = try await TestNode.submit(
                    "members", need.command, version: KeyRenewal.Need.version, at: node)
            }
            // What is waited for is time, not work.
            aheadMs = min(aheadMs + 200, aheadMsMax)
            clocks.set(firstMs: aheadMs, secondMs: aheadMs)
            try await Task.sleep(for: .milliseconds(5))
        }
        #expect(renewals.allSatisfy { $0.doneMs != nil })
    }
}

extension TestNode {
    /// Signs a command as a node's administrator, and submits it to that node.
    static func submit(
        _ contract: String, _ command: [UInt8], version: UInt32, at node: CairnNode
    ) async throws -> Digest {
        let wallet = try WalletFile.read(node.configuration.directory.administratorWallet)
            .unlock(passphrase: nil)
        let now = TestNode.clock()
        var random = SystemRandomNumberGenerator()
        let intent = Intent(
            network: node.identity.genesis.digest, channel: CairnNode.channel,
            author: wallet.person, notBeforeMs: now - 30_000, notAfterMs: now + 120_000,
            nonce: Identifier(using: &random), contract: contract, contractVersion: version,
            command: command
        ).bytes
        let id = Intent.id(of: intent)
        let item = SubmittedItem(
            intentBytes: intent,
            stamps: [
                try EStamp(
                    intent: id, purpose: .author, signingWith: wallet.defaultKey.signingKey)
            ], contents: [], idempotencyKey: nil)
        let caller = Caller(
            person: wallet.person, member: node.identity.member, roles: [.administrator],
            tier: .ownKey, key: nil, evidence: .zero)
        switch await node.submit([item], caller: caller)[0] {
        case .success(let outcome) where outcome.receipt.refused == nil: return id
        case .success(let outcome):
            throw SharingParty.Refused(reason: outcome.receipt.refused ?? "")
        case .failure(let error): throw error
        }
    }

    /// Clocks are set ahead by so much at most: what is stamped by this machine's stays in time.
    private static let aheadMsMax: Int64 = 30_000
}
