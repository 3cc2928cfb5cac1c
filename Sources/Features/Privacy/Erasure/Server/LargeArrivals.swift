package import CairnKit
import FoundationEssentials

/// A version that comes in several segments. A file goes on into the vault; anything else is held
/// until it is whole, since it is indexed.
package struct LargeArrival: Sendable {
    /// The custodian's.
    package let locator: Identifier
    package let beside: WireSharedSidecar
    /// What it will be here.
    package let held: HeldCopy
    package let upload: Upload?
    package var content: [UInt8] = []
    package var sizeBytes = 0
    package var segments: UInt32 = 0

    package init(locator: Identifier, beside: WireSharedSidecar, held: HeldCopy, upload: Upload?) {
        self.locator = locator
        self.beside = beside
        self.held = held
        self.upload = upload
    }
}

/// Those that are under way, one for each share at most.
package final class LargeArrivals: Sendable {
    private let all = Mutex<[Digest: LargeArrival]>([:])
    /// Shares of which all comes again, with how many batches may be on their way since before: one
    /// from each of the two nodes.
    private let late = Mutex<[Digest: Int]>([:])

    /// Takes note that all of a share comes again.
    package func expectAgain(_ share: Digest) { late.withLock { $0[share] = 2 } }

    /// Whether a batch may have been on its way since before that. What it brings is kept, and it
    /// does not say how far all has come.
    package func isLate(_ share: Digest) -> Bool {
        late.withLock { late in
            guard let left = late[share] else { return false }
            late[share] = left > 1 ? left - 1 : nil
            return true
        }
    }

    package subscript(share: Digest) -> LargeArrival? {
        get { all.withLock { $0[share] } }
        set { all.withLock { $0[share] = newValue } }
    }

    var isEmpty: Bool { all.withLock { $0.isEmpty } }

    /// The shares.
    package var shares: [Digest] { all.withLock { $0.keys.sorted() } }

    /// Gives those up that are meant: their keys are nowhere but in memory, and go.
    package func abandon(where isMeant: (HeldCopy) -> Bool) async {
        let gone = all.withLock { all in
            let gone = all.filter { isMeant($0.value.held) }
            for share in gone.keys { all[share] = nil }
            return gone
        }
        for arrival in gone.values { await arrival.upload?.abandon() }
    }
}
