import CairnKit
import Studies
import Terminology

/// Answers a researcher's queries, and computes this member's part of anybody's.
final class CohortService: Sendable {
    /// Only tests change it, to show that their attacks work without it. No request or setting
    /// does.
    struct Protection {
        var addsNoise = true
        var reusesAnswers = true
    }

    /// The sums for a query.
    private struct Answers {
        let round: SumRound
        /// Empty if no member answered.
        var estimates: [Estimate] = []
    }

    static let declaration = StoreDeclaration("cohorts")

    let protection = Mutex(Protection())
    let records: Records
    private let sums: SecureSums
    private let clock: @Sendable () -> UInt64
    private unowned let services: FeatureServices
    /// One for each statistic. It is a released result, and no patient's data.
    private let kept: FeatureStore<NoisyVector>
    /// So that a query sent twice at once is paid for once.
    private let turns = KeyedMutex()

    init(_ context: NodeContext, _ sums: SecureSums) throws {
        records = context.records
        self.sums = sums
        clock = context.clock
        services = context.services
        kept = try FeatureStore(Self.declaration, context)
    }

    func count(_ request: CohortRequest, by caller: Caller) async throws -> CohortResult {
        let studies = services[StudyService.self]
        let study = try studies.study(for: caller, named: request.study)
        try Cohort.check(count: (request.criteria?.count ?? 0) + (request.exclude?.count ?? 0))
        var request = request
        let terms = services[TermStore.self]
        request.criteria = try request.criteria?.map { try CodeCriterion.resolved($0, terms) }
        request.exclude = try request.exclude?.map { try CodeCriterion.resolved($0, terms) }
        var plan = try QueryPlan(
            request, budget: study.budget, day: FHIRTime.date(Int64(clock())))
        try plan.question.check(in: study)
        let turn = await turns.take(["\(try name(of: plan.total, study.id, []))"])
        defer { turn.end() }
        var spent: UInt64 = 0
        if let question = plan.regionQuestion {
            let found = try await answers(to: question, study, &spent)
            plan.take(regions: found.estimates.first?.vector.labels ?? [])
        }
        let answers = try await answers(to: plan.question, study, &spent)
        var result = CohortResult(
            study: "\(study.id)", members: try studies.names(of: answers.round.members),
            missing: try studies.names(of: answers.round.missing),
            privacy: QueryPrivacy(spent: spent, of: try studies.study(study.id), in: answers.round))
        for estimate in answers.estimates { result.add(estimate) }
        return result
    }

    /// Pays only for the statistics that were not answered on the same data before.
    private func answers(to question: CohortQuestion, _ study: Study, _ spent: inout UInt64)
        async throws -> Answers
    {
        try await sums.withRound(of: study) { round in
            guard !round.members.isEmpty else { return Answers(round: round) }
            var vectors: [Statistic: NoisyVector] = [:]
            for statistic in question.statistics where protection.withLock({ $0.reusesAnswers }) {
                vectors[statistic] = try earlier(statistic, question.milliEpsilon, round)
            }
            let rest = CohortQuestion(
                statistics: question.statistics.filter { vectors[$0] == nil },
                milliEpsilon: question.milliEpsilon)
            spent += rest.cost
            vectors.merge(try await ask(rest, round)) { _, new in new }
            let estimates = question.statistics.compactMap { statistic in
                vectors[statistic].map { Estimate(statistic: statistic, vector: $0) }
            }
            return Answers(round: round, estimates: estimates)
        }
    }

    /// An answer on the same data that is at least as precise.
    private func earlier(_ statistic: Statistic, _ milliEpsilon: Int, _ round: SumRound) throws
        -> NoisyVector?
    {
        guard let vector = try kept.read(try name(of: statistic, round.study, round.members)),
            vector.dataVersion == round.dataVersion, vector.milliEpsilon >= milliEpsilon,
            vector.values.count == statistic.length
        else { return nil }
        return vector
    }

    private func ask(_ question: CohortQuestion, _ round: SumRound) async throws
        -> [Statistic: NoisyVector]
    {
        guard !question.statistics.isEmpty else { return [:] }
        let sum = try await sums.sum(
            try question.sumQuestion, in: round, magnitudeMax: NoisyVector.magnitudeMax)
        var values = sum.values[...]
        var vectors = [Statistic: NoisyVector]()
        for statistic in question.statistics {
            let vector = NoisyVector(
                dataVersion: round.dataVersion, milliEpsilon: question.milliEpsilon,
                draws: round.members.count, values: Array(values.prefix(statistic.length)),
                labels: sum.labels)
            values = values.dropFirst(statistic.length)
            vectors[statistic] = vector
            try kept.write(vector, as: try name(of: statistic, round.study, round.members))
        }
        return vectors
    }

    private func name(of statistic: Statistic, _ study: Identifier, _ members: [Identifier]) throws
        -> Identifier
    {
        let input = study.bytes + (try canonicalJSON(statistic)) + members.flatMap(\.bytes)
        return Identifier(Digest.sha256(input).bytes.prefix(Identifier.size)) ?? study
    }
}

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
