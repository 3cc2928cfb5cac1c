import CairnKit

/// Lists the recent vital signs that may complete a critical set. `Alarms` forms the sets of their
/// patients only. An acknowledged sign stays, because others of its set may not be acknowledged.
struct AlarmingSignRule: WorklistRule {
    static let name = "alarming-vital-signs"

    let results: CriticalResults

    private var access: AccessControl { results.access }
    private var index: RecordIndex { access.records.index }
    var revision: String { "\(access.testCatalogue.digest)" }

    func candidates() -> [IndexQuery] {
        [IndexQuery(type: "Observation", clauses: results.recentSigns)]
    }

    func follows(_ change: FoundRecord) -> Bool {
        guard change.row.type == "Observation" else {
            return change.row.type == "Patient" && change.mayChange(RangeSubject.parameters)
        }
        if change.data.entries == nil { results.signs.forget(change.row.record) }
        return change.row.version > 1 || change.mayMatch(results.recentlyTakenSigns)
    }

    func affected(by change: FoundRecord) throws -> [Identifier] {
        guard change.row.type == "Patient", let subject = change.data.subject else {
            return [change.row.record]
        }
        return try results.observations(of: subject, results.recentSigns, isRecent: true)
            .map(\.row.record)
    }

    func item(for found: FoundRecord, wasListed: Bool) async throws -> Void? {
        guard found.row.type == "Observation", let subject = found.data.subject,
            try index.holds(results.recentSigns, found)
        else { return nil }
        let stored = try await access.records.open(found.row, for: .rule, isDecided: true)
        let signs = VitalSet.Signs(try await access.part(stored), access.testCatalogue)
        guard signs.gravity > 0 || signs.values.contains(where: EarlyWarning.countsInPregnancy)
        else { return nil }
        if signs.gravity >= EarlyWarning.redPoints { return () }
        // However the sets are formed, that of this sign lies within this time.
        let near = DateMatch(
            .approximately, lowMs: found.data.dataMs - VitalSet.spanMs,
            highMs: found.data.dataMs + VitalSet.spanMs)
        let clauses: [IndexClause] = [
            .subject(anyOf: [subject]),
            .any([.date(parameter: "date", anyOf: [near]), .missing(parameter: "date", true)]),
        ]
        let failures = results.signs.failures
        let others = try await results.members(
            index.all("Observation", clauses + results.recentSigns))
        let widest = VitalSet(members: others)
        let isUnsure = results.signs.failures != failures
        return widest.isUrgent || widest.isUrgentInPregnancy || isUnsure ? () : nil
    }

    func isStale(_ item: Void, of found: FoundRecord) -> Bool {
        let recent = DateMatch.within(days: CriticalResults.recentDays, of: access.clock())
        return found.row.lastUpdatedMs < recent.lowMs
    }
}
