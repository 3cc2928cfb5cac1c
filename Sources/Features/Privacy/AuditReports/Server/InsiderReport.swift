package import CairnKit

/// Reads that a privacy officer should look at, each with its reasons. Pure: knows no clock and no
/// store, and grows with readers and patients, not with receipts. docs/reference/access-rules.md
/// says what the reasons mean.
package struct InsiderReport: Sendable {
    /// A person as the report compares them: staff and patients alike.
    package struct Party: Sendable {
        /// On the ledger.
        package var person: Identifier?
        /// Family names and addresses, each written the same way wherever it is the same.
        package var families: Set<String> = []
        package var addresses: Set<String> = []
        /// Whether they work at this member.
        package var isStaff = false
        /// Whether the public knows them.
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
        /// Numbers of the receipts, in their order.
        package let receipts: [UInt64]

        /// Who finds hundreds in lists, as reception does each day, hides no other read by that.
        fileprivate var weight: Int { reasons == [.bulk] ? 0 : reasons.count }
    }

    /// So many requests about a patient happen by mistake, but for those where that is no excuse.
    static let glancesMax = 2
    private static let inexcusable: Set<Reason> = [.sameAddress, .publicPerson]
    /// Patients in a day (UTC) from which on one person's reads are many, and the same of those who
    /// were only found in lists.
    static let bulkMin = 20
    static let listedMin = 500
    /// Patients that are named for one reader, and receipts for each of them.
    static let namedMax = 20
    static let receiptsMax = 64

    /// What the rules of the receipts do not explain.
    private var reads: [Pair: Reads] = [:]
    private var opened = Many(least: InsiderReport.bulkMin)
    private var listed = Many(least: InsiderReport.listedMin)

    package init() {}

    /// Takes over a receipt; they come in the order of their numbers.
    ///
    /// - Parameter isTreated: whether somebody had to do with the patient on a day since 1970.
    package mutating func add(
        _ receipt: WireAccessReceipt,
        isTreated: (_ subject: Identifier, _ by: Identifier, _ day: UInt64) throws -> Bool
    ) rethrows {
        guard let pair = Pair(receipt), let kind = AccessNote.Kind(rawValue: receipt.kind),
            ![.refusal, .erasure].contains(kind), receipt.rule != AccessStep.own.rawValue
        else { return }
        let day = UInt64(CivilDate.dayNumber(ms: receipt.atMs))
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
            if !isExplained { read.add(receipt, isExport: kind == .export) }
            reads[pair] = read
        }
        if !isExplained || kind == .export { opened.add(pair, receipt.number, on: day) }
    }

    /// Who read without a reason that is known, and about whom.
    package var unexplained: [(person: Identifier, subject: Identifier)] {
        reads.filter { $0.value.count > 0 }.map { ($0.key.person, $0.key.subject) }
    }

    /// Takes back what somebody opened who had to do with the patient after all. What they took
    /// along stays one of many.
    package mutating func explain(_ person: Identifier, _ subject: Identifier) {
        let pair = Pair(person: person, subject: subject)
        let read = reads.removeValue(forKey: pair)
        if read?.isTaken == false { opened.found[pair] = nil }
    }

    /// The reads that should be looked at, those with the most reasons first: of each reader, so
    /// that nobody hides among many reads of another one.
    ///
    /// - Parameters:
    ///   - staff: who reads, as far as anything is known of them.
    ///   - patients: by subject.
    package func suspicions(
        staff: [Identifier: Party], patients: [Identifier: Party]
    ) -> [Suspicion] {
        let bulk = opened.found.merging(listed.found) { $0.union($1) }
        var found: [Identifier: [Suspicion]] = [:]
        for pair in Set(reads.keys).union(bulk.keys) {
            let patient = patients[pair.subject]
            guard patient?.person != pair.person else { continue }
            let read = reads[pair] ?? Reads()
            var reasons =
                read.count > 0 ? InsiderReport.reasons(staff[pair.person], patient) : []
            let isGlance =
                !read.isTaken && read.count <= InsiderReport.glancesMax
                && InsiderReport.inexcusable.isDisjoint(with: reasons)
            let many = bulk[pair] ?? []
            guard !isGlance || !many.isEmpty else { continue }
            if !many.isEmpty { reasons.append(.bulk) }
            found[pair.person, default: []].append(
                Suspicion(
                    person: pair.person, subject: pair.subject, reasons: reasons,
                    receipts: many.union(read.receipts).sorted()))
        }
        let named = found.values.flatMap {
            $0.sorted(by: InsiderReport.isFirst).prefix(InsiderReport.namedMax).enumerated()
        }
        // An answer may have no room for all: nobody's second comes before anybody's first.
        return named.sorted { left, right in
            left.element.weight == right.element.weight && left.offset != right.offset
                ? left.offset < right.offset
                : InsiderReport.isFirst(left.element, right.element)
        }.map(\.element)
    }

    private static func isFirst(_ left: Suspicion, _ right: Suspicion) -> Bool {
        left.weight == right.weight
            ? (left.person, left.subject) < (right.person, right.subject)
            : left.weight > right.weight
    }

    /// Steps of the decision that say themselves why somebody read. A relationship does not: all
    /// staff have one by a visit that names nobody.
    private static let explaining = Set(
        [AccessStep.emergency, .duty, .order, .consent].map(\.rawValue))

    /// Of somebody who reads about a patient whom they do not treat.
    private static func reasons(_ reader: Party?, _ patient: Party?) -> [Reason] {
        var reasons = [Reason.noRelationship]
        guard let patient else { return reasons }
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

private struct Pair: Hashable {
    let person: Identifier
    let subject: Identifier
}

extension Pair {
    /// `nil` where a receipt is about nobody.
    init?(_ receipt: WireAccessReceipt) {
        guard let person = Identifier(receipt.person), let subject = Identifier(receipt.subject)
        else { return nil }
        self.init(person: person, subject: subject)
    }
}

/// Who came to know of many patients in one day. Of each reader it knows a day at a time.
private struct Many {
    /// Patients from which on they are many.
    let least: Int
    private var days: [Identifier: Day] = [:]
    /// One of many each, with receipts that show it.
    var found: [Pair: Set<UInt64>] = [:]

    init(least: Int) { self.least = least }

    mutating func add(_ pair: Pair, _ receipt: UInt64, on number: UInt64) {
        let isMany = days[pair.person, default: Day()].add(
            pair.subject, receipt, on: number, atMost: least)
        guard isMany, let day = days[pair.person] else { return }
        // No more are named, and hundreds that everybody finds each day would fill the memory.
        let first = day.patients.sorted { $0.value < $1.value }.prefix(InsiderReport.namedMax)
        for (subject, receipt) in first {
            found[Pair(person: pair.person, subject: subject), default: []].insert(receipt)
        }
    }
}

private struct Day {
    /// Since 1970.
    var number: UInt64 = 0
    /// With the first receipt of each.
    var patients: [Identifier: UInt64] = [:]

    /// Whether that makes them as many as are looked at.
    mutating func add(
        _ patient: Identifier, _ receipt: UInt64, on number: UInt64, atMost most: Int
    ) -> Bool {
        if self.number != number { self = Day(number: number) }
        guard patients.count < most, patients[patient] == nil else { return false }
        patients[patient] = receipt
        return patients.count == most
    }
}

/// What one person read about one patient without a reason that is known.
private struct Reads {
    /// The last day that was asked about, and whether the patient was treated by them then.
    var day: UInt64?
    var isTreated = false
    /// Requests.
    var count = 0
    /// Whether one of them took something along.
    var isTaken = false
    /// Numbers of the first receipts.
    var receipts: [UInt64] = []
    /// The number of the receipt that may go on with the last request: each names so many records.
    private var next: UInt64?
    /// When the last request was, and on what grounds: of each it leaves a receipt.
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
        if isExport { isTaken = true }
        if receipts.count < InsiderReport.receiptsMax { receipts.append(receipt.number) }
    }
}
