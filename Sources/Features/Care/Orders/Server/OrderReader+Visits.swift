package import CairnKit

/// A visit's orders and results, for its summary and for a discharge.
extension OrderReader {
    /// The statuses of a result that is announced or may still change.
    private static let unfinished = IndexClause.status(["partial", "preliminary", "registered"])
    /// How many of the newest results and vital signs are listed: a few pages, and a few sets.
    private static let resultsMax = 200
    private static let signsMax = 20
    /// Of each test, this many of the newest are listed in any case, and the first.
    private static let seriesMax = 3

    /// The orders that are still open, and the results that are not final.
    package func pending(in visit: VisitScope) async throws -> [SummaryLine] {
        let all = try visit.find("ServiceRequest", dated: "authored")
        let open = try visit.find(
            "ServiceRequest", [.status(Order.openStatuses)], dated: "authored")
        let found = try ResultPart.types.flatMap {
            try visit.find($0, [Self.unfinished], dated: "date", or: Self.answering(all))
        }
        let parts = try await reader.access.parts(visit.open(found))
        let announced = Set(parts.flatMap(\.orderIDs))
        var lines = [SummaryLine]()
        for stored in try await visit.open(open) where !announced.contains(stored.row.fhirID) {
            let order = try Order(stored, reader.access.testCatalogue)
            guard order.isActionable, try await !result(of: order).isFinal else { continue }
            let state = order.status == "active" ? localized("pending") : translatedTerm("on hold")
            lines.append(SummaryLine(stored, order.title, [Local.minute(order.orderedMs), state]))
        }
        return lines + parts.map(\.summaryLine)
    }

    /// The final results and the vital signs, each test's in the order of time.
    package func results(in visit: VisitScope) async throws -> [SummarySection] {
        let answers = Self.answering(try visit.find("ServiceRequest", dated: "authored"))
        func find(_ type: String, _ clauses: [IndexClause]) throws -> [FoundRecord] {
            let finished = IndexClause.counted(type) + [IndexClause.not(Self.unfinished)]
            return try visit.find(type, finished + clauses, dated: "date", or: answers)
        }
        let results =
            try find("DiagnosticReport", [])
            + find("Observation", [.not(CriticalResults.vitalSigns)])
        let signs = try find("Observation", [CriticalResults.vitalSigns])
        return [
            try await section(localized("Results"), results, atMost: Self.resultsMax, visit),
            try await section(localized("Vital signs"), signs, atMost: Self.signsMax, visit),
        ]
    }

    private static func answering(_ orders: [FoundRecord]) -> [IndexClause] {
        let ids = orders.prefix(resultsMax).map(\.row.fhirID)
        return ids.isEmpty ? [] : [.basedOn(ids)]
    }

    /// - Parameter found: the newest first.
    private func section(
        _ title: String, _ found: [FoundRecord], atMost limit: Int, _ visit: VisitScope
    ) async throws -> SummarySection {
        var kept = Set(found.prefix(limit).map(\.row))
        if found.count > limit {
            let tests = try Dictionary(grouping: found.map(\.row)) { row in
                let entries = try reader.records.index.ask { try $0.entries(row.record) }
                return Set(entries.filter { $0.parameter == "code" }.map(\.value))
            }
            for series in tests.values {
                kept.formUnion(series.prefix(Self.seriesMax))
                kept.formUnion(series.suffix(1))
            }
        }
        let listed = found.filter { kept.contains($0.row) }
        // A report without a finding of its own only gathers its values.
        let parts = try await reader.access.parts(visit.open(listed.reversed())).filter {
            !$0.isReport || $0.resource.statesFinding || $0.valueIDs.isEmpty
        }
        var notes = [String]()
        if listed.count < found.count { notes.append(localized("The timeline has more.")) }
        if parts.contains(where: \.interpretation.isFromCatalogue) {
            notes.append(translated(reader.access.testCatalogue.label))
        }
        return SummarySection(
            title, parts.map(\.summaryLine).sorted { $0.title < $1.title }, notes: notes)
    }
}

extension ResultPart {
    /// The value with its unit, flag, range and time, and the status unless that is final.
    fileprivate var summaryLine: SummaryLine {
        let reading = Reading(resource: resource)
        // A number without a range says so, lest it pass for normal.
        let isFlagged = flag != .normal && (flag != nil || number != nil)
        let state = isPlaceholder ? localized("pending") : translatedTerm(status)
        let date = resource.clinicalDate
        let timeMs = date?.text.contains("T") == true ? date?.timeMs : nil
        let time = timeMs.map { Local.minute($0) } ?? date.map { Local.date($0.text) }
        let details: [String?] = [
            (reading.isPatientReported ? reading.finding : finding).map(QuantityView.plain),
            isFlagged ? translated(interpretation.word) : nil,
            range.map { localized("range \($0)") },
            time ?? localized("undated"),
            status == "final" ? nil : state, stored.gap,
        ]
        return SummaryLine(stored, reading.shownTitle, details)
    }
}
