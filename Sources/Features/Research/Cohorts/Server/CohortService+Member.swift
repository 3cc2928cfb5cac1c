import Contracts
import FoundationEssentials
import NodeSupport
import RecordStore
import Studies
import Synchronization

/// The body of a `SumQuestion` about cohorts.
struct CohortQuestion: Codable {
    static let name = "cohort"
    /// A total, groups, their means and a histogram.
    static let statisticsMax = 5

    let statistics: [Statistic]
    /// Of each statistic.
    let milliEpsilon: Int

    var cost: UInt64 { UInt64(statistics.count * milliEpsilon) }

    var sumQuestion: SumQuestion {
        get throws {
            try SumQuestion(
                name: Self.name, asking: self,
                milliEpsilon: cost, length: statistics.reduce(0) { $0 + $1.length })
        }
    }

    /// Refuses what is malformed or beyond a study's data.
    func check(in study: Study) throws {
        guard (1...Statistic.milliEpsilonMax).contains(milliEpsilon),
            statistics.count <= Self.statisticsMax
        else { throw NodeError(.badRequest, "the query's epsilon or size is out of range") }
        for statistic in statistics {
            // Abuse would otherwise be reported as not recorded.
            guard !statistic.by.contains(.violence) || study.classes.contains(.sdv) else {
                throw NodeError(
                    .forbidden, "the study is not approved for records of abuse and violence",
                    hint: "the breakdown violence needs a study proposed with --sensitive sdv")
            }
            try study.requireCovers(statistic.types())
        }
    }
}

extension CohortService: BlockingSummandSource {
    var sumName: String { CohortQuestion.name }

    func compute(
        _ sum: SumQuestion, of study: Study, _ participants: Participants, _ share: NoiseShare
    ) throws -> Summand {
        let question: CohortQuestion = try sum.decoded()
        try question.check(in: study)
        guard question.cost <= sum.milliEpsilon else {
            throw NodeError(.forbidden, "the query costs more than was paid")
        }
        let addsNoise = protection.withLock { $0.addsNoise }
        var random = SystemRandomNumberGenerator()
        var evaluator = CohortEvaluator(records.index, participants)
        var summand = Summand(values: [])
        for statistic in question.statistics {
            func noisy(_ exact: [Int64], _ share: NoiseShare) -> [Int64] {
                guard addsNoise else { return exact }
                return statistic.noisy(exact, milliEpsilon: question.milliEpsilon, share, &random)
            }
            summand.values += noisy(try evaluator.vector(statistic), share)
            guard statistic.kind == .regions else { continue }
            // Laplace thresholding: Korolova et al., "Releasing Search Queries and Clicks
            // Privately" (2009). Labels are not masked, so every member needs the larger noise.
            let unmasked = NoiseShare(members: share.members, coversAll: true)
            let threshold =
                addsNoise
                ? Statistic.regionThreshold(
                    milliEpsilon: question.milliEpsilon, members: share.members) : 1
            summand.labels = try evaluator.regions()
                .map { (count: noisy([$1], unmasked)[0], name: $0) }
                .filter { $0.count >= threshold && !$0.name.isEmpty }
                .sorted { $0 > $1 }.prefix(Statistic.regionsMax).map(\.name).sorted()
        }
        return summand
    }
}
