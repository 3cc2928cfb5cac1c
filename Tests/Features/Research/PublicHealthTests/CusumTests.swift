import Foundation
@testable import PublicHealth
import TestSupport
import Testing

@Suite struct CusumTests {
    /// Poisson counts with a mean that may follow the week and the year.
    struct Baseline {
        let mean: Double
        let hasWeek: Bool
        /// The relative amplitude of a yearly sine.
        let season: Double

        private static let week = [1.4, 1.2, 1.1, 1.1, 1.1, 0.6, 0.5]

        func level(on day: Int) -> Double {
            mean * (1 + season * sin(2 * .pi * Double(day) / 365))
        }

        /// By inversion.
        func draw(_ day: Int, _ random: inout SeededGenerator) -> Int {
            let mean = level(on: day) * (hasWeek ? Self.week[day % 7] : 1)
            var count = 0
            var term = exp(-mean)
            var rest = Double.random(in: 0..<1, using: &random) - term
            while rest > 0, term > 0 {
                count += 1
                term *= mean / Double(count)
                rest -= term
            }
            return count
        }
    }

    /// An outbreak adds 3 + 7√level patients a day. It counts as found if one of its first two
    /// days has an alarm. Every alarm on the plain baseline is a false one.
    @Test(arguments: [0.05, 0.2, 1, 5, 20, 100])
    func outbreaksAreFlaggedWithinTwoDaysAndFalseAlertsAreRare(mean: Double) {
        let years = Soak.times(10, long: 200)
        for (hasWeek, season) in [(false, 0), (true, 0), (true, 0.3)] {
            let baseline = Baseline(mean: mean, hasWeek: hasWeek, season: season)
            var random = SeededGenerator(seed: 1)
            let counts = (0..<Cusum.leadDays + 365 * years).map { baseline.draw($0, &random) }
            let falseAlerts = Double(Cusum.chart(counts).count(where: \.isAlarm)) / Double(years)
            let starts = Array(stride(from: Cusum.leadDays, to: counts.count - 2, by: 30))
            let found = starts.count { start in
                var days = Array(counts[(start - Cusum.leadDays)...(start + 1)])
                let extra = Int((3 + 7 * baseline.level(on: start).squareRoot()).rounded(.up))
                for day in days.indices.suffix(2) { days[day] += extra }
                return Cusum.chart(days).contains(where: \.isAlarm)
            }
            let result =
                "\(baseline), seed 1, \(years) years: \(falseAlerts) false alerts a year, "
                + "\(found) of \(starts.count) outbreaks found"
            if Soak.isOn { print(result) }
            #expect(falseAlerts <= 1 && found * 100 >= starts.count * 99, "\(result)")
        }
    }

    @Test func singleCasesAfterSilenceAreNoOutbreak() {
        let quiet = [Int](repeating: 0, count: Cusum.leadDays)
        #expect(Cusum.chart(quiet + [1, 1, 1]).map(\.isAlarm) == [false, false, false])
        #expect(Cusum.chart(quiet + [3]).map(\.isAlarm) == [true])
    }

    @Test func aSmallRiseThatLastsAddsUp() {
        let usual = [Int](repeating: 20, count: Cusum.leadDays)
        #expect(Cusum.chart(usual + [35, 35, 35]).map(\.isAlarm) == [false, false, true])
    }
}
