import CairnKit

/// A doctor has seen one version of a critical result that has no order at this member.
struct ResultAcknowledgement: PatientRecordValue {
    static let kind = "result-acknowledgement"

    let record: String
    /// Its `ResultPart.key`.
    let version: String
    let person: String
    let atMs: Int64

    var filing: PatientFiling {
        PatientFiling(
            name: version, patient: nil, sources: [record].compactMap { Identifier(hex: $0) },
            keys: [version, record])
    }
}

/// Finds critical results, with or without an order, that nobody has acknowledged.
///
/// Like `ResultTracker`, it searches with the node's own rights. What it finds is then read through
/// the caller's reader.
final class CriticalResults: ResultSource {
    struct Facts: Sendable {
        /// The id of the Patient whose age and sex were used.
        let patientID: String?
        let patientVersion: UInt32?
        let isCritical: Bool
        /// What was measured; `nil` if it is withdrawn or has no value.
        let test: String?
        let signs: VitalSet.Signs
    }

    /// `Unacknowledged`, before anything is opened for the caller.
    typealias Sifted = (
        results: [(found: FoundRecord, path: String)], isComplete: Bool, isCut: Bool
    )

    /// How many of the newest results of one kind are checked.
    static let siftedMax = 2_000
    /// How long a result without a requester stays on every doctor's home page.
    static let recentDays = 7
    /// A result that was this old on arrival counts as history once the test has been repeated.
    private static let historyMs = Duration.days(30).signedMs
    /// This many cached facts take a few tens of megabytes.
    private static let factsMax = 200_000
    static let vitalSigns = IndexClause.codes("category", ["vital-signs"])

    let acknowledgements: PatientRecordStore<ResultAcknowledgement>
    let access: AccessControl
    /// By the locator of a version, so that it is opened once.
    private let known = Mutex((catalogue: Digest.zero, facts: [Identifier: Facts]()))

    init(_ context: NodeContext) {
        access = context.access
        acknowledgements = PatientRecordStore(context)
    }

    var interpreter: any ObservationInterpreter { access.testCatalogue }

    func unacknowledgedCritical(ofPatient patient: Identifier, _ reader: RecordReader)
        async throws -> Unacknowledged
    {
        let about = IndexClause.subject(anyOf: try reader.combined(patient).subjects)
        // Searched separately, so that a monitor's readings do not displace those of the laboratory
        // or a nurse.
        let found =
            try [true, false].flatMap { isManual in
                try [Self.vitalSigns, .not(Self.vitalSigns)].map {
                    try newest(
                        "Observation", [about, $0, .missing(parameter: "device", isManual)], reader)
                }
            } + [newest("DiagnosticReport", [about], reader)]
        return try await opened(unacknowledged(among: found, reader) { _ in true }, reader)
    }

    func opened(_ sifted: Sifted, _ reader: RecordReader) async throws -> Unacknowledged {
        var all = [(stored: StoredVersion, path: String)]()
        for (found, path) in sifted.results {
            all += try await reader.opened(all: [found]).map { ($0, path) }
        }
        return (all, sifted.isComplete, sifted.isCut)
    }

    /// The recent critical results, this member's and the answers to its orders, that are on no
    /// doctor's or nurse's own list. It includes those that a correction has made harmless, because
    /// somebody may have acted on the first value.
    ///
    /// - Parameters:
    ///   - reader: `nil` to search with the node's own rights.
    ///   - known: records to check even if they are no longer among the newest.
    func withoutRequester(_ reader: RecordReader?, including known: [Identifier] = []) async throws
        -> Sifted
    {
        // That search puts the doctors on the treating teams.
        if reader?.mayOpenCharts == true { _ = try await withoutRequester(nil, including: known) }
        let recent = DateMatch.within(days: Self.recentDays, of: access.clock())
        let clauses: [IndexClause] = [
            .lastUpdated(anyOf: [recent]),
            .not(.date(parameter: "date", anyOf: [.before(recent.lowMs - Self.historyMs)])),
        ]
        func latest(_ type: String, _ origin: IndexClause) throws -> [FoundRecord] {
            let signs = type == "Observation" ? Self.anyVitalSign : Self.vitalSigns
            let clauses = clauses + [origin, .not(signs)]
            let latest = try newest(type, clauses, reader)
            guard latest.count == Self.siftedMax, !known.isEmpty else { return latest }
            let displaced = Array(Set(known).subtracting(latest.map(\.row.record)))
            return try latest + newest(type, clauses + [.record(anyOf: displaced)], reader)
        }
        var found = try ResultPart.types.map { try latest($0, CopyMark.absent) }
        if access.shares.mayHaveCopies {
            found += try ResultPart.types.map { type in
                try latest(type, .not(CopyMark.absent)).filter {
                    access.shares.isAnswer($0.data, atMs: access.clock())
                }
            }
        }
        let revised = try found.joined().filter {
            try $0.row.version > 1 && wasAcknowledged($0.row)
        }
        let sifted = try await unacknowledged(among: found, and: revised, reader) { order in
            guard order.custodian == nil else { return false }
            let requester = try await order.requester(in: access.records)
                .flatMap(PeopleDirectory(state: access.state).person)
            return requester?.knownRoles.isDisjoint(with: OrdersFeature.acknowledging) != false
        }
        if reader == nil {
            access.waitingWork.set(
                "critical-results",
                to: sifted.results.map { .init([$0.found], for: .holders([.practitioner])) })
        }
        return sifted
    }

    /// Whether any version of a record was acknowledged without an order.
    func wasAcknowledged(_ row: VersionRow) throws -> Bool {
        try !acknowledgements.rows(withKey: "\(row.record)").isEmpty
    }

