import CairnKit

/// Lists the critical results that nobody has acknowledged: the recent ones of all patients, and
/// all of a patient whose chart was opened since the start.
final class CriticalResultRule: WorklistRule {
    struct Item: Sendable {
        /// False for one that a correction has made harmless after it was acknowledged.
        let isCritical: Bool
        /// The Observations that a report names.
        let valueIDs: [String]
        /// What was measured, if a repetition makes it history.
        let oldTest: String?
        /// That of its chart when it was judged.
        let basis: Basis?
        /// A later result of that test. This one is history only for whoever may read such a one.
        var repetition: FoundRecord?
    }

    /// What a chart's results were judged by.
    struct Basis: Equatable, Sendable {
        let catalogue: Digest
        let demographics: [SearchEntry]
    }

    static let name = "critical-results"
    /// A result that was taken before this time is history, unless it is a late one.
    private static let currentDays = CriticalResults.recentDays + FoundRecord.historyDays
    /// Later results of a test that are searched for one with a value.
    private static let repetitionsMax = 20
    /// An age counts in whole days, in the time zone in which a result was taken.
    private static let ageMarginDays = 3

    let access: AccessControl
    let acknowledgements: PatientRecordStore<ResultAcknowledgement>
    /// By subject. The basis is `nil` until the chart's results are due to be judged.
    private let charts = Mutex<[Identifier: Basis?]>([:])

    init(_ context: NodeContext) {
        access = context.access
        acknowledgements = PatientRecordStore(context)
    }

    private var index: RecordIndex { access.records.index }
    var revision: String { "\(access.testCatalogue.digest)" }

    /// Whether a result is on every doctor's home page unless it has a requester.
    func isRecent(_ found: FoundRecord) throws -> Bool {
        guard try index.holds([recentlyWritten, noVitalSign(found.row.type)], found) else {
            return false
        }
        let nowMs = access.clock()
        return try index.holds([.taken(withinDays: Self.currentDays, of: nowMs)], found)
            || index.isLate(found, withinDays: Self.currentDays, of: nowMs)
    }

    /// Matches all of those, except the values that are recent only through their report.
    private func recent(_ type: String) -> [IndexClause] {
        [recentlyWritten, current, noVitalSign(type)]
    }

    private var recentlyWritten: IndexClause {
        .lastUpdated(anyOf: [.within(days: CriticalResults.recentDays, of: access.clock())])
    }

    /// A culture is issued weeks after it was taken.
    private var current: IndexClause {
        .any([
            .taken(withinDays: Self.currentDays, of: access.clock()),
            .issued(withinDays: Self.currentDays, of: access.clock()),
        ])
    }

    private func noVitalSign(_ type: String) -> IndexClause {
        .not(type == "Observation" ? CriticalResults.anyVitalSign : CriticalResults.vitalSigns)
    }

    /// A record, and the values of a report that came long after they were taken.
    private func withLateValues(_ found: FoundRecord) throws -> [Identifier] {
        guard found.row.type == "DiagnosticReport", found.wasOldOnArrival else {
            return [found.row.record]
        }
        return try [found.row.record]
            + index.references("result", of: found.row.record).compactMap {
                try index.current(type: $0.type, fhirID: $0.id)?.record
            }
    }

    /// Follows a patient's results from now on, and has those judged that may be critical, unless
    /// they were.
    func follow(chartOf subject: Identifier, review: ([Identifier]) -> Void) throws {
        let patients = try index.records(ofSubject: subject, type: "Patient")
        let entries = try patients.flatMap { patient in
            try index.ask { try $0.entries(patient.record) }
        }
        let basis = Basis(
            catalogue: access.testCatalogue.digest,
            demographics: entries.filter { RangeSubject.parameters.contains($0.parameter) })
        guard charts.withLock({ $0[subject] }) != basis else { return }
        charts.withLock { $0[subject] = .some(nil) }
        for (type, clauses) in suspects(of: patients, basis) {
            review(try index.all(type, [.subject(anyOf: [subject])] + clauses).map(\.row.record))
        }
        charts.withLock { $0[subject] = basis }
    }

