import Crypto
import FoundationEssentials
package import LedgerCore
import Synchronization
package import struct LedgerCore.Digest

/// Shares that emergencies opened, and that the ledger does not have yet.
package final class ProvisionalShares: Sendable {
    private let shares = Mutex<[Digest: WireShareState]>([:])
    /// The record writes that it does not have yet.
    let writes = PendingWrites()
    /// The withdrawals and objections that it does not have yet.
    package let bases = LocalBases()
    let revocations = LocalRevocations()

    package subscript(id: Digest) -> WireShareState? {
        get { shares.withLock { $0[id] } }
        set { shares.withLock { $0[id] = newValue } }
    }
}

extension WireShareState {
    /// Whether break-glass access opened it; such a share is requested by patient, without handles.
    package var isByEmergency: Bool { handles.isEmpty }
}
