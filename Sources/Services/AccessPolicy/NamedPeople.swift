package import LedgerCore
import Synchronization

/// Whom other members name in what they let this one read, and since when this node has the terms
/// that say so, in ms since 1970.
package final class NamedPeople: Sendable {
    /// 0 stands for a time that nobody has asked for: a start does not read a million of them.
    private let known = Mutex<[Identifier: [Digest: UInt64]]>([:])

    /// Takes note of a share.
    func note(_ id: Digest, _ terms: WireShareTerms) {
        guard let person = Identifier(terms.provision.person) else { return }
        known.withLock { known in
            if known[person]?[id] == nil { known[person, default: [:]][id] = 0 }
        }
    }

    /// Shares that name somebody, with that time.
    ///
    /// - Parameter time: reads it; `nil` where a share is done with.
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
