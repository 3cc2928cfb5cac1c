package import LedgerCore
import Synchronization

/// Remembers from which page each recent `next` link was issued. Cursors lead only forwards, so a
/// `previous` link repeats the cursor of the page before.
package final class PageTrail: Sendable {
    /// Pages in each of two generations, at about 150 bytes each.
    private static let pagesMax = 16_384

    private let cursors = Mutex<(recent: [Digest: String], older: [Digest: String])>(([:], [:]))

    /// - Parameter cursor: that of the page before; empty if that is the first.
    package func note(_ page: Digest, follows cursor: String) {
        cursors.withLock { cursors in
            if cursors.recent.count >= Self.pagesMax {
                cursors.older = cursors.recent
                cursors.recent = [:]
            }
            cursors.recent[page] = cursor
        }
    }

    /// The cursor of the page before; `nil` if it is forgotten.
    package func cursor(before page: Digest) -> String? {
        cursors.withLock { $0.recent[page] ?? $0.older[page] }
    }
}
