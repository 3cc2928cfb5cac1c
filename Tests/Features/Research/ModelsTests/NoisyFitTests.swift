import Cohorts
import Foundation
@testable import Models
import TestSupport
import Testing

/// The mechanism and the solver, without nodes.
@Suite struct NoisyFitTests {
    private let covariates: [Variable]

    init() throws { covariates = [try Variable("gender"), try Variable("age")] }

    @Test(arguments: [Specification.Family.linear, .logistic])
    func onePatientChangesTheSumsByTheSensitivityAtMost(family: Specification.Family) {
        let layout = NewtonSums(family, covariates)
        var random = SeededGenerator(announcing: #function)
        func draw(_ values: [Double]) -> [Double] {
            (0..<3).compactMap { _ in values.randomElement(using: &random) }
        }
        for _ in 0..<200 {
            let row = draw([-1, 1, 1e9, -1e9])
            let at = draw([0, 0.3, -1e4, 1e4])
            let change = layout.sums(of: [row], at: at).map(abs).reduce(0, +)
            #expect(change <= Int64(layout.length) * NewtonSums.one)
        }
    }

    /// The noise is more than twice the sampling error here, so intervals without it would fail.
    @Test(arguments: [Specification.Family.linear, .logistic])
    func intervalsHoldTheTruthNineteenTimesInTwenty(family: Specification.Family) {
        let layout = NewtonSums(family, covariates.prefix(1))
        let truth = [-0.4, 0.3]
        let noise = layout.noise(milliEpsilon: 1_000)
        let shares = (0..<3).map { NoiseShare(members: 3, coversAll: $0 == 0) }
        var random = SeededGenerator(seed: 1)
        var covered = 0
        var trials = 0
        for _ in 0..<Soak.times(100, long: 1_000) {
            let rows = (0..<300).map { number -> [Double] in
                let x: Double = number % 2 == 0 ? 1 : -1
                let mean = truth[0] + truth[1] * x
                let draw = Double.random(in: 0..<1, using: &random)
                return [
                    family == .linear ? mean + draw / 2 - 0.25 : draw < logistic(mean) ? 1 : -1, x,
                ]
            }
            var solver = NewtonSolver(
                layout, deviation: layout.deviation(milliEpsilon: 1_000, members: 3))
            while solver.status == .notConverged, solver.rounds < FitRequest.roundsDefault {
                solver.step(
                    layout.sums(of: rows, at: solver.coefficients).map { sum in
                        shares.reduce(sum) { $0 + noise.sample($1, using: &random) }
                    })
            }
            for place in 0..<2 {
                trials += 1
                guard solver.status == .converged else { continue }
                let variance = solver.sampling[place][place] + solver.noise[place][place]
                let estimate = FittedModel.Estimate(solver.coefficients[place], variance: variance)
                if (estimate.low...estimate.high).contains(truth[place]) { covered += 1 }
            }
        }
        #expect((0.9...0.995).contains(Double(covered) / Double(trials)))
    }
}
