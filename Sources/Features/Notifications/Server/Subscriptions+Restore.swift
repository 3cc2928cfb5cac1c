import LedgerCore
import NodeSupport

/// Subscriptions that come back from a backup.
///
/// Their receivers may have been told since under the numbers that would come next here, and would
/// take new events for old ones.
extension Subscriptions {
    /// Is there until the node has seen that its subscriptions come from a backup.
    static func restored(_ folder: String) -> String { folder + "/restored" }

    /// Whether a backup takes a file of this folder: a subscription, queued mail, or up to where
    /// people were written to. Without that nobody would hear of a key that came between backup
    /// and restore.
    static func isKept(_ name: String) -> Bool {
        Identifier(hex: name) != nil || name == peoplePlace || name == BreakGlassMailQueue.fileName
    }

    /// Has the subscriptions of this folder begin again at the next start.
    static func noteRestore(_ folder: String) throws {
        guard FileSystem.exists(folder) else { return }
        try FileSystem.write([], to: restored(folder), mode: 0o600)
    }
}

extension WireSubscription {
    /// More events than anybody is told of between two backups.
    private static let restoreGap: UInt64 = 1_000_000

    /// Greets the receiver anew, and goes on behind a gap: both say that something may be missing.
    /// What the receiver had not confirmed comes under new numbers.
    mutating func beginAgain() {
        for index in events.indices where events[index].number > confirmed {
            events[index].number += WireSubscription.restoreGap
        }
        newest += WireSubscription.restoreGap
        confirmed += WireSubscription.restoreGap
        active = false
    }
}
