/// Post-processing of noisy counts, which costs no privacy.
enum Consistency {
    /// The nearest non-negative integers with a given sum, by least squares. Cutting off negative
    /// counts alone would inflate a table with many empty groups.
    static func fit(_ noisy: [Int64], to total: Int64) -> [Int64] {
        guard total > 0, let most = noisy.max() else { return noisy.map { _ in 0 } }
        func lowered(by shift: Int64) -> [Int64] { noisy.map { max(0, $0 - shift) } }
        var low = most - total
        var high = most
        while low < high {
            let middle = low + (high - low) / 2
            if lowered(by: middle).reduce(0, +) > total { low = middle + 1 } else { high = middle }
        }
        var counts = lowered(by: low)
        let rest = Int(total - counts.reduce(0, +))
        for place in noisy.indices.sorted(by: { noisy[$0] > noisy[$1] }).prefix(rest) {
            counts[place] += 1
        }
        return counts
    }
}
