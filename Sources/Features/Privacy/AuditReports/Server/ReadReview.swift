import CairnKit

/// Remembers which audit events the insider report still needs, so that a report reads only those
/// and the events since the last review. It reviews the log each hour, and keeps nothing on disk.
final class ReadReview: BackgroundWorker {
    private struct Progress {
        /// The events after the first number, up to the second, have been reviewed.
        var after: UInt64 = 0
        var last: UInt64 = 0
        /// The numbers of those that a report needs, in ascending order.
        var needed: [UInt64] = []
        var listings = BulkListings()
    }

    /// Days that one report goes back: a month at most.
    static let days: ClosedRange<UInt64> = 1...31
    static let daysUsual: UInt64 = 7
    private static let pause = Duration.seconds(3_600)
    /// Events that are in memory at once.
    private static let eventsAtOnce = 4_096

    let access: AccessControl
    let authors: ChartAuthors
    /// Held for a whole review, so that a second one waits for its result.
    private let progress = Mutex(Progress())

    init(_ access: AccessControl) {
        self.access = access
        authors = ChartAuthors(access.records)
    }

    func run(_ environment: WorkerEnvironment) async {
        while (try? await Task.sleep(for: Self.pause)) != nil {
            let nowMs = access.clock()
            let sinceMs = nowMs - min(nowMs, Duration.days(Self.daysUsual).ms)
            _ = await FailureLog.attempt("reviewing the audit log") {
                try await findings(sinceMs: sinceMs)
            }
        }
    }

    /// The reads to look at since a time, and the failed logins.
    func findings(sinceMs: UInt64) async throws -> AuditFindings {
        try await withTaskExecutorPreference(SerialThread("cairn.report")) {
            try await access.insiderReport(sinceMs: sinceMs, self)
        }
    }

    /// Visits the events of this member's readers from the start of a day, in order, except those
    /// that an earlier review did not need. Blocking.
    ///
    /// - Parameters:
    ///   - day: since 1970, in UTC.
    ///   - isNeeded: whether later reviews must visit the event again.
    /// - Returns: the bulk listings of at least these days.
    func review(fromDay day: UInt64, isNeeded: (WireAccessReceipt) throws -> Bool) throws
        -> BulkListings
    {
        let log = access.log
        let today = UInt64(CivilDate.dayNumber(ms: access.clock()))
        let oldestDay = min(day, today - min(today, Self.days.upperBound))
        let start = try log.count(beforeMs: Duration.days(day).ms)
        let oldest = min(start, try log.count(beforeMs: Duration.days(oldestDay).ms))
        return try progress.withLock { progress in
            let known = start > progress.last ? Progress(after: start, last: start) : progress
            // What is read meanwhile is for the next review.
            var next = Progress(
                after: max(oldest, min(start, known.after)), last: log.count,
                needed: known.needed.filter { $0 > oldest && $0 <= start },
                listings: known.listings)
            next.listings.forget(before: oldestDay)
            try review(after: start, through: known.after, into: &next, isNeeded)
            let again = known.needed.filter { $0 > start }
            for first in stride(from: 0, to: again.count, by: Self.eventsAtOnce) {
                let numbers = Array(again[first...].prefix(Self.eventsAtOnce))
                next.needed += try log.receipts(numbered: numbers).filter(isNeeded).map(\.number)
            }
            try review(after: known.last, through: next.last, into: &next, isNeeded)
            progress = next
            return next.listings
        }
    }

    /// Reviews a range of events for the first time.
    private func review(
        after start: UInt64, through end: UInt64, into progress: inout Progress,
        _ isNeeded: (WireAccessReceipt) throws -> Bool
    ) throws {
        var last = start
        while last < end {
            try Task.checkCancellation()
            let limit = min(Self.eventsAtOnce, Int(end - last))
            let events = try access.log.receipts(after: last, limit: limit)
            guard let newest = events.last else {
                throw NodeError(.damaged, "audit event \(last + 1) is missing")
            }
            // What is read at another member, its own officers look at.
            for event in events where Identifier(event.member) == access.member {
                progress.listings.add(event)
                if try isNeeded(event) { progress.needed.append(event.number) }
            }
            last = newest.number
        }
    }
}
