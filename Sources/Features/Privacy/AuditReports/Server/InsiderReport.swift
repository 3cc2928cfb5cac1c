package import CairnKit

/// A person's reads about a patient on one day, which care explains either all or not at all.
struct DailyRead: Hashable, Sendable {
    let subject, person: Identifier
    /// Since 1970, in UTC.
    let day: Int
}

/// Reads that a privacy officer should review, each with its reasons. It uses no clock and no
/// store, and a report's work grows with the readers and patients in it, not with audit events.
/// docs/guides/audit-log.md explains the reasons.
package struct InsiderReport: Sendable {
    /// A person as the report compares them: staff and patients alike.
    package struct Party: Sendable {
        /// Their person id on the ledger.
        package var person: Identifier?
        /// Family names and addresses, normalised so that they can be compared.
        package var families: Set<String> = []
        package var addresses: Set<String> = []
        /// Whether they work at this member.
        package var isStaff = false
        /// Whether they are a public figure.
        package var isPublic = false

        /// What might make a reader who is not named in this patient's care curious about her.
        func ties(to reader: Party) -> [Reason] {
            var reasons: [Reason] = []
            if isStaff { reasons.append(.coWorker) }
            if !reader.families.isDisjoint(with: families) { reasons.append(.sameName) }
            if !reader.addresses.isDisjoint(with: addresses) { reasons.append(.sameAddress) }
            if isPublic { reasons.append(.publicPerson) }
            return reasons
        }
    }

    /// Why a read should be looked at.
    package enum Reason: String, Sendable, CaseIterable {
        case noRelationship = "no-relationship"
        case coWorker = "co-worker"
        case sameName = "same-name"
        case sameAddress = "same-address"
        case publicPerson = "public-person"
        case bulk
    }

    /// What one person read about one patient.
    package struct Suspicion: Sendable, Equatable {
        package let person: Identifier
        package let subject: Identifier
        package let reasons: [Reason]
        /// The numbers of the audit events, in ascending order.
        package let receipts: [UInt64]
        /// How many records were read without a justification, counting repetitions.
        package let records: Int
        /// Of how many patients the same person read any that way.
        package let patients: Int

        /// The sort weight. Bulk access alone has none, so that listing hundreds of patients, as
        /// reception does each day, hides no other read.
        fileprivate var weight: Int { reasons == [.bulk] ? 0 : reasons.count }
    }

    /// Up to this many requests about a patient count as accidental, if they showed no more records
    /// than that, and no reason is in `inexcusable`.
    static let glancesMax = 2
    private static let inexcusable: Set<Reason> = [.sameAddress, .publicPerson]
    /// How many patients one person must read in a day (UTC) to count as bulk access. `listedMin`
    /// is the threshold for patients who only appeared in lists.
    static let bulkMin = 20
    static let listedMin = 500
    /// Most patients reported for one reader, and most audit events for each of them.
    static let namedMax = 20
    static let receiptsMax = 64

    /// The steps of the access decision that always justify a read. A treatment relationship does
    /// not: a visit that names no participant gives one to all staff.
    private static let justifying = Set([AccessStep.emergency, .duty, .order].map(\.rawValue))

    /// The reads that nothing explains, by patient.
    private var reads: [Identifier: [DailyRead: Reads]] = [:]
    /// Up to `bulkMin` patients whom a reader exported, whatever explains that.
    private var exported: [ReaderDay: FirstEvents] = [:]
    /// The patients whom a reader has listed so far, while they are fewer than `listedMin`.
    private var listed: [ReaderDay: FirstEvents] = [:]
    /// The first patients of those who listed more.
    private var listedInBulk: [ReaderDay: FirstEvents] = [:]
    private var newestDay = 0

    // MARK: Adding

    /// Counts a listing or an export towards bulk access. Counting one twice changes nothing.
    ///
    /// - Parameter isBulk: it is one of an earlier report's `bulkListings`.
    /// - Returns: the read, if somebody saw another person's records and that needs an explanation.
    mutating func count(_ event: WireAccessReceipt, isBulk: Bool = false) -> DailyRead? {
        guard let person = Identifier(event.person), let subject = Identifier(event.subject),
            let kind = AccessNote.Kind(rawValue: event.kind), kind != .refusal, kind != .erasure,
            event.rule != AccessStep.own.rawValue
        else { return nil }
        let key = ReaderDay(person: person, day: CivilDate.dayNumber(ms: event.atMs))
        if isBulk {
            listedInBulk[key, default: [:]][subject] = event.number
        } else if kind == .listing {
            countListing(of: subject, key, number: event.number)
        } else if kind == .export, exported[key]?[subject] == nil,
            exported[key, default: [:]].count < InsiderReport.bulkMin
        {
            exported[key, default: [:]][subject] = event.number
        }
        guard kind != .listing, !InsiderReport.justifying.contains(event.rule) else { return nil }
        return DailyRead(subject: subject, person: person, day: key.day)
    }

    private mutating func countListing(of subject: Identifier, _ key: ReaderDay, number: UInt64) {
        if key.day > newestDay {
            newestDay = key.day
            // Around midnight, the events of two days alternate.
            listed = listed.filter { $0.key.day + 1 >= key.day }
        }
        guard listedInBulk[key] == nil, listed[key]?[subject] == nil else { return }
        listed[key, default: [:]][subject] = number
        guard listed[key]?.count == InsiderReport.listedMin else { return }
        listedInBulk[key] = listed.removeValue(forKey: key).map(InsiderReport.first)
    }

    /// Keeps an event that nothing explains. Those of one read must come in the order of their
    /// numbers, and each only once.
    ///
    /// - Parameter isOnTeam: whether the reader was on the treating team, if only by being on duty.
    ///   Such a read is reported only where the two have a personal tie.
    mutating func keep(
        _ event: WireAccessReceipt, as read: DailyRead, isOnTeam: Bool = false, ties: [Reason] = []
    ) {
        reads[read.subject, default: [:]][read, default: Reads()]
            .add(event, isOnTeam: isOnTeam, ties: ties)
    }

    // MARK: Revising

    /// The ties of a kept read; `nil` if it is not kept.
    func ties(of read: DailyRead) -> [Reason]? { reads[read.subject]?[read]?.ties }

    /// The kept reads about a patient.
    func unexplained(about subject: Identifier) -> [DailyRead] {
        Array(reads[subject, default: [:]].keys)
    }

    /// The kept reads of some people.
    func unexplained(by people: Set<Identifier>) -> [DailyRead] {
        reads.values.flatMap { $0.keys }.filter { people.contains($0.person) }
    }

    /// Gives a kept read its present ties, or removes it.
    ///
    /// - Parameter ties: `nil` if the read is explained after all.
    mutating func revise(_ read: DailyRead, ties: [Reason]?) {
        guard let known = reads[read.subject]?[read] else { return }
        if let ties, known.isOfStranger || !ties.isEmpty {
            reads[read.subject]?[read]?.ties = ties
        } else {
            reads[read.subject]?[read] = nil
            if reads[read.subject]?.isEmpty == true { reads[read.subject] = nil }
        }
    }

    mutating func forget(before day: Int) {
        for read in reads.values.flatMap({ $0.keys }) where read.day < day {
            revise(read, ties: nil)
        }
        exported = exported.filter { $0.key.day >= day }
        listed = listed.filter { $0.key.day >= day }
        listedInBulk = listedInBulk.filter { $0.key.day >= day }
    }

    // MARK: Reporting

    /// The numbers of the events from which it can be made again, with `bulkListings`.
    var events: [UInt64] {
        var numbers = [UInt64]()
        for (_, read) in reads.values.joined() { numbers += read.numbers }
        for first in exported.values { numbers += first.values }
        for first in listed.values { numbers += first.values }
        return numbers
    }

    /// The numbers of the events that stand for a reader's many listings of a day.
    var bulkListings: [UInt64] { listedInBulk.values.flatMap { $0.values } }

    /// The reads to review, those with the most reasons first. They are selected per reader, so
    /// that one reader's many reads cannot hide another's.
    ///
    /// - Parameter sinceMs: a read that went on until then counts with its whole day.
    func suspicions(sinceMs: UInt64 = 0) -> [Suspicion] {
        let bulk = bulkAccesses(fromDay: CivilDate.dayNumber(ms: sinceMs))
        var totals: [Pair: Reads] = bulk.mapValues { _ in Reads() }
        for (key, read) in reads.values.joined() where read.lastMs >= sinceMs {
            totals[Pair(person: key.person, subject: key.subject), default: Reads()].merge(read)
        }
        var strangers: [Identifier: Int] = [:]
        for (pair, read) in totals where read.isOfStranger {
            strangers[pair.person, default: 0] += 1
        }
        var found: [Identifier: [Suspicion]] = [:]
        for (pair, read) in totals {
            var reasons: [Reason] = read.isOfStranger ? [.noRelationship] : []
            reasons += read.ties
            let isGlance =
                !read.isTaken && max(read.count, read.records) <= InsiderReport.glancesMax
                && InsiderReport.inexcusable.isDisjoint(with: reasons)
            let many = bulk[pair] ?? []
            guard !isGlance && !reasons.isEmpty || !many.isEmpty else { continue }
            if !many.isEmpty { reasons.append(.bulk) }
            let first = read.numbers.sorted().prefix(InsiderReport.receiptsMax)
            found[pair.person, default: []].append(
                Suspicion(
                    person: pair.person, subject: pair.subject, reasons: reasons,
                    receipts: many.union(first).sorted(), records: read.records,
                    patients: strangers[pair.person, default: 0]))
        }
        let named = found.values.flatMap {
            $0.sorted(by: InsiderReport.isFirst).prefix(InsiderReport.namedMax).enumerated()
        }
        // The response may be truncated, so at equal weight every reader's first entry comes before
        // any reader's second.
        return named.sorted { left, right in
            left.element.weight == right.element.weight && left.offset != right.offset
                ? left.offset < right.offset
                : InsiderReport.isFirst(left.element, right.element)
        }.map(\.element)
    }

    private static func isFirst(_ left: Suspicion, _ right: Suspicion) -> Bool {
        left.weight == right.weight
            ? (right.records, left.person, left.subject)
                < (left.records, right.person, right.subject)
            : left.weight > right.weight
    }

    /// The first patients of each day on which a reader saw many, with their audit events.
    private func bulkAccesses(fromDay day: Int) -> [Pair: Set<UInt64>] {
        var opened = exported
        for (key, read) in reads.values.joined() where key.day >= day && read.isOfStranger {
            guard let number = read.numbers.first else { continue }
            let reader = ReaderDay(person: key.person, day: key.day)
            let earliest = min(number, opened[reader]?[key.subject] ?? number)
            opened[reader, default: [:]][key.subject] = earliest
        }
        opened = opened.filter { $0.value.count >= InsiderReport.bulkMin }
        var bulk: [Pair: Set<UInt64>] = [:]
        for (key, patients) in [opened, listedInBulk].joined() where key.day >= day {
            for (subject, number) in InsiderReport.first(patients) {
                bulk[Pair(person: key.person, subject: subject), default: []].insert(number)
            }
        }
        return bulk
    }

    /// As many as are reported.
    private static func first(_ patients: FirstEvents) -> FirstEvents {
        let last = patients.values.sorted().prefix(namedMax).last ?? 0
        return patients.filter { $0.value <= last }
    }
}

