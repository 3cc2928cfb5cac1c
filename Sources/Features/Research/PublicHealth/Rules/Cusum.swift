/// The one-sided CUSUM chart for Poisson counts of Rossi, Lampugnani and Marchi (1999), over a
/// moving baseline. Their transformation keeps small counts close to normal.
enum Cusum {
    struct Day: Equatable {
        let expected: Double
        let isAlarm: Bool
    }

    /// Four of each weekday, and short enough to follow the season.
    private static let baselineDays = 28
    /// Between baseline and day, as in EARS C2: an outbreak's start must not raise the baseline.
    private static let guardDays = 2
    /// Days that precede the first one that can be judged.
    static let leadDays = baselineDays + guardDays
    /// The reference value k and the decision interval h, in standard deviations. They keep false
    /// alarms below one a year in `CusumTests`.
    private static let reference = 2.0
    private static let interval = 2.5
    /// Cases by which a weekday's factor is drawn towards 1, since few cases say little about it.
    private static let weekdayPrior = 5.0
    /// Below this the transformation would make single cases add up to an alarm.
    private static let expectedMin = 0.15

    /// Judges each day after the first `leadDays`. The sum starts anew after an alarm.
    static func chart(_ counts: [Int]) -> [Day] {
        var sum = 0.0
        return counts.indices.dropFirst(leadDays).map { day in
            let (expected, dispersion) = fit(counts, for: day)
            let count = Double(counts[day])
            let mean = max(expected, expectedMin)
            let score =
                (count - 3 * mean + 2 * (count * mean).squareRoot())
                / (2 * (mean * dispersion).squareRoot())
            sum = max(0, sum + score - reference)
            let isAlarm = sum >= interval
            if isAlarm { sum = 0 }
            return Day(expected: expected, isAlarm: isAlarm)
        }
    }

    /// A day's expected count, and Pearson's estimate of how far the variance exceeds Poisson's.
    private static func fit(_ counts: [Int], for day: Int) -> (Double, dispersion: Double) {
        let baseline = (day - leadDays)..<(day - guardDays)
        var totals = [Double](repeating: 0, count: 7)
        for past in baseline { totals[past % 7] += Double(counts[past]) }
        // One more case keeps the mean of a quiet baseline above zero.
        let mean = totals.reduce(1, +) / Double(baselineDays)
        let usual = mean * Double(baselineDays / 7)
        let expected = totals.map { mean * ($0 + weekdayPrior) / (usual + weekdayPrior) }
        var pearson = 0.0
        for past in baseline {
            let residual = Double(counts[past]) - expected[past % 7]
            pearson += residual * residual / expected[past % 7]
        }
        return (expected[day % 7], max(1, pearson / Double(baselineDays - 7)))
    }
}
