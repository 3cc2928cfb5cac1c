import CairnKit

/// What a privacy officer should review in the audit log of the last month.
struct AuditFindings: Sendable {
    /// Failed logins that are alike.
    struct Attempts: Hashable {
        let method: FailedLogIn.Method
        let person: Identifier?
        let address: String
    }

    /// How often such logins failed.
    struct Failures {
        let attempts: Attempts
        var count = 0
        var lastMs: UInt64 = 0
    }

    /// A chart that somebody opened with a reason, with the last audit event of that.
    struct Opening {
        let person, subject: Identifier
        let reason: OpeningReason
        let number, lastMs: UInt64
    }

    private struct DailyFailures {
        var numbers: [UInt64] = []
        var lastMs: UInt64 = 0
    }

    var reads = InsiderReport()
    /// By patient.
    private var opened: [Identifier: [Opening]] = [:]
    /// By day since 1970, in UTC.
    private var failures: [Int: [Attempts: DailyFailures]] = [:]

    /// Takes note of an event if it is a failed login or has an `OpeningReason`.
    mutating func add(_ event: WireAccessReceipt) {
        if let failure = FailedLogIn(event) {
            let attempts = Attempts(
                method: failure.method, person: failure.person, address: failure.address)
            let day = CivilDate.dayNumber(ms: failure.atMs)
            failures[day, default: [:]][attempts, default: DailyFailures()].lastMs = failure.atMs
            failures[day]?[attempts]?.numbers.append(event.number)
        }
        guard let reason = OpeningReason(event), let person = Identifier(event.person),
            let subject = Identifier(event.subject)
        else { return }
        opened[subject]?.removeAll { $0.person == person && $0.reason == reason }
        opened[subject, default: []].append(
            Opening(
                person: person, subject: subject, reason: reason, number: event.number,
                lastMs: event.atMs))
    }

    /// Who joined a patient's team by their own entry.
    func joinings(of subject: Identifier) -> [Opening] {
        opened[subject, default: []].filter { $0.reason == .joined }
    }

    mutating func remove(_ opening: Opening) {
        opened[opening.subject]?.removeAll { $0.number == opening.number }
        if opened[opening.subject]?.isEmpty == true { opened[opening.subject] = nil }
    }

    /// - Parameter day: since 1970, in UTC.
    mutating func forget(before day: Int) {
        reads.forget(before: day)
        failures = failures.filter { $0.key >= day }
        for opening in opened.values.joined() where CivilDate.dayNumber(ms: opening.lastMs) < day {
            remove(opening)
        }
    }

    /// The numbers of the events from which it can be made again, with `reads.bulkListings`.
    var events: [UInt64] {
        var numbers = reads.events
        for opening in opened.values.joined() { numbers.append(opening.number) }
        for (_, tally) in failures.values.joined() { numbers += tally.numbers }
        return numbers
    }

    /// The newest first.
    func openings(sinceMs: UInt64) -> [Opening] {
        opened.values.joined().filter { $0.lastMs >= sinceMs }.sorted { $0.number > $1.number }
    }

    /// The most frequent first. Those that went on until the time count with their whole day.
    func failedLogIns(sinceMs: UInt64) -> [Failures] {
        var totals: [Attempts: Failures] = [:]
        for (attempts, tally) in failures.values.joined() where tally.lastMs >= sinceMs {
            var total = totals[attempts] ?? Failures(attempts: attempts)
            total.count += tally.numbers.count
            total.lastMs = max(total.lastMs, tally.lastMs)
            totals[attempts] = total
        }
        return totals.values.sorted { ($0.count, $0.lastMs) > ($1.count, $1.lastMs) }
    }
}
