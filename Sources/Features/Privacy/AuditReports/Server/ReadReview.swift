import CairnKit

/// A person's reads about a patient on one day, which care explains either all or not at all.
struct DailyRead: Hashable {
    let subject, person: Identifier
    /// Since 1970, in UTC.
    let day: UInt64
}

extension DailyRead {
    /// `nil` if the audit event has no person or no patient.
    fileprivate init?(_ event: WireAccessReceipt) {
        guard let subject = Identifier(event.subject), let person = Identifier(event.person)
        else { return nil }
        self.init(
            subject: subject, person: person, day: UInt64(CivilDate.dayNumber(ms: event.atMs)))
    }
}

/// Remembers the numbers of the audit events that the insider report may still need, so that a
/// report reads only those and the events since the last review. It reviews the log each hour, and
/// keeps nothing on disk.
final class ReadReview: BackgroundWorker {
    /// When later reviews must visit an event again.
    enum Need {
        case never, always
        /// Once the records no longer show the care that explains it.
        case withoutCare
    }

    /// Events of one `DailyRead` that care explains.
    private struct Group {
        let numbers: [UInt64]
        /// The hash of the patient's id.
        let chart: Int
        let evidence: CareEvidence
        /// Whether records have changed so that the care must be checked again.
        var isStale = false
    }

    private struct Progress {
        /// The events after the first number, up to the second, have been reviewed.
        var after: UInt64 = 0
        var last: UInt64 = 0
        /// The numbers of those that a report needs.
        var needed: [UInt64] = []
        /// Those that care explains.
        var explained: [Group] = []
        var listings = BulkListings()

        mutating func markStale(after changes: CareChanges.Batch) {
            for place in explained.indices
            where changes.mayUndo(explained[place].evidence, chart: explained[place].chart) {
                explained[place].isStale = true
            }
        }
    }

    /// Days that one report goes back: a month at most.
    static let days: ClosedRange<UInt64> = 1...31
    static let daysUsual: UInt64 = 7
    private static let pause = Duration.hours(1)
    /// Events that are in memory at once.
    private static let eventsAtOnce = 4_096

    let access: AccessControl
    let authors: ChartAuthors
    private let changes: CareChanges
    /// Held for a whole review, so that a second one waits for its result.
    private let progress = Mutex(Progress())

    init(_ access: AccessControl) {
        self.access = access
        // In this order, the authors know of each change before a review acts on it.
        authors = ChartAuthors(access.records)
        changes = CareChanges(access.records.index)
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
    ///   - evidence: what shows the reader's care of the patient, if anything does.
    /// - Returns: the bulk listings of at least these days.
    func review(
        fromDay day: UInt64, evidence: (DailyRead) throws -> CareEvidence?,
        visit: (WireAccessReceipt) throws -> Need
    ) throws -> BulkListings {
        let log = access.log
        let today = UInt64(CivilDate.dayNumber(ms: access.clock()))
        let oldestDay = min(day, today - min(today, Self.days.upperBound))
        let start = try log.count(beforeMs: Duration.days(day).ms)
        let oldest = min(start, try log.count(beforeMs: Duration.days(oldestDay).ms))
        return try progress.withLock { progress in
            // The marks stay if this review fails, or is of a shorter period.
            progress.markStale(after: changes.take())
            let known = start > progress.last ? Progress(after: start, last: start) : progress
            // What is read meanwhile is for the next review.
            var next = Progress(
                after: max(oldest, min(start, known.after)), last: log.count,
                needed: known.needed.filter { $0 > oldest && $0 <= start },
                listings: known.listings)
            next.listings.forget(before: oldestDay)
            var again = known.needed.filter { $0 > start }
            var explained: [DailyRead: [UInt64]] = [:]
            // One event of each stale group is judged again.
            var groups: [UInt64: [UInt64]] = [:]
            for group in known.explained {
                guard let last = group.numbers.max(), last > oldest else { continue }
                if group.isStale, last > start {
                    groups[last] = group.numbers
                } else {
                    next.explained.append(group)
                }
            }
            try forEach(numbered: groups.keys.sorted()) { event in
                let group = groups[event.number, default: []]
                if let read = DailyRead(event), try evidence(read) != nil {
                    explained[read, default: []] += group
                } else {
                    next.needed += group.filter { $0 > oldest && $0 <= start }
                    again += group.filter { $0 > start }
                }
            }
            func note(_ event: WireAccessReceipt, _ need: Need) {
                if need == .always { next.needed.append(event.number) }
                if need == .withoutCare, let read = DailyRead(event) {
                    explained[read, default: []].append(event.number)
                }
            }
            try forEach(after: start, through: known.after) { event in
                next.listings.add(event)
                note(event, try visit(event))
            }
            try forEach(numbered: again.sorted()) { note($0, try visit($0)) }
            try forEach(after: known.last, through: next.last) { event in
                next.listings.add(event)
                note(event, try visit(event))
            }
            for (read, numbers) in explained {
                let found = try evidence(read) ?? .assignment
                next.explained.append(
                    Group(numbers: numbers, chart: read.subject.hashValue, evidence: found))
            }
            progress = next
            return next.listings
        }
    }

    /// Visits the events with these numbers, which must ascend.
    private func forEach(numbered numbers: [UInt64], _ visit: (WireAccessReceipt) throws -> Void)
        throws
    {
        for first in stride(from: 0, to: numbers.count, by: Self.eventsAtOnce) {
            try Task.checkCancellation()
            let some = Array(numbers[first...].prefix(Self.eventsAtOnce))
            for event in try access.log.receipts(numbered: some) { try visit(event) }
        }
    }

    /// Visits the events of this member's readers in a range.
    private func forEach(
        after start: UInt64, through end: UInt64, _ visit: (WireAccessReceipt) throws -> Void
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
                try visit(event)
            }
            last = newest.number
        }
    }
}
