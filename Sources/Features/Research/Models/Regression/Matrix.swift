/// A small square matrix, by rows.
typealias Matrix = [[Double]]

extension Matrix {
    static func square(_ size: Int, _ entry: (Int, Int) -> Double) -> Matrix {
        (0..<size).map { row in (0..<size).map { entry(row, $0) } }
    }

    func times(_ vector: [Double]) -> [Double] { map { $0.dot(vector) } }

    /// `self × middle × selfᵀ` for a symmetric `middle`: a covariance after this linear map.
    func sandwich(_ middle: Matrix) -> Matrix {
        let mapped = map(middle.times)
        return .square(count) { self[$0].dot(mapped[$1]) }
    }

    /// By Gauss-Jordan elimination; `nil` unless this symmetric matrix is positive definite.
    var inverse: Matrix? {
        var rows = Matrix(zip(self, Matrix.square(count) { $0 == $1 ? 1 : 0 }).map { $0 + $1 })
        for place in indices {
            let pivot = rows[place][place]
            guard pivot > 0 else { return nil }
            let unit = rows[place].map { $0 / pivot }
            rows = rows.map { row in zip(row, unit).map { $0 - row[place] * $1 } }
            rows[place] = unit
        }
        return rows.map { [Double]($0.suffix(count)) }
    }
}

extension [Double] {
    func dot(_ other: [Double]) -> Double { zip(self, other).reduce(0) { $0 + $1.0 * $1.1 } }
}
