import Foundation

/// Weight and BMI for age, as the LMS values of WHO and CDC.
enum GrowthTables {
    /// By measure and sex: months, L, M and S.
    private static let rows: [String: [[Double]]] = {
        var rows: [String: [[Double]]] = [:]
        let text = String(decoding: PackageResources.growth_txt, as: UTF8.self)
        for line in text.split(whereSeparator: \.isNewline) where line.first != "#" {
            let words: [String] = DrugKnowledge.split(line, at: " ")
            rows["\(words[0]) \(words[1])", default: []].append(words.compactMap(Tokens.number))
        }
        return rows
    }()

    /// By CDC's limits for biologically implausible values, and WHO's upper one under five years.
    /// An infant may have been born early, and so be any lighter.
    static func isImplausible(kg: Double, cm: Double?, months: Double, isFemale: Bool?) -> Bool {
        let low: Double = months < 6 ? -.infinity : -5
        let high: Double = months < 60 ? 5 : 8
        let bmi: Double? = cm.map { kg * 10_000 / ($0 * $0) }
        let sexes: [String] = isFemale.map { [$0 ? "female" : "male"] } ?? ["female", "male"]
        return sexes.allSatisfy { sex in
            let scores: [Double?] = [
                score(kg, "weight \(sex)", months), bmi.flatMap { score($0, "bmi \(sex)", months) },
            ]
            return scores.contains { $0.map((low...high).contains) == false }
        }
    }

    /// CDC's modified z-score, which does not flatten at the extremes.
    private static func score(_ value: Double, _ series: String, _ months: Double) -> Double? {
        guard let low = rows[series]?.last(where: { $0[0] <= months }),
            let high = rows[series]?.first(where: { $0[0] > months })
        else { return nil }
        let share = (months - low[0]) / (high[0] - low[0])
        let row = zip(low, high).map { $0 + ($1 - $0) * share }
        let skew = row[1] == 0 ? 1e-6 : row[1]
        let median = row[2]
        let spread = row[3]
        let side = value > median ? 2.0 : -2
        let base: Double = 1 + skew * spread * side
        let edge: Double = median * pow(base, 1 / skew)
        return side * (value - median) / (edge - median)
    }
}
