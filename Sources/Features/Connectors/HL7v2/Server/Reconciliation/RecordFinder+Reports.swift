import CairnKit
import HL7v2Parser
import struct HL7v2Parser.Reading

/// Derives the state of a report's results from all messages about it, whatever their order.
extension RecordFinder {
    /// Events of a report: OBR-25 cancelled it, and a message gave all of its results.
    static let cancelled = "cancelled"
    static let whole = "whole"
    /// The event of a result that took the place of a reading with another key.
    static let guessed = "guessed"
    /// Like `guessed`, if the replaced reading was preliminary, so that its final version may still
    /// come.
    static let completed = "completed"
    /// A report with more results, such as a monitor's, is not read in full for each new result.
    private static let resultsMax = 200

    /// A report's results. For a long report, only those that `readings` may be versions of.
    func results(of report: ReconciledRecord, for readings: [Reading]? = nil) async throws
        -> [ReconciledRecord]
    {
        let references = report.content.references("result")
        guard let readings, references.count > Self.resultsMax else {
            return try await dated(try await step.records(references))
        }
        func having(_ parameter: String, _ codes: [String]) -> IndexClause {
            .token(parameter: parameter, anyOf: codes.map { .anySystem(code: $0) })
        }
        guard !readings.isEmpty else { return [] }
        let near = having("identifier", readings.map { $0.keys[$0.amends ? 1 : 0] })
        let open = [
            having("identifier", readings.map(\.series)),
            having("status", ["registered", "preliminary"]),
        ]
        let own = Set(references)
        return try await dated(
            try await step.find("Observation", [.any([near, .all(open)])]).filter {
                own.contains($0.reference)
            })
    }

    /// Withdraws the results that the report, or another of its results, has ended since.
    func settle(_ results: [ReconciledRecord], of report: ReconciledRecord) {
        for series in Dictionary(grouping: results, by: \.content.keys.last).values {
            Self.supersede(series) { later, stage, earlier in
                let ids = [later, earlier].map {
                    Reading(keys: $0.content.keys, amends: false)?.setID
                }
                let isFree =
                    later[latest: Self.guessed] == nil
                    || later[latest: Self.completed] != nil && ids[0] == ids[1]
                return stage == .amended && isFree
                    || stage > .open && ResultStage(earlier.content) == .open && ids[0] == ids[1]
            }
        }
        results.withdraw(.retracted, statedBefore: report[latest: Self.whole])
        results.withdraw(.cancelled, statedBefore: report[latest: Self.cancelled])
        if report.withdrawal == .replaced {
            for result in results { result.withdraw(.replaced, at: result.statedAt) }
        }
    }

    /// A corrected report with an unknown specimen time corrects that time, if only one fits.
    ///
    /// - Parameter others: the reports of the same message, which the index may lack.
    func settleSamples(like report: ReconciledRecord, among others: [ReconciledRecord] = [])
        async throws
    {
        var all = try await samples(like: report.content).filter { $0.sender == report.sender }
        let key = report.content.testKey
        for one in others + [report] where one.content.testKey == key && !all.has(one) {
            all.append(one)
        }
        let before = all.map(\.withdrawal)
        Self.supersede(all) { later, stage, _ in
            stage == .amended && later[earliest: "corrected"] != nil
        }
        for (sample, withdrawal) in zip(all, before) where sample.withdrawal != withdrawal {
            try moved.requireHere([sample])
            settle(try await results(of: sample), of: sample)
        }
        reviewAmendments(among: all, sent: others + [report], of: report)
        if all.count > 1, report.row == nil, ResultStage(report.content) == .amended {
            let isReplaced = all.map(\.withdrawal) != before
            step.warn(
                "No earlier report has this specimen time (OBR-7), so "
                    + (isReplaced
                        ? "it replaces the order's only other report"
                        : "the order's other reports stand"))
        }
    }

    /// Lets each record replace the only earlier one that it may change. This is worked out anew
    /// each time, since the message that it really changes may come late.
    ///
    /// - Parameter changes: gets a record, its first known stage, and an earlier one.
    private static func supersede(
        _ all: [ReconciledRecord],
        where changes: (ReconciledRecord, ResultStage, ReconciledRecord) -> Bool
    ) {
        for record in all where record.withdrawal == .replaced { record.reinstate() }
        guard all.count > 1 else { return }
        let starts = all.compactMap { record in
            ResultStage.allCases.compactMap { stage in
                record[earliest: stage.event].map { (record: record, stage: stage, time: $0) }
            }.first
        }
        for (later, stage, time) in starts.sorted(by: { $0.time.isOlder(than: $1.time) })
        where stage > .open {
            let earlier = all.filter {
                $0.withdrawal == nil && (stage == .amended || ResultStage($0.content) == .open)
                    && $0.statedAt?.isOlder(than: time) == true && changes(later, stage, $0)
            }
            if earlier.count == 1 { earlier[0].withdraw(.replaced, at: time) }
        }
    }

    /// Brings back the reading whose place a result took, now that its own first version has come.
    func restoreReading(replacedBy result: ReconciledRecord) async throws -> ReconciledRecord? {
        result[latest: Self.guessed] = nil
        let records = step.reader.records
        for row in try result.row.map({ try records.index.history(record: $0.record) }) ?? []
        where !row.deleted {
            let stored = try await records.open(row, for: .rewrite)
            guard stored.sidecar.patient.map(step.subjects.contains) == true else { break }
            let version = try ReconciledRecord(stored)
            guard version.content.keys.first != result.content.keys.first else { continue }
            let restored = step.create(result.type)
            restored.absorb(version)
            return restored
        }
        return nil
    }

    /// Susceptibilities end with the organism that they are about.
    func withdrawDerived(from results: [ReconciledRecord], at time: SourceTime) async throws {
        for result in results {
            for parent in try await step.records(result.content.references("derivedFrom"))
            where parent.isEnded {
                [result].withdraw(
                    .retracted, statedBefore: parent[latest: "withdrawn"] ?? parent.statedAt)
            }
        }
        let ended = results.filter(\.isEnded)
            .compactMap(\.row).map { ReferenceMatch(type: $0.type, id: $0.fhirID) }
        guard !ended.isEmpty else { return }
        try await step.find("Observation", [.reference(parameter: "derived-from", anyOf: ended)])
            .filter { $0.withdrawal == nil && $0.sender == results.first?.sender }
            .withdraw(.retracted, statedBefore: time)
    }
}
