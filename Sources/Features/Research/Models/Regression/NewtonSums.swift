import Cohorts
import Foundation

/// The vector that members sum in one round of Newton's method.
///
/// With a patient's scaled covariates z after a leading 1, it holds Σ w z zᵀ (upper triangle) and
/// Σ r z. In linear regression w is 1 and r the scaled outcome, and Σ r² follows. In logistic
/// regression w is 4 p (1 − p) and r is y − p. A patient thus changes each entry by 1 at most.
struct NewtonSums {
    /// Fixed point: 1 is this integer.
    static let one: Int64 = 1 << 32
    /// Sixteen million patients and the noise stay below it; a stray mask does not.
    static let magnitudeMax: UInt64 = 1 << 57

    let family: Specification.Family
    /// The number of coefficients.
    let size: Int
    /// For each summed entry of the matrix, the cells that it fills.
    let cells: [[(row: Int, column: Int)]]

    init(_ family: Specification.Family, _ covariates: some Collection<Variable>) {
        let size = covariates.count + 1
        // An indicator is ±1, so its square is the first entry and needs no share of the budget.
        let unit = [true] + covariates.map(\.isIndicator)
        var cells = [(0..<size).filter { unit[$0] }.map { (row: $0, column: $0) }]
        for row in 0..<size {
            if !unit[row] { cells.append([(row, row)]) }
            for column in row + 1..<size { cells.append([(row, column), (column, row)]) }
        }
        self.family = family
        self.size = size
        self.cells = cells
    }

    var length: Int { cells.count + size + (family == .linear ? 1 : 0) }

    func noise(milliEpsilon: UInt64) -> CubeNoise {
        CubeNoise(length: length, sensitivity: Self.one, milliEpsilon: Int(milliEpsilon))
    }

    /// The standard deviation of an entry's noise.
    func deviation(milliEpsilon: UInt64, members: Int) -> Double {
        CubeNoise.deviation(length: length, members: members) * 1_000 / Double(milliEpsilon)
    }

    /// Its sums among those of a linear regression with further covariates.
    func sums(within all: [Int64], of whole: NewtonSums) -> [Int64] {
        let matrix = zip(whole.cells, all).filter { $0.0[0].column < size }.map(\.1)
        return matrix + all[whole.cells.count...].prefix(size) + all.suffix(1)
    }

    /// The exact sums at some coefficients.
    ///
    /// - Parameter rows: for each patient, the scaled outcome and covariates.
    func sums(of rows: [[Double]], at coefficients: [Double]) -> [Int64] {
        var sums = [Int64](repeating: 0, count: length)
        func add(_ value: Double, at place: Int) {
            sums[place] += Int64((min(max(value, -1), 1) * Double(Self.one)).rounded())
        }
        let pairs = cells.map { $0[0] }
        for row in rows {
            let z = [1] + row[1..<size]
            var weight = 1.0
            var residual = row[0]
            if family == .logistic {
                let risk = logistic(z.dot(coefficients))
                weight = 4 * risk * (1 - risk)
                residual = (row[0] + 1) / 2 - risk
            } else {
                add(residual * residual, at: length - 1)
            }
            for (place, pair) in pairs.enumerated() {
                add(weight * z[pair.row] * z[pair.column], at: place)
            }
            for place in 0..<size { add(residual * z[place], at: pairs.count + place) }
        }
        return sums
    }
}

func logistic(_ logOdds: Double) -> Double { 1 / (1 + exp(-logOdds)) }
