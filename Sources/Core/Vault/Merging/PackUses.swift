import LedgerCore
import Synchronization

/// Packs that were read, until the catalogue takes note of it. Nothing is remembered before
/// `begin`: a start may read everything, and that is no use.
final class PackUses: Sendable {
    private let packs = Mutex<Set<Identifier>?>(nil)

    /// Remembers from here on.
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
