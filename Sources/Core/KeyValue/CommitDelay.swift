import Synchronization

/// Has the leader of a group commit wait briefly for more jobs, like PostgreSQL's `commit_delay`.
/// It is for commits with a high fixed cost, such as a file and an fsync on each storage backend.
package final class CommitDelay: Sendable {
    /// The size of group that shows load. A few writers are never delayed.
    private static let busyCount = 8
    /// The leader pauses again while jobs keep arriving: 6 ms at most, a fraction of the time that
    /// a write takes under such load.
    private static let pause = Duration.milliseconds(2)
    private static let pausesMax = 3
    private static let yieldsMax = 4

    private let lastCount = Atomic(0)

    package init() {}

    /// Returns when the group should be committed, at once unless the previous one was large.
    ///
    /// - Parameter waiting: how many jobs wait; `nil` where they fill a group already.
    package func wait(_ waiting: () -> Int?) async {
        guard lastCount.load(ordering: .relaxed) >= CommitDelay.busyCount else { return }
        var seen = -1
        for _ in 0..<CommitDelay.pausesMax {
            guard let count = waiting(), count > seen else { return }
            seen = count
            try? await Task.sleep(for: CommitDelay.pause)
        }
    }

    /// Lets the tasks that are ready run first, for as long as they add jobs. Busy cores thus make
    /// larger groups, and idle ones no delay.
    package static func yield(while waiting: () -> Int?) async {
        for _ in 0..<yieldsMax {
            guard let before = waiting() else { return }
            await Task.yield()
            if waiting() == before { return }
        }
    }

    /// Records how many jobs a group had.
    package func note(groupOf count: Int) { lastCount.store(count, ordering: .relaxed) }
}