/// By patient, the number of the first audit event.
private typealias FirstEvents = [Identifier: UInt64]

private struct ReaderDay: Hashable {
    let person: Identifier
    /// Since 1970, in UTC.
    let day: Int
}

private struct Pair: Hashable {
    let person: Identifier
    let subject: Identifier
}

/// One person's reads about one patient that have no known justification.
private struct Reads {
    /// The number of requests.
    var count = 0
    /// The number of records that they showed.
    var records = 0
    /// Whether one of the requests came from outside the treating team.
    var isOfStranger = false
    /// Whether one of the requests was an export.
    var isTaken = false
    var ties: [InsiderReport.Reason] = []
    /// The numbers of the audit events.
    var numbers: [UInt64] = []
    /// The time of the last request.
    var lastMs: UInt64 = 0
    /// The number of the audit event that may continue the last request, since one event holds only
    /// a limited number of records.
    private var next: UInt64?
    /// The grounds of the last request, which leaves one audit event for each.
    private var grounds: Set<Ground> = []

    private struct Ground: Hashable {
        let kind: String
        let rule: String
        let basis: Digest?
        let custodian: Identifier?
    }

    init() {}

    mutating func add(_ receipt: WireAccessReceipt, isOnTeam: Bool, ties: [InsiderReport.Reason]) {
        let ground = Ground(
            kind: receipt.kind, rule: receipt.rule, basis: Digest(receipt.basis),
            custodian: Identifier(receipt.custodian))
        let isOfLast = receipt.atMs == lastMs && grounds.insert(ground).inserted && count > 0
        if receipt.number != next, !isOfLast {
            count += 1
            lastMs = receipt.atMs
            grounds = [ground]
        }
        next = receipt.records.count < AccessNote.recordsMax ? nil : receipt.number + 1
        records += receipt.records.count
        if !isOnTeam { isOfStranger = true }
        if receipt.kind == AccessNote.Kind.export.rawValue { isTaken = true }
        self.ties = ties
        numbers.append(receipt.number)
    }

    /// Adds another day's, with only as many of its events as a report names.
    mutating func merge(_ other: Reads) {
        count += other.count
        records += other.records
        isOfStranger = isOfStranger || other.isOfStranger
        isTaken = isTaken || other.isTaken
        numbers += other.numbers.prefix(InsiderReport.receiptsMax)
        guard other.lastMs >= lastMs else { return }
        lastMs = other.lastMs
        ties = other.ties
    }
}
