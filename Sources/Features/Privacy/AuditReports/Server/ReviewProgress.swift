import CairnKit

/// The changes to records that may alter findings.
struct ChartChanges: Sendable {
    /// By patient, the records that were written.
    fileprivate var written: [Identifier: Set<Identifier>] = [:]
    /// The patients whose ties may have changed, or whose chart has lost a record.
    private(set) var revised: Set<Identifier> = []
    /// References to Practitioners and PractitionerRoles.
    fileprivate var staff: Set<String> = []

    init() {}

    /// Writes wait for this, so it reads nothing.
    mutating func add(_ change: FoundRecord) {
        let row = change.row
        if row.type == "Practitioner" || row.type == "PractitionerRole" {
            staff.insert(row.reference)
        }
        guard let subject = change.data.subject, !row.isPrivate else { return }
        written[subject, default: []].insert(row.record)
        let isUpdatedPatient = row.type == "Patient" && row.version > 1
        if change.data.entries == nil
            || isUpdatedPatient && change.mayChange(InsiderReport.Party.parameters)
        {
            revised.insert(subject)
        }
    }
}

/// The findings in the audit log up to some event, and the work that is due on them. Work that
/// fails stays due.
struct ReviewProgress: Sendable {
    /// What a start continues from. It has no ids, and nothing from any record.
    struct Saved: Codable, Sendable {
        let firstDay: Int
        /// The number and the time of the last event that was judged.
        let last, lastMs: UInt64
        /// The numbers of the events to judge again, each as its distance from the one before.
        let gaps: [UInt64]
        /// Those of them that are `InsiderReport.bulkListings`.
        let bulkListings: [UInt64]
    }

    /// Events that are in memory at once.
    private static let eventsAtOnce = 1_024
    /// Some 5 MB.
    private static let explainedMax = 100_000

    private let access: AccessControl
    private(set) var findings = AuditFindings()
    /// The first day that the findings cover, since 1970, in UTC.
    private(set) var firstDay: Int
    /// The number and the time of the last event that was judged.
    private var last: UInt64 = 0
    private var lastMs: UInt64 = 0
    /// The earlier events to judge again, in descending order.
    private var again: [UInt64] = []
    private var bulkListings: Set<UInt64> = []
    /// Kept reads, each with the records that were written in its chart since it was judged.
    private var outdated: [DailyRead: Set<Identifier>] = [:]
    /// Kept reads to judge by their whole chart.
    private var doubtful: Set<DailyRead> = []
    /// The patients for whom somebody may have recorded care after joining their team.
    private var joined: Set<Identifier> = []
    private var revised: Set<Identifier> = []
    private var staff: Set<String> = []
    /// So that a chart is searched once for each reader and day.
    private var explained: Set<DailyRead> = []
    /// Reads without a personal tie, so that a Patient is opened once for each reader and day.
    private var untied: Set<DailyRead> = []

    /// Begins with `firstDay`, unless what was saved belongs to this audit log. Blocking.
    init(_ access: AccessControl, firstDay: Int, saved: Saved?) throws {
        self.access = access
        self.firstDay = firstDay
        // The log may have been replaced with an older one.
        guard let saved,
            try access.log.receipts(after: saved.last - 1, limit: 1).first?.atMs == saved.lastMs
        else {
            last = try access.log.count(beforeMs: Duration.days(firstDay).ms)
            return
        }
        self.firstDay = saved.firstDay
        last = saved.last
        lastMs = saved.lastMs
        var number = UInt64.zero
        for gap in saved.gaps {
            number += gap
            again.append(number)
        }
        again.reverse()
        bulkListings = Set(saved.bulkListings)
    }

    /// `nil` if nothing was judged, or changes to patients are not yet traced.
    var saved: Saved? {
        guard last > 0, revised.isEmpty else { return nil }
        let bulk = bulkListings.union(findings.reads.bulkListings)
        let numbers = bulk.union(findings.events).union(again).sorted()
        let previous = [UInt64.zero] + numbers
        return Saved(
            firstDay: firstDay, last: last, lastMs: lastMs,
            gaps: zip(numbers, previous).map { $0 - $1 }, bulkListings: bulk.sorted())
    }

    /// How many events, records and patients wait to be judged.
    var backlog: Int {
        let unread = Int(clamping: max(access.log.count, last) - last)
        let written = outdated.values.reduce(0) { $0 + $1.count }
        return unread + written + again.count + revised.count
    }

    /// - Parameter day: since 1970, in UTC.
    mutating func forget(before day: Int) {
        guard day > firstDay else { return }
        firstDay = day
        findings.forget(before: day)
        explained = []
        untied = []
    }

    // MARK: Changed records

    /// Notes what is due because of changes. It reads nothing.
    mutating func note(_ changes: ChartChanges) {
        for (subject, records) in changes.written {
            for read in findings.reads.unexplained(about: subject) {
                outdated[read, default: []].formUnion(records)
            }
            if !findings.joinings(of: subject).isEmpty { joined.insert(subject) }
        }
        revised.formUnion(changes.revised)
        staff.formUnion(changes.staff)
    }

