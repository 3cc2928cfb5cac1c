import CairnKit
import Cohorts
import Studies

/// Fits a researcher's models, and computes this member's part of anybody's.
final class FitService: Sendable {
    /// Only tests change it, to compare with a pooled fit. No request or setting does.
    let addsNoise = Mutex(true)
    let records: Records
    private let member: Identifier
    private let store: ModelStore
    private let clock: @Sendable () -> UInt64
    private unowned let services: FeatureServices
    /// So that a fit sent twice at once is paid for once.
    private let turns = KeyedMutex()

    init(_ context: NodeContext, _ store: ModelStore) {
        records = context.records
        member = context.identity.member
        self.store = store
        clock = context.clock
        services = context.services
    }

    private var studies: StudyService { services[StudyService.self] }
    private var sums: SecureSums { services[SecureSums.self] }

    func fit(_ request: FitRequest, by caller: Caller) async throws -> FittedModel {
        let study = try studies.study(for: caller, named: request.study)
        let plan = try FitPlan(request, budget: study.budget, day: FHIRTime.date(Int64(clock())))
        try plan.specification.check(in: study)
        let turn = await turns.take(["\(study.id)"])
        defer { turn.end() }
        // Rounds that were paid for are not lost when the client stops waiting.
        var model = try await withCancellationShield { try await self.fit(plan, in: study) }
        model.privacy.epsilonLeft = Double(try studies.study(study.id).remaining) / 1_000
        return model
    }

    /// Starts again without a member that drops out, so that all rounds are about the same members.
    private func fit(_ plan: FitPlan, in study: Study) async throws -> FittedModel {
        var spent: UInt64 = 0
        return try await sums.withRound(of: study) { round in
            guard !round.members.isEmpty else {
                throw NodeError(
                    .unavailable,
                    "no answer from "
                        + (try studies.names(of: round.missing)).joined(separator: ", "),
                    hint: "try again later")
            }
            let id = try name(of: plan, study, round)
            if var model = try store.stored(id) {
                model.privacy.epsilonSpent = Double(spent) / 1_000
                return model
            }
            try requireBudget(plan, try studies.study(study.id))
            let solvers = try await solve(plan, study, round, &spent)
            var model = try keep(solvers, as: id, plan, study, round, cost: spent)
            model.privacy.epsilonSpent = model.privacy.epsilon
            return model
        }
    }

    private func requireBudget(_ plan: FitPlan, _ study: Study) throws {
        guard plan.costMax > study.remaining else { return }
        throw NodeError(
            .forbidden,
            "the study's privacy budget is too low: this fit may need epsilon "
                + "\(PrivacyBudget.text(plan.costMax)), and \(PrivacyBudget.text(study.remaining)) "
                + "is left",
            hint: study.budgetHint(
                plan.rounds > 1
                    ? "allow fewer rounds or a smaller epsilon" : "use a smaller epsilon"))
    }

    private func solve(_ plan: FitPlan, _ study: Study, _ first: SumRound, _ spent: inout UInt64)
        async throws -> [NewtonSolver]
    {
        var solvers = [NewtonSolver]()
        var unused = Optional(first)
        for count in plan.regressions where solvers.last?.status != .inconclusive {
            let specification = plan.specification
            let layout = NewtonSums(specification.family, specification.covariates.prefix(count))
            var solver = NewtonSolver(layout)
            while solver.status == .notConverged, solver.rounds < plan.rounds {
                let round =
                    if let round = unused.take() { round } else { try await reopen(first, study) }
                let question = FitQuestion(
                    specification: specification, coefficients: solver.coefficients)
                spent += plan.milliEpsilon
                let sum = try await sums.sum(
                    try question.sumQuestion(milliEpsilon: plan.milliEpsilon), in: round,
                    magnitudeMax: NewtonSums.magnitudeMax)
                let deviation = layout.deviation(
                    milliEpsilon: plan.milliEpsilon, members: round.members.count)
                let assumed = addsNoise.withLock { $0 } ? deviation : 0
                solver.step(sum.values, deviation: assumed)
                guard specification.isAdjusted, specification.family == .linear else { continue }
                var crude = NewtonSolver(NewtonSums(.linear, specification.covariates.prefix(1)))
                crude.step(crude.layout.sums(within: sum.values, of: layout), deviation: assumed)
                solvers.append(crude)
            }
            solvers.append(solver)
        }
        return solvers
    }

