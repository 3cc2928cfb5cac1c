import CairnKit

/// One member's patients with one syndrome in one region, on consecutive days.
struct DailyCounts: Codable, Sendable {
    let syndrome: Syndrome
    let region: String
    let counts: [Int]
}

/// The counts of the members that answered, and where they are unusual.
struct Dashboard: Codable, Sendable {
    struct Series: Codable, Sendable {
        let syndrome: Syndrome
        /// `nil`: all regions together.
        let region: String?
        let counts: [Int]
        let expected: [Double]
    }

    struct Alert: Codable, Sendable {
        let syndrome: Syndrome
        let region: String?
        let date: String
        let count: Int
        let expected: Double

        var title: String { "\(syndrome.title), \(region ?? "all regions")" }
        var figures: String {
            "\(count) patients on \(FHIRTime.words(date)), \(expected) expected"
        }
    }

    /// Six weeks are shown, after the days that their baseline needs.
    static let countedDays = 42 + Cusum.leadDays

    /// UTC days; the last is today.
    let dates: [String]
    let members, missing: [String]
    /// None if no member answered.
    private(set) var series: [Series] = []
    /// The newest first.
    private(set) var alerts: [Alert] = []

    /// - Parameter parts: each has `countedDays` counts, from `firstDay` (since 1970) on.
    init(_ parts: [DailyCounts], firstDay: Int64, members: [String], missing: [String]) {
        dates = (Cusum.leadDays..<Self.countedDays).map {
            "\(CivilDate(dayNumber: Int(firstDay) + $0))"
        }
        self.members = members
        self.missing = missing
        for syndrome in Syndrome.allCases where !members.isEmpty {
            let own = parts.filter { $0.syndrome == syndrome }
            add(own, syndrome, nil)
            let regions = Dictionary(grouping: own, by: \.region)
            for (region, parts) in regions.sorted(by: { $0.key < $1.key }) {
                add(parts, syndrome, region)
            }
        }
        alerts.sort { $0.date > $1.date }
    }

    private mutating func add(_ parts: [DailyCounts], _ syndrome: Syndrome, _ region: String?) {
        let sums = (0..<Self.countedDays).map { day in parts.reduce(0) { $0 + $1.counts[day] } }
        let chart = Cusum.chart(sums)
        let counts = Array(sums.dropFirst(Cusum.leadDays))
        let expected = chart.map { ($0.expected * 10).rounded() / 10 }
        series.append(
            Series(syndrome: syndrome, region: region, counts: counts, expected: expected))
        alerts += chart.indices.filter { chart[$0].isAlarm }.map {
            Alert(
                syndrome: syndrome, region: region, date: dates[$0], count: counts[$0],
                expected: expected[$0])
        }
    }
}