    /// Finds the reads that the changes to patients and staff affect. Blocking.
    mutating func traceChanges() throws {
        let index = access.records.index
        let people = Set(try staff.flatMap { try index.people(behind: $0) })
        if !people.isEmpty {
            doubtful.formUnion(findings.reads.unexplained(by: people))
            untied = untied.filter { !people.contains($0.person) }
        }
        staff = []
        guard !revised.isEmpty else { return }
        var numbers = [UInt64]()
        var present = [Identifier]()
        for subject in revised {
            let rows = try index.records(ofSubject: subject, type: "Patient")
            if rows.allSatisfy(\.deleted) {
                // Her ties are gone, and so is the care that explained the other reads.
                for read in findings.reads.unexplained(about: subject) {
                    findings.reads.revise(read, ties: [])
                }
            } else {
                numbers += try judgedEvents(about: subject)
                present.append(subject)
            }
        }
        for subject in present {
            for read in findings.reads.unexplained(about: subject) {
                findings.reads.revise(read, ties: nil)
            }
        }
        again = Set(again).union(numbers).sorted(by: >)
        explained = explained.filter { [revised] in !revised.contains($0.subject) }
        untied = untied.filter { [revised] in !revised.contains($0.subject) }
        revised = []
    }

    private func judgedEvents(about subject: Identifier) throws -> [UInt64] {
        var numbers = [UInt64]()
        _ = try access.log.receipts(
            of: subject, newest: 1, until: { CivilDate.dayNumber(ms: $0.atMs) < firstDay },
            where: { event in
                if event.number <= last { numbers.append(event.number) }
                return false
            })
        return numbers
    }

    /// Judges again the findings whose records have changed.
    mutating func reviseFindings() async throws {
        var judge = ReadJudge(access)
        for read in doubtful.union(outdated.keys) {
            try Task.checkCancellation()
            let written = doubtful.contains(read) ? nil : outdated[read]
            do {
                let ties = try await judge.ties(ifUnexplained: read, written: written)
                findings.reads.revise(read, ties: ties)
                doubtful.remove(read)
            } catch let error as NodeError where error.code == .unavailable {
                if findings.reads.ties(of: read) == nil {
                    doubtful.remove(read)
                } else {
                    doubtful.insert(read)
                }
            }
            outdated[read] = nil
        }
        for subject in joined {
            for opening in findings.joinings(of: subject) {
                if try access.hasRecordedCare(opening.person, of: subject, sinceMs: opening.lastMs)
                {
                    findings.remove(opening)
                }
            }
            joined.remove(subject)
        }
    }

    // MARK: Audit events

    /// Judges the next events up to a number; false if none was left.
    mutating func judgeEvents(through end: UInt64) async throws -> Bool {
        let events: [WireAccessReceipt]
        if !again.isEmpty {
            let numbers = again.suffix(Self.eventsAtOnce).sorted()
            events = try access.log.receipts(numbered: numbers)
        } else if last < end {
            events = try access.log.receipts(after: last, limit: Self.eventsAtOnce)
            if events.isEmpty { throw NodeError(.damaged, "audit event \(last + 1) is missing") }
        } else {
            return false
        }
        var judge = ReadJudge(access)
        for event in events {
            try Task.checkCancellation()
            // What is read at another member, its own officers look at.
            if Identifier(event.member) == access.member,
                CivilDate.dayNumber(ms: event.atMs) >= firstDay
            {
                try await add(event, &judge)
            }
            if event.number > last {
                last = event.number
                lastMs = event.atMs
            } else {
                bulkListings.remove(again.removeLast())
            }
        }
        return true
    }

    private mutating func add(_ event: WireAccessReceipt, _ judge: inout ReadJudge) async throws {
        let read = findings.reads.count(event, isBulk: bulkListings.contains(event.number))
        if let read, !explained.contains(read) { try await examine(event, read, &judge) }
        findings.add(event)
        if OpeningReason(event) == .joined, let subject = Identifier(event.subject) {
            joined.insert(subject)
        }
    }

    private mutating func examine(
        _ event: WireAccessReceipt, _ read: DailyRead, _ judge: inout ReadJudge
    ) async throws {
        let standing = try judge.standing(of: event)
        guard standing != .justified else { return }
        var ties = findings.reads.ties(of: read)
        do {
            if standing == .onTeam, try await !hasTie(read, &judge) { return }
            if ties == nil { ties = try await judge.ties(ifUnexplained: read) }
        } catch let error as NodeError where error.code == .unavailable {
            // One record that cannot be read now must neither lose a read nor hold up the others.
            ties = ties ?? []
            doubtful.insert(read)
        }
        if let ties {
            findings.reads.keep(event, as: read, isOnTeam: standing == .onTeam, ties: ties)
        } else {
            if explained.count >= Self.explainedMax { explained = [] }
            explained.insert(read)
        }
    }

    private mutating func hasTie(_ read: DailyRead, _ judge: inout ReadJudge) async throws -> Bool {
        guard !untied.contains(read) else { return false }
        if let ties = try await judge.ties(of: read), !ties.isEmpty { return true }
        if untied.count >= Self.explainedMax { untied = [] }
        untied.insert(read)
        return false
    }
}
