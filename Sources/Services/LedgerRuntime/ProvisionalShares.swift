import Crypto
import FoundationEssentials
package import LedgerCore
import Synchronization
package import struct LedgerCore.Digest

/// Shares that emergencies opened, and that the ledger does not have yet.
package final class ProvisionalShares: Sendable {
    private let shares = Mutex<[Digest: WireShareState]>([:])

    package subscript(id: Digest) -> WireShareState? {
        get { shares.withLock { $0[id] } }
        set { shares.withLock { $0[id] = newValue } }
    }
}

extension WireShareState {
    /// Whether a broken glass opened it: whoever broke it asked for a patient, and for no handle.
    package var isByEmergency: Bool { handles.isEmpty }
}
