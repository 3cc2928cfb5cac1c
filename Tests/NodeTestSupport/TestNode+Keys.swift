import AccessAudit
import Backup
import BreakGlass
import CairnClient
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
                _ = try await EscrowStage.give(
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
    /// Clocks are set ahead by so much at most: what is stamped by this machine's stays in time.
    private static let aheadMsMax: Int64 = 30_000
}
