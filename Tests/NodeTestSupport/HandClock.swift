import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Replication
import Synchronization
import Testing

/// A clock that is set by hand.
final class HandClock: Sendable {
    private let ahead = Mutex<Int64>(0)

    func set(_ ms: Int64) { ahead.withLock { $0 = ms } }

    func pass(_ ms: Int64) { ahead.withLock { $0 += ms } }

    func now() -> UInt64 {
        UInt64(Int64(TestNode.clock()) + ahead.withLock { $0 })
    }
}
