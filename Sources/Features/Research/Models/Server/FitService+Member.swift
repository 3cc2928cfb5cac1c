import Cohorts
import FoundationEssentials
import NodeSupport
import RecordStore
import Studies
import Synchronization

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
            index: records.index, day: specification.day ?? "", admits: participants.admits)
        let rows = try reader.rows(of: specification, among: participants.subjects)
        let sums = layout.sums(of: rows, at: question.coefficients)
        guard addsNoise.withLock({ $0 }) else { return Summand(values: sums) }
        let noise = layout.noise(milliEpsilon: sum.milliEpsilon)
        var random = SystemRandomNumberGenerator()
        return Summand(values: sums.map { $0 + noise.sample(share, using: &random) })
    }
}
