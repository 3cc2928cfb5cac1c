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
            let change = layout.sums(of: [row], at: at).map(abs)
            #expect(change.allSatisfy { $0 <= NewtonSums.one })
        }
    }

    /// Its privacy rests on this: a point's probability falls by e^-ε with each step of its norm.
    @Test func cubeNoiseHasItsExactDistribution() {
        let noise = CubeNoise(length: 2, sensitivity: 1, milliEpsilon: 1_000)
        var random = SeededGenerator(seed: 1)
        var counts: [[Int64]: Double] = [:]
        for _ in 0..<20_000 {
            counts[noise.sample(.init(members: 1, coversAll: true), using: &random), default: 0] +=
                1
        }
        let weight = (1...50).reduce(1.0) { $0 + 8 * Double($1) * exp(-Double($1)) }
        for x in Int64(-3)...3 {
            for y in Int64(-3)...3 {
                let expected = 20_000 * exp(-Double(max(abs(x), abs(y)))) / weight
                #expect(abs(counts[[x, y], default: 0] - expected) < 4 * expected.squareRoot())
            }
        }
    }

    @Test func theNoiseIsAsLargeAsTheSolverAssumesAndHalfOfLaplaces() {
        let layout = NewtonSums(.linear, covariates)
        let noise = layout.noise(milliEpsilon: 500)
        var random = SeededGenerator(seed: 1)
        var squares = 0.0
        for _ in 0..<2_000 {
            let sum = (0..<3).reduce(Int64(0)) {
                $0 + noise.sample(.init(members: 3, coversAll: $1 == 0), using: &random)[0]
            }
            squares += pow(Double(sum) / Double(NewtonSums.one), 2)
        }
        let assumed = layout.deviation(milliEpsilon: 500, members: 3)
        #expect(abs((squares / 2_000).squareRoot() / assumed - 1) < 0.06)
        let laplace = Double(layout.length) * NoiseShare.deviation(members: 3) * 1_000 / 500
        #expect(2 * assumed < laplace)
    }

    /// The noise is more than twice the sampling error here, so intervals without it would fail.
    @Test(arguments: [Specification.Family.linear, .logistic])
    func intervalsHoldTheTruthNineteenTimesInTwenty(family: Specification.Family) {
        let layout = NewtonSums(family, covariates.prefix(1))
        let truth = [-0.4, 0.3]
        let noise = layout.noise(milliEpsilon: 500)
        let deviation = layout.deviation(milliEpsilon: 500, members: 3)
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
            var solver = NewtonSolver(layout)
            while solver.status == .notConverged, solver.rounds < FitRequest.roundsDefault {
                var sums = layout.sums(of: rows, at: solver.coefficients)
                for share in shares {
                    sums = zip(sums, noise.sample(share, using: &random)).map { $0 + $1 }
                }
                solver.step(sums, deviation: deviation)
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
