import Contracts
import Directory
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore
import Replication
import Sharing
import Synchronization

extension TwoNodes {
    /// Waits for something to come true.
    static func eventually(
        _ what: String, seconds: Double = 20, _ condition: () throws -> Bool
    ) async throws {
        let end = ContinuousClock.now + .seconds(seconds)
        while try !condition() {
            guard ContinuousClock.now < end else { throw Late(what: what) }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// Waits until both are at the same block.
    func agree() async throws {
        try await TwoNodes.eventually("the nodes agree") {
            node.engine.head.tip.hash == first.node.engine.head.tip.hash
        }
    }
}
