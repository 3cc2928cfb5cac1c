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

extension PatientRecordStore<ResultAcknowledgement> {
    /// Whether a version was acknowledged without an order.
    func has(_ row: VersionRow) throws -> Bool { try !rows(withKey: ResultPart.key(row)).isEmpty }

    /// A report is also acknowledged with the value that makes it critical.
    func has(_ row: VersionRow, orValues ids: [String], _ index: RecordIndex) throws -> Bool {
        let values = try ids.compactMap { try index.current(type: "Observation", fhirID: $0) }
        return try ([row] + values).contains { try has($0) }
    }

    /// Whether any version of its record was.
    func hasAnyVersion(of row: VersionRow) throws -> Bool {
        try !rows(withKey: "\(row.record)").isEmpty
    }
}

/// Finds critical results, with or without an order, that nobody has acknowledged.
///
/// Its list is kept with the node's own rights. What it shows is read through the caller's reader.
final class CriticalResults: ResultSource {
    /// `Unacknowledged`, before anything is opened for the caller.
    typealias Sifted = (results: [(found: FoundRecord, path: String)], isComplete: Bool)

    /// How long a result without a requester stays on every doctor's home page.
    static let recentDays = 7
    static let vitalSigns = IndexClause.codes("category", ["vital-signs"])

    let signs = SignCache()
    private let list: Worklist<CriticalResultRule>

    init(_ context: NodeContext) {
        list = Worklist(CriticalResultRule(context), context)
        list.afterChanges { [weak self] in _ = try await self?.withoutRequester(nil) }
    }

    var rule: CriticalResultRule { list.rule }
    var access: AccessControl { list.rule.access }
    var acknowledgements: PatientRecordStore<ResultAcknowledgement> { list.rule.acknowledgements }
    var interpreter: any ObservationInterpreter { access.testCatalogue }

    func unacknowledgedCritical(ofPatient patient: Identifier, _ reader: RecordReader)
        async throws -> Unacknowledged
    {
        let subjects = try reader.combined(patient).subjects
        for subject in subjects { try list.rule.follow(chartOf: subject, review: list.review) }
        func isAbout(_ found: FoundRecord) -> Bool {
            found.data.subject.map(subjects.contains) == true
        }
        // All her results were reviewed, so her chart need not wait for those of other patients.
        let listed = try await list.reviewedEntries {
            try isAbout($0.found) && Self.mayBeOpen($0, for: reader)
        }
        let critical = try await unrepeated(listed, for: reader).filter(\.item.isCritical)
        let sifted = try await sift(critical, reader) { _ in true }
        var all = [(stored: StoredVersion, path: String)]()
        for (found, path) in sifted.results {
            all += try await reader.opened(all: [found]).map { ($0, path) }
        }
        return (all, try sifted.isComplete && !list.unread.contains(where: isAbout))
    }

    /// False if the repetition that the node has found makes it history for a reader too.
    private static func mayBeOpen(
        _ entry: Worklist<CriticalResultRule>.Entry, for reader: RecordReader?
    ) throws -> Bool {
        guard let later = entry.item.repetition else { return true }
        return try reader?.mayRead(later) == false && reader?.mayRead(entry.found) == true
    }

    /// Those that no other repetition makes history for a reader.
    private func unrepeated(_ all: [Worklist<CriticalResultRule>.Entry], for reader: RecordReader?)
        async throws -> [Worklist<CriticalResultRule>.Entry]
    {
        var open = [Worklist<CriticalResultRule>.Entry]()
        for entry in all {
            if let reader, entry.item.repetition != nil,
                try await list.rule.repetition(entry.item, of: entry.found, in: reader.scope) != nil
            {
                continue
            }
            open.append(entry)
        }
        return open
    }

    /// The recent critical results, this member's and the answers to its orders. They include those
    /// that a correction has made harmless, because somebody may have acted on the first value.
    func recent(for reader: RecordReader? = nil) async throws -> [Worklist<CriticalResultRule>
        .Entry]
    {
        let sinceMs = DateMatch.within(days: Self.recentDays, of: access.clock()).lowMs
        let written = try await list.entries {
            try $0.found.row.lastUpdatedMs >= sinceMs && Self.mayBeOpen($0, for: reader)
        }
        return try await unrepeated(written, for: reader).filter { found, _ in
            try
                (found.data.share == nil
                || access.shares.isAnswer(found.data, atMs: access.clock()))
                && list.rule.isRecent(found)
        }
    }

    /// Those of `recent` that are on no doctor's or nurse's own list.
    ///
    /// - Parameter reader: `nil` for the node's own rights.
    func withoutRequester(_ reader: RecordReader?) async throws -> Sifted {
        // That puts the doctors on the treating teams.
        if reader?.mayOpenCharts == true { _ = try await withoutRequester(nil) }
        let sifted = try await sift(recent(for: reader), reader) { order in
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
        return (sifted.results, sifted.isComplete && list.isComplete)
    }

    /// The visible ones with the page on which each is acknowledged, the newest first.
    private func sift(
        _ entries: [Worklist<CriticalResultRule>.Entry], _ reader: RecordReader?,
        where counts: (Order) async throws -> Bool
    ) async throws -> Sifted {
        let visible = try entries.filter { try reader?.mayRead($0.found) ?? true }
        let values = visible.filter { $0.item.isCritical && $0.found.row.type == "Observation" }
        let valueIDs = Set(values.map(\.found.row.fhirID))
        var sifted: Sifted = ([], true)
        var parser = ResultParser(access)
        let start = ContinuousClock.now
        // A report that is critical because of values that are listed separately is skipped.
        for (found, item) in visible.sorted(by: { $0.found.data.dataMs > $1.found.data.dataMs })
        where valueIDs.isDisjoint(with: item.valueIDs) {
            do {
                let opened = try await access.records.open([found.row], for: .rule, isDecided: true)
                guard let stored = opened.first else { continue }
                let part = try await parser.part(stored)
                let order = try await access.order(of: part, reader)
                if order?.acknowledged.contains(part.key) == true { continue }
                if let order, try await !counts(order) { continue }
                let path = order.flatMap { $0.custodian == nil ? $0.path : nil } ?? part.path
                sifted.results.append((found, path))
            } catch let error as NodeError where error.isOfOne(since: start) {
                // One damaged record must not hide the others.
                sifted.isComplete = false
            }
        }
        return sifted
    }
}

extension AccessControl {
    /// The visible order for a test that a result, or its report, answers.
    func order(of part: ResultPart, _ reader: RecordReader?) async throws -> Order? {
        let reports = try records.index.reports(naming: part.stored.row).filter {
            try $0.data.subject == part.stored.sidecar.patient && reader?.mayRead($0) != false
        }
        for id in try part.orderIDs + records.index.orderIDs(of: reports) {
            let found =
                if let reader { try reader.referenced(type: "ServiceRequest", id: id) } else {
                    try records.index.found(type: "ServiceRequest", fhirID: id)
                }
            guard let found, !found.row.deleted,
                let stored = try await records.open([found.row], for: .decided, isDecided: true)
                    .first
            else { continue }
            let order = try Order(stored, testCatalogue)
            if !order.departments.isEmpty { return order }
        }
        return nil
    }
}
