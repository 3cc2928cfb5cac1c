package import AccessPolicy
import NodeSupport
import OfflineWrites
import RecordStore

/// The service that fetches other members' shared records.
package protocol CopyLagSource: Sendable {
    /// Whether a member could not be asked, or has more to send.
    var isBehind: Bool { get }
}

extension AccessControl {
    /// At a site that takes offline writes: whether shared copies may lack recent changes. They
    /// are readable early in an outage, and again before they have caught up.
    package var copiesMayBeStale: Bool {
        guard let outbox = records.outbox, shares.mayHaveCopies else { return false }
        return outbox.status.offlineSinceMs != nil
            || services.all((any CopyLagSource).self).contains { $0.isBehind }
    }
}