    /// Searches that together find all of a chart's critical results.
    private func suspects(of patients: [VersionRow], _ basis: Basis)
        -> [(type: String, clauses: [IndexClause])]
    {
        let catalogue = access.testCatalogue
        // An earlier release's entries lack the flags.
        guard index.reindexing.state.upgrade == nil, catalogue.criticalScreen.fitsQuery else {
            return ResultPart.types.map { (type: $0, clauses: []) }
        }
        let births = basis.demographics.compactMap { entry -> Int64? in
            guard case .date(_, let highMs, _) = entry.value else { return nil }
            return highMs
        }
        let flagged = IndexClause.missing(parameter: OrdersFeature.flaggedParameter, false)
        let anyAge = catalogue.criticalScreen.clause
        guard let bornMs = births.max() else {
            return [("DiagnosticReport", [flagged]), ("Observation", [anyAge])]
        }
        let ageMs = Int64(clamping: access.clock()) - bornMs
        let (screen, fromDays) = catalogue.criticalScreen(
            atAge: Double(ageMs / Duration.days(1).signedMs))
        let fromMs = bornMs + Duration.days(Int(fromDays) + Self.ageMarginDays).signedMs
        let named = patients.map { ReferenceMatch(type: "Patient", id: $0.fhirID) }
        let atHerAge = IndexClause.all([
            .date(
                parameter: "date", anyOf: [DateMatch(.startsAfter, lowMs: fromMs, highMs: fromMs)]),
            .reference(parameter: "subject", anyOf: named),
        ])
        return [
            ("DiagnosticReport", [flagged]), ("Observation", [.not(atHerAge), anyAge]),
            ("Observation", [atHerAge, screen.clause]),
        ]
    }

    private func chartBasis(of found: FoundRecord) -> Basis? {
        guard let subject = found.data.subject else { return nil }
        return charts.withLock { $0[subject] ?? nil }
    }

    private func isOfChart(_ found: FoundRecord) -> Bool {
        found.data.subject.map { subject in charts.withLock { $0[subject] != nil } } ?? false
    }

    func candidates() -> [IndexQuery] {
        ResultPart.types.map { IndexQuery(type: $0, clauses: recent($0)) }
    }

    func follows(_ change: FoundRecord) -> Bool {
        let row = change.row
        if row.type == "Patient", change.data.entries == nil, let subject = change.data.subject {
            charts.withLock { $0[subject] = nil }
        }
        guard ResultPart.types.contains(row.type) else {
            // A Patient's age and sex select the limits, and an order holds acknowledgements.
            return row.type == "Patient" && change.mayChange(RangeSubject.parameters)
                || row.type == "ServiceRequest" && row.version > 1
        }
        return row.version > 1 || isOfChart(change)
            || change.mayMatch([current, noVitalSign(row.type)])
    }

    func affected(by change: FoundRecord) throws -> [Identifier] {
        guard change.row.type == "Patient", let subject = change.data.subject else {
            return try withLateValues(change)
        }
        return try ResultPart.types.flatMap {
            try index.all($0, [.subject(anyOf: [subject])] + recent($0)).flatMap(withLateValues)
        }
    }

    func item(for found: FoundRecord, wasListed: Bool) async throws -> Item? {
        let row = found.row
        guard ResultPart.types.contains(row.type),
            try isOfChart(found) || isRecent(found)
        else { return nil }
        let basis = chartBasis(of: found)
        let part = try await part(row)
        let isCritical = part.isCritical && !part.isPlaceholder
        let isOld = try isCritical && row.version == 1 && index.mayBeHistory(found)
        var item = Item(
            isCritical: isCritical, valueIDs: part.valueIDs, oldTest: isOld ? part.test : nil,
            basis: basis)
        guard try item.isCritical || row.version > 1 && acknowledgements.hasAnyVersion(of: row),
            try !isAcknowledged(item, of: row)
        else { return nil }
        item.repetition = try await repetition(item, of: found, in: .whole)
        return try await access.order(of: part, nil)?.acknowledged.contains(part.key) == true
            ? nil : item
    }

    func isStale(_ item: Item, of found: FoundRecord) throws -> Bool {
        // Other limits may have made it harmless, and then `follow` does not find it.
        if item.basis != chartBasis(of: found) { return true }
        if try isAcknowledged(item, of: found.row) { return true }
        return try item.repetition == nil && !laterResults(item, of: found, in: .whole).isEmpty
    }

    /// A later result with a value, if the item was old on arrival.
    func repetition(_ item: Item, of found: FoundRecord, in scope: IndexScope) async throws
        -> FoundRecord?
    {
        for later in try laterResults(item, of: found, in: scope) {
            if try await part(later.row).test == item.oldTest { return later }
        }
        return nil
    }

    private func part(_ row: VersionRow) async throws -> ResultPart {
        try await access.part(access.records.open(row, for: .rule, isDecided: true))
    }

    private func isAcknowledged(_ item: Item, of row: VersionRow) throws -> Bool {
        try acknowledgements.has(row, orValues: item.valueIDs, index)
    }

    private func laterResults(_ item: Item, of found: FoundRecord, in scope: IndexScope) throws
        -> [FoundRecord]
    {
        guard let test = item.oldTest, let subject = found.data.subject else { return [] }
        let later = DateMatch(.startsAfter, lowMs: found.data.dataMs, highMs: found.data.dataMs)
        let clauses: [IndexClause] = [
            .subject(anyOf: [subject]), .codes("code", [test]),
            .date(parameter: "date", anyOf: [later]),
        ]
        let query = IndexQuery(type: found.row.type, clauses: clauses, limit: Self.repetitionsMax)
        return try index.rows(query, in: scope)
    }
}
