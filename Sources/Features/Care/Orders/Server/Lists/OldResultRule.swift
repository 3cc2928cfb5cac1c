import CairnKit

/// Lists this member's critical results that may be imported history, until a doctor has seen them.
struct OldResultRule: WorklistRule {
    static let name = "old-critical-results"

    let results: CriticalResults

    private var access: AccessControl { results.access }
    private var index: RecordIndex { access.records.index }
    var revision: String { "\(access.testCatalogue.digest)" }

    /// What the index shows of a result that can be listed, apart from its age.
    private static func suspect(_ type: String) -> IndexClause {
        type == "Observation"
            ? .not(CriticalResults.anyVitalSign)
            : .all([
                .missing(parameter: OrdersFeature.flaggedParameter, false),
                .not(CriticalResults.vitalSigns),
            ])
    }

    private func lately(_ type: String) -> [IndexClause] {
        let nowMs = access.clock()
        return [
            .lastUpdated(anyOf: [.within(days: CriticalResults.recentDays, of: nowMs)]),
            .not(.taken(withinDays: FoundRecord.historyDays, of: nowMs)), Self.suspect(type),
        ]
    }

    func candidates() -> [IndexQuery] {
        let screen = access.testCatalogue.criticalScreen
        let screened: [IndexClause] = screen.fitsQuery ? [screen.clause] : []
        return [
            IndexQuery(type: "DiagnosticReport", clauses: lately("DiagnosticReport")),
            IndexQuery(type: "Observation", clauses: lately("Observation") + screened),
        ]
    }

    func follows(_ change: FoundRecord) -> Bool {
        let row = change.row
        guard ResultPart.types.contains(row.type) else {
            // A Patient's age and sex select the limits, and an order holds acknowledgements.
            return row.type == "Patient" && change.mayChange(RangeSubject.parameters)
                || row.type == "ServiceRequest" && row.version > 1
                || PatientRecordStore<ResultAcknowledgement>.mayHold(change)
        }
        return row.version > 1
            || change.wasOldOnArrival && change.mayMatch([Self.suspect(row.type)])
    }

    func affected(by change: FoundRecord) throws -> [Identifier] {
        if change.row.isPrivate { return try acknowledged(by: change.row.record) }
        guard change.row.type == "Patient", let subject = change.data.subject else {
            return [change.row.record]
        }
        return try index.all("Observation", [.subject(anyOf: [subject])] + lately("Observation"))
            .map(\.row.record)
    }

    /// The result that an acknowledgement follows, and the reports that name it.
    private func acknowledged(by record: Identifier) throws -> [Identifier] {
        var records = [Identifier]()
        for entry in try index.ask({ try $0.entries(record) }) {
            guard case .token(_, let key) = entry.value,
                let source = Identifier(hex: String(key.suffix(2 * Identifier.size))),
                key == PrivateRecord.key(following: source),
                let row = try index.current(record: source)
            else { continue }
            records += try [source] + index.reports(naming: row).map(\.row.record)
        }
        return records
    }

    /// The item is the ids of the Observations that a report names.
    func item(for found: FoundRecord, wasListed: Bool) async throws -> [String]? {
        guard ResultPart.types.contains(found.row.type), found.data.share == nil,
            found.wasOldOnArrival, try mayBeCritical(found)
        else { return nil }
        let stored = try await access.records.open(found.row, for: .rule, isDecided: true)
        let part = try await access.part(stored)
        guard part.isCritical, !part.isPlaceholder, try index.mayBeHistory(found),
            try !results.acknowledgements.has(found.row, orValues: part.valueIDs, index)
        else { return nil }
        let order = try await access.order(of: part, nil)
        return order?.acknowledged.contains(part.key) == true ? nil : part.valueIDs
    }

    /// False if neither its sender nor the catalogue can call a result critical, which spares an
    /// import the opening of most.
    private func mayBeCritical(_ found: FoundRecord) throws -> Bool {
        let entries = try index.ask { try $0.entries(found.row.record) }
        return Self.suspect(found.row.type).holds(for: entries)
            && access.testCatalogue.criticalScreen.clause.holds(for: entries)
    }
}
