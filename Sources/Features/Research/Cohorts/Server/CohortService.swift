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

    /// What a query has paid, in thousandths of epsilon.
    private struct Payments {
        /// `CohortRequest.costMax`.
        let epsilonMax: Double?
        var spent: UInt64 = 0

        /// Refuses a further payment beyond the limit.
        func requireRoom(for cost: UInt64) throws {
            guard let epsilonMax, cost > 0, Double(spent + cost) / 1_000 > epsilonMax else {
                return
            }
            throw NodeError(
                .conflict,
                "the query now costs \(PrivacyBudget.text(spent + cost)), which is more than the "
                    + "\(epsilonMax.short) allowed; \(PrivacyBudget.text(spent)) was spent",
                hint: "check its cost again: it rises when data changes or a member drops out")
        }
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

    private var studies: StudyService { services[StudyService.self] }

    private func plan(_ request: CohortRequest, in study: Study) throws -> QueryPlan {
        try Cohort.check(count: (request.criteria?.count ?? 0) + (request.exclude?.count ?? 0))
        var request = request
        let terms = services[TermStore.self]
        request.criteria = try request.criteria?.map { try CodeCriterion.resolved($0, terms) }
        request.exclude = try request.exclude?.map { try CodeCriterion.resolved($0, terms) }
        let plan = try QueryPlan(request, budget: study.budget, day: FHIRTime.date(Int64(clock())))
        try plan.question.check(in: study)
        return plan
    }

    /// Spends nothing, and uses no patient's data.
    func cost(_ request: CohortRequest, by caller: Caller) async throws -> CohortCost {
        let study = try studies.study(for: caller, named: request.study)
        let plan = try plan(request, in: study)
        let round = await sums.open(study)
        let noise = plan.total.noise(at: 0, milliEpsilon: plan.question.milliEpsilon)
        return CohortCost(
            study: "\(study.id)", epsilon: Double(try cost(of: plan, round)) / 1_000,
            epsilonLeft: Double(study.remaining) / 1_000,
            margin: round.members.isEmpty ? nil : noise.margin(members: round.members.count),
            members: try studies.names(of: round.members),
            missing: try studies.names(of: round.missing))
    }

    private func cost(of plan: QueryPlan, _ round: SumRound) throws -> UInt64 {
        guard !round.members.isEmpty else { return 0 }
        var plan = plan
        var ofRegions: UInt64 = 0
        if let question = plan.regionQuestion {
            let known = try earlier(question, round).values.first
            plan.take(regions: known?.labels ?? [])
            if known == nil { ofRegions = question.cost }
        }
        // Regions that are yet to be found may make new groups.
        let known = try earlier(plan.question, round).filter { ofRegions == 0 || $0.key.by.isEmpty }
        return ofRegions + plan.question.without(known).cost
    }

    func count(_ request: CohortRequest, by caller: Caller) async throws -> CohortResult {
        let study = try studies.study(for: caller, named: request.study)
        var plan = try plan(request, in: study)
        let turn = await turns.take(["\(try name(of: plan.total, study.id, []))"])
        defer { turn.end() }
        var payments = Payments(epsilonMax: request.costMax)
        if let question = plan.regionQuestion {
            // The regions alone would be paid for in vain.
            let whole = try cost(of: plan, await sums.open(study))
            try payments.requireRoom(for: whole)
            try studies.requireBudget(study, whole)
            let found = try await answers(to: question, study, &payments)
            plan.take(regions: found.estimates.first?.vector.labels ?? [])
        }
        let answers = try await answers(to: plan.question, study, &payments)
        var result = CohortResult(
            study: "\(study.id)", members: try studies.names(of: answers.round.members),
            missing: try studies.names(of: answers.round.missing),
            privacy: QueryPrivacy(
                spent: payments.spent, of: try studies.study(study.id), in: answers.round))
        for estimate in answers.estimates { result.add(estimate) }
        let state = records.state
        let others = try (CareProviders.all(state.overlay) ?? state.members()).filter {
            try !study.approvers.contains($0) && state.member($0)?.isStruck == false
        }
        if !others.isEmpty { result.notAsked = try studies.names(of: others) }
        return result
    }

    /// Pays only for the statistics that were not answered on the same data before.
    private func answers(to question: CohortQuestion, _ study: Study, _ payments: inout Payments)
        async throws -> Answers
    {
        try await sums.withRound(of: study) { round in
            guard !round.members.isEmpty else { return Answers(round: round) }
            var vectors = try earlier(question, round)
            let rest = question.without(vectors)
            try payments.requireRoom(for: rest.cost)
            payments.spent += rest.cost
            vectors.merge(try await ask(rest, round)) { _, new in new }
            let estimates = question.statistics.compactMap { statistic in
                vectors[statistic].map { Estimate(statistic: statistic, vector: $0) }
            }
            return Answers(round: round, estimates: estimates)
        }
    }

    /// The answers on the same data that are at least as precise.
    private func earlier(_ question: CohortQuestion, _ round: SumRound) throws -> [Statistic:
        NoisyVector]
    {
        var vectors: [Statistic: NoisyVector] = [:]
        for statistic in question.statistics where protection.withLock({ $0.reusesAnswers }) {
            guard let vector = try kept.read(try name(of: statistic, round.study, round.members)),
                vector.dataVersion == round.dataVersion,
                vector.milliEpsilon >= question.milliEpsilon,
                vector.values.count == statistic.length
            else { continue }
            vectors[statistic] = vector
        }
        return vectors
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

    /// What is left to ask.
    func without(_ answered: [Statistic: NoisyVector]) -> CohortQuestion {
        CohortQuestion(
            statistics: statistics.filter { answered[$0] == nil }, milliEpsilon: milliEpsilon)
    }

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
