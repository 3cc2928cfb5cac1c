import CairnKit

extension FoundRecord {
    /// A result that was this old on arrival may be imported history.
    static let historyDays = 30

    var wasOldOnArrival: Bool {
        data.dataMs < row.lastUpdatedMs - Duration.days(Self.historyDays).signedMs
    }
}

/// Tells a result that comes long after its specimen from imported history. `issued` alone cannot,
/// because many exports set it to the day of the export.
extension RecordIndex {
    /// A mycobacterial culture and its susceptibility tests take about three months.
    private static var slowestTest: Duration { .days(120) }

    /// Whether a result was taken long before it arrived, and is no late one.
    func mayBeHistory(_ result: FoundRecord) throws -> Bool {
        let arrivedMs = UInt64(clamping: result.row.lastUpdatedMs)
        return try result.wasOldOnArrival
            && !isLate(result, withinDays: FoundRecord.historyDays, of: arrivedMs)
    }

    /// Whether a result, or a report that names it, was issued no more than so long ago, and
    /// something else shows that it is news.
    func isLate(_ result: FoundRecord, withinDays days: Int, of nowMs: UInt64) throws -> Bool {
        let parts = try [result] + reports(naming: result.row)
        let issued = IndexClause.issued(withinDays: days, of: nowMs)
        guard try parts.contains(where: { try holds([issued], $0) }) else { return false }
        let orders = try orderIDs(of: parts).compactMap {
            try found(type: "ServiceRequest", fhirID: $0)
        }
        let latestMs = result.data.dataMs + Self.slowestTest.signedMs
        if try (parts + orders).contains(where: { try firstStoredMs($0.row) <= latestMs }) {
            return true
        }
        return try parts.contains(where: wasCorrectedHere) || orders.contains(where: wasFollowed)
            || isOfCurrentVisit(result, withinDays: days, of: nowMs)
    }

    private func firstStoredMs(_ row: VersionRow) throws -> Int64 {
        try (version(record: row.record, 1) ?? row).lastUpdatedMs
    }

    private func wasCorrectedHere(_ part: FoundRecord) throws -> Bool {
        try part.row.version > 1 && holds([.status(ResultPart.revisedStatuses)], part)
    }

    /// Whether an order is open, and was not imported when even the slowest test would have been
    /// over. Other systems leave many orders open for ever.
    func awaitsResult(_ order: FoundRecord) throws -> Bool {
        let limitMs = try firstStoredMs(order.row) - Self.slowestTest.signedMs
        let before = DateMatch(.endsBefore, lowMs: limitMs, highMs: limitMs)
        let placed = IndexClause.date(parameter: "authored", anyOf: [before])
        let due = IndexClause.date(parameter: "occurrence", anyOf: [before])
        let isImported = IndexClause.any([
            .all([placed, .missing(parameter: "occurrence", true)]),
            .all([due, .any([placed, .missing(parameter: "authored", true)])]),
        ])
        return try holds([.status(Order.openStatuses), .not(isImported)], order)
    }

    /// Whether an order awaits its result, or may have been closed by it.
    private func wasFollowed(_ order: FoundRecord) throws -> Bool {
        try order.row.version > 1 || awaitsResult(order)
    }

    /// Whether a specimen was taken during a visit that is open, or ended no more than so long ago.
    private func isOfCurrentVisit(_ result: FoundRecord, withinDays days: Int, of nowMs: UInt64)
        throws -> Bool
    {
        guard let subject = result.data.subject else { return false }
        func period(_ comparison: DateMatch.Comparison, _ ms: Int64) -> IndexClause {
            .date(parameter: "date", anyOf: [DateMatch(comparison, lowMs: ms, highMs: ms)])
        }
        // A closed visit without an end would otherwise count as recent for ever.
        let endedLately = IndexClause.all([
            period(.greater, DateMatch.within(days: days, of: nowMs).lowMs),
            period(.endsBefore, Int64(clamping: nowMs) + Duration.days(days).signedMs),
        ])
        let clauses: [IndexClause] = [
            .subject(anyOf: [subject]), period(.less, result.data.dataMs + 1),
            .any([.status(RecordReader.openVisitStates), endedLately]),
        ]
        return try !all("Encounter", clauses).isEmpty
    }
}