    func newest(_ type: String, _ clauses: [IndexClause], _ reader: RecordReader?) throws
        -> [FoundRecord]
    {
        let query = IndexQuery(
            type: type, clauses: clauses, sort: .lastUpdatedDescending, limit: Self.siftedMax)
        return try reader?.find(type, clauses, sort: .lastUpdatedDescending, limit: Self.siftedMax)
            ?? access.records.index.rows(query, in: .whole)
    }

    private func unacknowledged(
        among found: [[FoundRecord]], and revised: [FoundRecord] = [], _ reader: RecordReader?,
        where counts: (Order) async throws -> Bool
    ) async throws -> Sifted {
        var all = [(found: FoundRecord, path: String)]()
        var parser = ResultParser(access)
        var isComplete = true
        let start = ContinuousClock.now
        // One damaged record must not hide the others.
        func open(_ row: VersionRow) async throws -> StoredVersion? {
            do {
                return try await access.records.open([row], for: .rule, isDecided: true).first
            } catch let error as NodeError where error.isOfOne(since: start) {
                isComplete = false
                return nil
            }
        }
        let critical = try await sift(Array(found.joined()), &parser, open)
        let valueIDs = Set(critical.filter { $0.row.type == "Observation" }.map(\.row.fhirID))
        let listed = Set(critical.map(\.row))
        for one in critical + revised.filter({ !listed.contains($0.row) })
        where try acknowledgements.rows(withKey: ResultPart.key(one.row)).isEmpty {
            guard let stored = try await open(one.row) else { continue }
            let part = try await parser.part(stored)
            // Skip a report that is critical because of values that are listed separately.
            guard valueIDs.isDisjoint(with: part.valueIDs) else { continue }
            let order = try await order(of: part, reader)
            if let order {
                guard !order.acknowledged.contains(part.key), try await counts(order) else {
                    continue
                }
            }
            let path = order.flatMap { $0.custodian == nil ? $0.path : nil } ?? part.path
            all.append((one, path))
        }
        return (all, isComplete, found.contains { $0.count >= Self.siftedMax })
    }

    /// The visible order for a test that a result, or its report, answers.
    func order(of part: ResultPart, _ reader: RecordReader?) async throws -> Order? {
        var ids = part.orderIDs
        if !part.isReport {
            let value = ReferenceMatch(type: "Observation", id: part.stored.row.fhirID)
            let naming = IndexClause.reference(parameter: "result", anyOf: [value])
            let reports = try newest("DiagnosticReport", [naming], reader)
            ids += try access.records.index.orderIDs(
                of: reports.filter { $0.data.subject == part.stored.sidecar.patient })
        }
        for id in ids {
            let found =
                if let reader { try reader.referenced(type: "ServiceRequest", id: id) } else {
                    try access.records.index.found(type: "ServiceRequest", fhirID: id)
                }
            guard let found, !found.row.deleted,
                let stored = try await access.records.open(
                    [found.row], for: .decided, isDecided: true
                ).first
            else { continue }
            let order = try Order(stored, access.testCatalogue)
            if !order.departments.isEmpty { return order }
        }
        return nil
    }

    /// By locator.
    func facts(
        of found: [FoundRecord], _ parser: inout ResultParser,
        _ open: (VersionRow) async throws -> StoredVersion?
    ) async throws -> [Identifier: Facts] {
        let digest = parser.catalogue.digest
        var facts = known.withLock { known in
            if known.catalogue != digest || known.facts.count > Self.factsMax {
                known = (digest, [:])
            }
            return found.reduce(into: [Identifier: Facts]()) {
                $0[$1.row.locator] = known.facts[$1.row.locator]
            }
        }
        let unknown = try found.map(\.row).filter { row in
            guard let old = facts[row.locator] else { return true }
            return try parser.row(ofPatient: old.patientID)?.version != old.patientVersion
        }
        await access.records.bring(unknown)
        for row in unknown {
            guard let stored = try await open(row) else { continue }
            let part = try await parser.part(stored)
            let isResult = !part.isWithdrawn && part.flag != nil
            let new = Facts(
                patientID: part.patientID,
                patientVersion: try parser.row(ofPatient: part.patientID)?.version,
                isCritical: part.isCritical && !part.isPlaceholder,
                test: isResult ? part.resource.codes("code").first : nil,
                signs: VitalSet.Signs(part, parser.catalogue))
            facts[row.locator] = new
            known.withLock { if $0.catalogue == digest { $0.facts[row.locator] = new } }
        }
        return facts
    }

    /// The critical ones, the newest first.
    private func sift(
        _ found: [FoundRecord], _ parser: inout ResultParser,
        _ open: (VersionRow) async throws -> StoredVersion?
    ) async throws -> [FoundRecord] {
        let facts = try await facts(of: found, &parser, open)
        var latestMs = [Identifier?: [String: Int64]]()
        return found.sorted { $0.data.dataMs > $1.data.dataMs }.filter { one in
            guard let facts = facts[one.row.locator] else { return false }
            guard let test = facts.test else { return facts.isCritical }
            let lastMs = latestMs[one.data.subject]?[test] ?? one.data.dataMs
            latestMs[one.data.subject, default: [:]][test] = lastMs
            let isHistory =
                lastMs > one.data.dataMs && one.row.version == 1
                && one.data.dataMs < one.row.lastUpdatedMs - Self.historyMs
            return facts.isCritical && !isHistory
        }
    }
}

extension DateMatch {
    static func before(_ ms: Int64) -> DateMatch {
        DateMatch(.endsBefore, lowMs: ms, highMs: ms)
    }
}
