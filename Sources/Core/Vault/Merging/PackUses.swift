import LedgerCore
import Synchronization

/// Packs read since the catalogue last recorded usage. Reads before `begin` are ignored, because
/// startup may read everything.
final class PackUses: Sendable {
    private let packs = Mutex<Set<Identifier>?>(nil)

    /// Starts tracking reads.
    func begin() { packs.withLock { $0 = $0 ?? [] } }

    func note(_ pack: Identifier) {
        packs.withLock { packs in
            guard let count = packs?.count, count < Limits.usedPacks else { return }
            packs?.insert(pack)
        }
    }

    /// Hands out what was read since the last call.
    func take() -> Set<Identifier> {
        packs.withLock { packs in
            defer { if packs != nil { packs = [] } }
            return packs ?? []
        }
    }
}