    /// Another round of the same members.
    private func reopen(_ first: SumRound, _ study: Study) async throws -> SumRound {
        let round = await sums.open(study, without: Set(first.missing))
        let lost = first.members.filter(round.missing.contains)
        guard lost.isEmpty else { throw SumDropout(members: lost) }
        return round
    }

    private func keep(
        _ solvers: [NewtonSolver], as id: Identifier, _ plan: FitPlan, _ study: Study,
        _ round: SumRound, cost: UInt64
    ) throws -> FittedModel {
        var model = FittedModel(
            id: "\(id)", title: plan.specification.title, study: "\(study.id)",
            studyTitle: study.title, created: Instant.format(Int64(clock())),
            ledgerHeight: records.committer.engine.heads.height, specification: plan.specification,
            members: try studies.names(of: round.members),
            missing: try studies.names(of: round.missing),
            privacy: .init(
                epsilonPerRound: Double(plan.milliEpsilon) / 1_000,
                rounds: Int(cost / plan.milliEpsilon), epsilon: Double(cost) / 1_000,
                secureAggregation: round.members.count >= SumRound.hidingMembersMin))
        model.take(solvers)
        try store.keep(model, as: id)
        return model
    }

    /// The same for the same fit on unchanged data.
    private func name(of plan: FitPlan, _ study: Study, _ round: SumRound) throws -> Identifier {
        let terms = "\(study.id) \(plan.milliEpsilon) \(plan.rounds) \(round.dataVersion) "
        let input =
            Array(terms.utf8) + (try plan.specification.canonicalBytes)
            + round.members.flatMap(\.bytes)
        return Identifier(Digest.sha256(input).bytes.prefix(Identifier.size)) ?? study.id
    }
}

/// The body of a `SumQuestion` for one round.
struct FitQuestion: Codable {
    static let name = "regression"

    let specification: Specification
    /// Scaled. With fewer than the specification has, the later covariates are left out, but
    /// patients still need values for them.
    let coefficients: [Double]

    var layout: NewtonSums {
        NewtonSums(specification.family, specification.covariates.prefix(coefficients.count - 1))
    }

    func sumQuestion(milliEpsilon: UInt64) throws -> SumQuestion {
        try SumQuestion(
            name: Self.name, asking: self, milliEpsilon: milliEpsilon, length: layout.length)
    }
}

extension FitService: BlockingSummandSource {
    var sumName: String { FitQuestion.name }

    /// The noise follows from what was paid.
    func compute(
        _ sum: SumQuestion, of study: Study, _ participants: Participants, _ share: NoiseShare
    ) throws -> Summand {
        let question: FitQuestion = try sum.decoded()
        guard (1...FitRequest.milliEpsilonMax).contains(sum.milliEpsilon),
            question.coefficients.count > 1,
            question.coefficients.allSatisfy({ abs($0) <= NewtonSolver.coefficientMax }),
            question.coefficients.count <= question.specification.covariates.count + 1
        else { throw NodeError(.badRequest, "the regression is not in the expected format") }
        let specification = question.specification
        try specification.check(in: study)
        let layout = question.layout
        let reader = VariableReader(
            index: records.index, day: specification.day ?? "", subject: participants.subject(of:))
        let rows = try reader.rows(of: specification, among: participants.subjects)
        let sums = layout.sums(of: rows, at: question.coefficients)
        guard addsNoise.withLock({ $0 }) else { return Summand(values: sums) }
        let noise = layout.noise(milliEpsilon: sum.milliEpsilon)
        var random = SystemRandomNumberGenerator()
        // Without the label, a researcher's node of 0.8.0 assumes Laplace noise.
        return Summand(
            values: zip(sums, noise.sample(share, using: &random)).map { $0 + $1 },
            labels: ["k-norm \(member)"])
    }
}
