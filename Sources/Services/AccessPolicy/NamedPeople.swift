package import LedgerCore
import Synchronization

/// The people named in incoming shares, and when this node received each share's terms, in ms since
/// 1970.
package final class NamedPeople: Sendable {
    /// 0 means not loaded yet; there may be a million, too many to load at startup.
    private let known = Mutex<[Identifier: [Digest: UInt64]]>([:])

    /// Takes note of a share.
    func note(_ id: Digest, _ terms: WireShareTerms) {
        guard let person = Identifier(terms.provision.person) else { return }
        known.withLock { known in
            if known[person]?[id] == nil { known[person, default: [:]][id] = 0 }
        }
    }

    /// The shares that name a person, with the time their terms arrived.
    ///
    /// - Parameter time: loads that time; `nil` if the share is finished.
    package func shares(
        naming person: Identifier, _ time: (Digest) throws -> UInt64?
    ) rethrows -> [Digest: UInt64] {
        var shares = known.withLock { $0[person] ?? [:] }
        let unread = shares.filter { $0.value == 0 }.map(\.key)
        for id in unread {
            let atMs = try time(id)
            shares[id] = atMs
            known.withLock { $0[person]?[id] = atMs }
        }
        return shares
    }
}
