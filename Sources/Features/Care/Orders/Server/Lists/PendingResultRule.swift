import CairnKit

/// An order with results that nobody has acknowledged.
struct PendingResult: Sendable {
    let order: FoundRecord
    /// The order as the node reads it, by which lists choose.
    let content: Order
    /// Who must acknowledge them; `nil` for another member's order.
    let requester: Identifier?
    let results: [FoundRecord]
    /// The critical ones among them.
    let critical: [FoundRecord]
    /// When the oldest critical one among them was written, in ms since 1970.
    let criticalMs: UInt64?
    /// The Observations that its reports name and that have not arrived.
    let missingIDs: [String]
    /// Whether some result could not be read, and may be critical.
    let isPartial: Bool

    /// When the newest one was written.
    var reportedMs: UInt64 { UInt64(clamping: results.map(\.row.lastUpdatedMs).max() ?? 0) }

    func isReadable(by reader: RecordReader) throws -> Bool {
        try reader.mayRead(order) && results.contains(where: reader.mayRead)
    }
}

/// Lists the orders whose results await acknowledgement.
///
/// It reads as the node, because a result must also escalate when its only reader is away, and
/// because a home page would otherwise leave an audit event for every order that needs nothing.
/// Whatever is shown to a person is read again through their own reader.
struct PendingResultRule: WorklistRule {
    static let name = "pending-results"

    /// A rebuild looks at the closed orders, and the results, that were written in this time.
    private static let closedDays = 3
    /// A rebuild looks at the results that were revised in this time.
    private static let revisedDays = 30
    private static let hasOrder = IndexClause.missing(parameter: "based-on", false)
    private static let revised = IndexClause.status(
        ResultPart.revisedStatuses + ResultPart.withdrawnStatuses)

    let access: AccessControl

    private var index: RecordIndex { access.records.index }
    var revision: String { "\(access.testCatalogue.digest)" }

    func candidates() -> [IndexQuery] {
        func written(days: Int) -> IndexClause {
            .lastUpdated(anyOf: [.within(days: days, of: access.clock())])
        }
        let lately = written(days: Self.closedDays)
        let orders = [.status(Order.openStatuses), lately].map {
            IndexQuery(type: "ServiceRequest", clauses: [$0])
        }
        let results: [[IndexClause]] = [
            [lately, Self.hasOrder],
            [written(days: Self.revisedDays), Self.revised],
        ]
        return orders
            + ResultPart.types.flatMap { type in results.map { IndexQuery(type: type, clauses: $0) }
            }
    }

    func follows(_ change: FoundRecord) -> Bool {
        let row = change.row
        guard ResultPart.types.contains(row.type) else {
            return row.type == "ServiceRequest"
                || row.type == "Patient" && row.version > 1
                    && change.mayChange(RangeSubject.parameters)
        }
        // A value may also belong to an order through its report.
        let isRecent = IndexClause.taken(withinDays: FoundRecord.historyDays, of: access.clock())
        let isIssued = IndexClause.issued(withinDays: FoundRecord.historyDays, of: access.clock())
        return row.version > 1 || change.mayMatch([.any([Self.hasOrder, isRecent, isIssued])])
    }

    func affected(by change: FoundRecord) throws -> [Identifier] {
        guard ResultPart.types.contains(change.row.type) else { return [change.row.record] }
        let reports = try index.reports(naming: change.row)
        return try index.orderIDs(of: [change] + reports).compactMap {
            try index.current(type: "ServiceRequest", fhirID: $0)?.record
        }
    }

    func isStale(_ item: PendingResult, of found: FoundRecord) throws -> Bool {
        try item.isPartial
            || item.missingIDs.contains {
                try index.current(type: "Observation", fhirID: $0) != nil
            }
    }

    func item(for found: FoundRecord, wasListed: Bool) async throws -> PendingResult? {
        guard found.row.type == "ServiceRequest" else { return nil }
        let (parts, missingIDs) = try results(of: found.row)
        guard !parts.isEmpty, try wasListed || !isHistory(found, parts) else { return nil }
        let stored = try await access.records.open(found.row, for: .rule, isDecided: true)
        let order = try Order(stored, access.testCatalogue)
        guard !order.departments.isEmpty else { return nil }
        let acknowledged = order.acknowledged
        var parser = ResultParser(access)
        var open = [FoundRecord]()
        var critical = [FoundRecord]()
        var criticalMs = [UInt64]()
        var failure: (any Error)?
        for part in parts {
            do {
                // Making a critical value final must not postpone its escalation.
                var version = Optional(part.row)
                while let row = version, !acknowledged.contains(ResultPart.key(row)) {
                    let result = try await parser.part(
                        access.records.open(row, for: .rule, isDecided: true))
                    if row == part.row, !result.isPlaceholder { open.append(part) }
                    guard result.isCritical, !result.isPlaceholder else { break }
                    if row == part.row { critical.append(part) }
                    criticalMs.append(UInt64(clamping: row.lastUpdatedMs))
                    version = try index.version(record: row.record, row.version - 1)
                }
            } catch {
                // It must not hide the order's other results.
                FailureLog.note("reading an order's result", error)
                failure = error
            }
        }
        // Of an order that other software has closed, only a critical result still counts.
        let isClosedElsewhere =
            order.status == RecordStatus.enteredInError
            || order.status == "completed" && order.acknowledgements.isEmpty
        guard !open.isEmpty, !criticalMs.isEmpty || !isClosedElsewhere else {
            if let failure { throw failure }
            return nil
        }
        return PendingResult(
            order: found, content: order, requester: try await order.requester(in: access.records),
            results: open, critical: critical,
            criticalMs: criticalMs.min(), missingIDs: missingIDs, isPartial: failure != nil)
    }

    /// What is based on an order, and the values that its reports name.
    private func results(of order: VersionRow) throws -> ([FoundRecord], missingIDs: [String]) {
        var parts = try ResultPart.types.flatMap { try index.all($0, [.basedOn([order.fhirID])]) }
        var missingIDs = [String]()
        for report in parts where report.row.type == "DiagnosticReport" {
            for (type, id) in try index.references("result", of: report.row.record)
            where type == "Observation" {
                if let value = try index.found(type: type, fhirID: id) {
                    parts.append(value)
                } else {
                    missingIDs.append(id)
                }
            }
        }
        var seen = Set<Identifier>()
        return (parts.filter { !$0.row.deleted && seen.insert($0.row.record).inserted }, missingIDs)
    }

    /// Whether an order awaits nothing, was old on arrival like all its results, and none was
    /// revised.
    private func isHistory(_ order: FoundRecord, _ parts: [FoundRecord]) throws -> Bool {
        let arrivedMs = UInt64(clamping: order.row.lastUpdatedMs)
        let recent = DateMatch.within(days: FoundRecord.historyDays, of: arrivedMs)
        return try parts.allSatisfy(index.mayBeHistory) && !index.awaitsResult(order)
            && !index.holds([.date(parameter: "authored", anyOf: [recent])], order)
            && !parts.contains { try index.holds([Self.revised], $0) }
    }
}
