import CairnKit

/// Finds who wrote about a patient. Of a long chart it remembers the answer, and later reads only
/// the records that changed. Only one review may use it at a time.
final class ChartAuthors: Sendable {
    /// By person, the days since 1970 on which they wrote, each with one of those records.
    typealias Days = [Identifier: [UInt64: Identifier]]

    private struct Chart {
        let sinceMs: UInt64
        /// `nil` while the chart is being read, and if that failed.
        var days: Days?
        var changed: Set<Identifier> = []
    }

    /// A chart with fewer records is read in some milliseconds.
    private static let longFrom = 256
    /// Some 10 MB.
    private static let chartsMax = 10_000

    private let records: Records
    private let charts = Mutex<[Identifier: Chart]>([:])

    init(_ records: Records) {
        self.records = records
        records.index.observe { [weak self] in self?.note($0) }
    }

    private func note(_ changes: [FoundRecord]) {
        let touched = charts.withLock { charts in
            var touched: [Identifier: Identifier] = [:]
            for found in changes where found.data.share == nil {
                guard let subject = found.data.subject, charts[subject] != nil else { continue }
                charts[subject]?.changed.insert(found.row.record)
                touched[subject] = found.row.record
            }
            return touched
        }
        // An erasure takes the chart with it.
        for (subject, record) in touched where (try? records.index.current(record: record)) == nil {
            charts.withLock { $0[subject] = nil }
        }
    }

    /// What is remembered of a chart, unless a record that it relies on went to another patient.
    private func remembered(_ subject: Identifier, sinceMs: UInt64) throws -> Chart? {
        guard let chart = charts.withLock({ $0[subject] }), let days = chart.days,
            chart.sinceMs <= sinceMs
        else { return nil }
        let firstDay = UInt64(CivilDate.dayNumber(ms: sinceMs))
        for (day, record) in days.values.joined() where day >= firstDay {
            guard try records.index.subject(of: record) == subject else { return nil }
        }
        return chart
    }

    /// Who wrote versions about a patient since a time, and perhaps before it. Nobody here wrote
    /// copies, whose blocks a node that began with a snapshot may lack.
    ///
    /// - Parameters:
    ///   - signers: the authors of the transactions that were read so far.
    ///   - isEnough: whether the rest of a short chart may stay unread.
    func days(
        about subject: Identifier, sinceMs: UInt64, signers: inout [Digest: Identifier],
        until isEnough: (Days) -> Bool
    ) throws -> Days {
        let known = try remembered(subject, sinceMs: sinceMs)
        let fromMs = known?.sinceMs ?? sinceMs
        if known == nil { charts.withLock { $0[subject] = nil } }
        let isLong = try known != nil || records.index.count(ofSubject: subject) >= Self.longFrom
        if isLong {
            charts.withLock { charts in
                if known == nil, charts.count >= Self.chartsMax { charts.removeAll() }
                var chart = Chart(sinceMs: fromMs)
                chart.changed = charts[subject]?.changed.subtracting(known?.changed ?? []) ?? []
                charts[subject] = chart
            }
        }
        let unread =
            try known?.changed.filter { try records.index.subject(of: $0) == subject }.sorted()
            ?? records.index.found(ofSubject: subject).filter {
                $0.data.share == nil && UInt64(clamping: $0.row.lastUpdatedMs) >= fromMs
            }.map(\.row.record)
        var days = known?.days ?? [:]
        for record in unread {
            for (row, place) in try records.index.places(of: record) {
                let atMs = UInt64(clamping: row.lastUpdatedMs)
                guard atMs >= fromMs,
                    let author = try signers[place.transaction]
                        ?? records.reader.written(place.transaction)?.intent.author
                else { continue }
                signers[place.transaction] = author
                days[author, default: [:]][UInt64(CivilDate.dayNumber(ms: atMs))] = record
            }
            if !isLong, isEnough(days) { break }
        }
        charts.withLock { $0[subject]?.days = days }
        return days
    }
}
