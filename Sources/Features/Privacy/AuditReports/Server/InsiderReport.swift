package import CairnKit

/// Reads that a privacy officer should review, each with its reasons. It uses no clock and no
/// store, and its memory grows with readers and patients, not with audit events.
/// docs/reference/access-rules.md explains the reasons.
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

    /// The reads that the access rules in their audit events do not justify.
    private var reads: [Pair: Reads] = [:]
    private var opened = Many(least: InsiderReport.bulkMin)
    private var listed = Many(least: InsiderReport.listedMin)

    package init() {}

    /// Adds an audit event. Events must be added in the order of their numbers.
    ///
    /// - Parameters:
    ///   - isOnTeam: whether the reader was on the treating team, if only by being on duty. Unless
    ///     `isTreated` holds too, the read is reported where the two have a personal tie.
    ///   - isTreated: whether a person was involved in the patient's care by name on a day, which
    ///     is counted from 1970.
    package mutating func add(
        _ receipt: WireAccessReceipt, isOnTeam: Bool = false,
        isTreated: (_ subject: Identifier, _ by: Identifier, _ day: UInt64) throws -> Bool
    ) rethrows {
        guard let (pair, kind, day) = InsiderReport.read(in: receipt) else { return }
        guard kind != .listing else {
            return listed.add(pair, receipt.number, on: day)
        }
        var isExplained = InsiderReport.explaining.contains(receipt.rule)
        if !isExplained {
            var read = reads[pair] ?? Reads()
            if read.day != day {
                read.isTreated = try isTreated(pair.subject, pair.person, day)
                read.day = day
            }
            isExplained = read.isTreated
            if !isExplained {
                read.add(receipt, isExport: kind == .export)
                read.isOfStranger = read.isOfStranger || !isOnTeam
            }
            reads[pair] = read
        }
        if !(isExplained || isOnTeam) || kind == .export {
            opened.add(pair, receipt.number, on: day)
        }
    }

    /// Adds an event that `BulkListings` has found.
    mutating func add(bulkListing receipt: WireAccessReceipt) {
        guard let pair = Pair(receipt) else { return }
        listed.found[pair, default: []].insert(receipt.number)
    }

    /// Whether an opening or export may count in some report. One under a consent may, because the
    /// consent can end.
    static func mayReport(
        _ receipt: WireAccessReceipt,
        isTreated: (_ subject: Identifier, _ by: Identifier, _ day: UInt64) throws -> Bool
    ) rethrows -> Bool {
        guard let (pair, kind, day) = read(in: receipt), kind != .listing else { return false }
        if kind == .export { return true }
        if explaining.contains(receipt.rule), receipt.rule != AccessStep.consent.rawValue {
            return false
        }
        return try !isTreated(pair.subject, pair.person, day)
    }

    /// `nil` unless somebody saw records of another person.
    fileprivate static func read(in receipt: WireAccessReceipt)
        -> (pair: Pair, kind: AccessNote.Kind, day: UInt64)?
    {
        guard let pair = Pair(receipt), let kind = AccessNote.Kind(rawValue: receipt.kind),
            ![.refusal, .erasure].contains(kind), receipt.rule != AccessStep.own.rawValue
        else { return nil }
        return (pair, kind, UInt64(CivilDate.dayNumber(ms: receipt.atMs)))
    }

    /// Each reader and patient with reads that have no known justification.
    package var unexplained: [(person: Identifier, subject: Identifier)] {
        reads.filter { $0.value.count > 0 }.map { ($0.key.person, $0.key.subject) }
    }

    /// Removes the reads of a person who was involved in the patient's care after all. If they
    /// exported anything, the patient still counts towards bulk access.
    package mutating func explain(_ person: Identifier, _ subject: Identifier) {
        let pair = Pair(person: person, subject: subject)
        let read = reads.removeValue(forKey: pair)
        if read?.isTaken == false { opened.found[pair] = nil }
    }

    /// The reads to review, those with the most reasons first. They are selected per reader, so
    /// that one reader's many reads cannot hide another's.
    ///
    /// - Parameters:
    ///   - staff: the readers, as far as anything is known of them.
    ///   - patients: the patients, by subject id.
    package func suspicions(
        staff: [Identifier: Party], patients: [Identifier: Party]
    ) -> [Suspicion] {
        let bulk = opened.found.merging(listed.found) { $0.union($1) }
        var found: [Identifier: [Suspicion]] = [:]
        let strangers = Dictionary(
            reads.filter(\.value.isOfStranger).map { ($0.key.person, 1) }, uniquingKeysWith: +)
        for pair in Set(reads.keys).union(bulk.keys) {
            let patient = patients[pair.subject]
            guard patient?.person != pair.person else { continue }
            let read = reads[pair] ?? Reads()
            var reasons: [Reason] = read.isOfStranger ? [.noRelationship] : []
            if read.count > 0 { reasons += InsiderReport.ties(staff[pair.person], patient) }
            let isGlance =
                !read.isTaken && max(read.count, read.records) <= InsiderReport.glancesMax
                && InsiderReport.inexcusable.isDisjoint(with: reasons)
            let many = bulk[pair] ?? []
            guard !isGlance && !reasons.isEmpty || !many.isEmpty else { continue }
            if !many.isEmpty { reasons.append(.bulk) }
            found[pair.person, default: []].append(
                Suspicion(
                    person: pair.person, subject: pair.subject, reasons: reasons,
                    receipts: many.union(read.receipts).sorted(), records: read.records,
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

    /// The steps of the access decision that justify a read by themselves. A treatment relationship
    /// does not: a visit that names no participant gives one to all staff.
    private static let explaining = Set(
        [AccessStep.emergency, .duty, .order, .consent].map(\.rawValue))

    /// What might make a reader who is not named in a patient's care curious about her.
    private static func ties(_ reader: Party?, _ patient: Party?) -> [Reason] {
        guard let patient else { return [] }
        var reasons: [Reason] = []
        if patient.isStaff { reasons.append(.coWorker) }
        if let reader {
            if !reader.families.isDisjoint(with: patient.families) { reasons.append(.sameName) }
            if !reader.addresses.isDisjoint(with: patient.addresses) {
                reasons.append(.sameAddress)
            }
        }
        if patient.isPublic { reasons.append(.publicPerson) }
        return reasons
    }
}

/// Finds the events by which somebody listed many patients in a day. Listings are too many to look
/// at twice. It outlives erasures, so it keeps no patient's id.
struct BulkListings: Sendable {
    /// By day since 1970, reader and the hash of a patient's id: the number of the first event.
    private var counted: [UInt64: [Identifier: [Int: UInt64]]] = [:]
    /// By day, the numbers of the events to report.
    private var found: [UInt64: [UInt64]] = [:]

    init() {}

    /// Ignores events that are no listings.
    mutating func add(_ receipt: WireAccessReceipt) {
        guard let (pair, kind, day) = InsiderReport.read(in: receipt), kind == .listing else {
            return
        }
        if counted[day] == nil {
            // Around midnight, the events of two days alternate.
            counted = counted.filter { $0.key + 1 >= day }
        }
        let patient = pair.subject.hashValue
        let count = counted[day]?[pair.person]?.count ?? 0
        guard count < InsiderReport.listedMin, counted[day]?[pair.person]?[patient] == nil else {
            return
        }
        counted[day, default: [:]][pair.person, default: [:]][patient] = receipt.number
        guard count + 1 == InsiderReport.listedMin, let events = counted[day]?[pair.person] else {
            return
        }
        found[day, default: []] += events.values.sorted().prefix(InsiderReport.namedMax)
    }

    /// The numbers of the events that were found from a day on, in ascending order.
    func events(fromDay first: UInt64) -> [UInt64] {
        found.filter { $0.key >= first }.flatMap(\.value).sorted()
    }

    mutating func forget(before day: UInt64) { found = found.filter { $0.key >= day } }
}

private struct Pair: Hashable {
    let person: Identifier
    let subject: Identifier
}

extension Pair {
    /// `nil` if the audit event has no person or no patient.
    init?(_ receipt: WireAccessReceipt) {
        guard let person = Identifier(receipt.person), let subject = Identifier(receipt.subject)
        else { return nil }
        self.init(person: person, subject: subject)
    }
}

/// Finds readers who accessed many patients in one day. It tracks one day at a time per reader.
private struct Many {
    /// How many patients in one day count as bulk access.
    let least: Int
    private var days: [Identifier: Day] = [:]
    /// The reader and patient pairs that were part of a bulk access, with their audit events.
    var found: [Pair: Set<UInt64>] = [:]

    init(least: Int) { self.least = least }

    mutating func add(_ pair: Pair, _ receipt: UInt64, on number: UInt64) {
        let isMany = days[pair.person, default: Day()].add(
            pair.subject, receipt, on: number, atMost: least)
        guard isMany, let day = days[pair.person] else { return }
        // Keep only as many as are reported: the hundreds that everybody lists each day would fill
        // the memory.
        let first = day.patients.sorted { $0.value < $1.value }.prefix(InsiderReport.namedMax)
        for (subject, receipt) in first {
            found[Pair(person: pair.person, subject: subject), default: []].insert(receipt)
        }
    }
}

private struct Day {
    /// Days since 1970.
    var number: UInt64 = 0
    /// The patients accessed that day, each with the number of the first audit event.
    var patients: [Identifier: UInt64] = [:]

    /// Adds a patient, and returns whether this brought the day's count up to `most`.
    mutating func add(
        _ patient: Identifier, _ receipt: UInt64, on number: UInt64, atMost most: Int
    ) -> Bool {
        if self.number != number { self = Day(number: number) }
        guard patients.count < most, patients[patient] == nil else { return false }
        patients[patient] = receipt
        return patients.count == most
    }
}

/// One person's reads about one patient that have no known justification.
private struct Reads {
    /// The last day that was checked, and whether the reader treated the patient on that day.
    var day: UInt64?
    var isTreated = false
    /// The number of requests.
    var count = 0
    /// The number of records that they showed.
    var records = 0
    /// Whether one of the requests came from outside the treating team.
    var isOfStranger = false
    /// Whether one of the requests was an export.
    var isTaken = false
    /// The numbers of the first audit events.
    var receipts: [UInt64] = []
    /// The number of the audit event that may continue the last request, since one event holds only
    /// a limited number of records.
    private var next: UInt64?
    /// The time and the grounds of the last request, which leaves one audit event for each ground.
    private var atMs: UInt64 = 0
    private var grounds: Set<Ground> = []

    private struct Ground: Hashable {
        let kind: String
        let rule: String
        let basis: Digest?
        let custodian: Identifier?
    }

    mutating func add(_ receipt: WireAccessReceipt, isExport: Bool) {
        let ground = Ground(
            kind: receipt.kind, rule: receipt.rule, basis: Digest(receipt.basis),
            custodian: Identifier(receipt.custodian))
        let isOfLast = receipt.atMs == atMs && grounds.insert(ground).inserted && count > 0
        if receipt.number != next, !isOfLast {
            count += 1
            atMs = receipt.atMs
            grounds = [ground]
        }
        next = receipt.records.count < AccessNote.recordsMax ? nil : receipt.number + 1
        records += receipt.records.count
        if isExport { isTaken = true }
        if receipts.count < InsiderReport.receiptsMax { receipts.append(receipt.number) }
    }
}
