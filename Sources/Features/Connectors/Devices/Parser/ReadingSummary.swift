/// Statistics of one series in one window. It keeps the times, so that a reading counts once.
package struct ReadingSummary: Sendable, Equatable {
    package private(set) var minimum = Double.infinity
    package private(set) var maximum = -Double.infinity
    package private(set) var sum = 0.0
    /// Milliseconds since 1970.
    package private(set) var times: Set<Int64> = []

    /// One without readings.
    package init() {}

    /// Restores a stored summary; `nil` unless `times` has the format of `timesText`.
    package init?(minimum: Double, maximum: Double, sum: Double, times text: String) {
        guard [minimum, maximum, sum].allSatisfy(\.isFinite) else { return nil }
        self.minimum = minimum
        self.maximum = maximum
        self.sum = sum
        var time: Int64 = 0
        for part in text.split(separator: " ") {
            guard let step = Int64(part), (0...Self.timeMsMax - time).contains(step) else {
                return nil
            }
            time += step
            times.insert(time)
        }
    }

    /// The end of the year 9999.
    private static let timeMsMax: Int64 = 253_402_300_799_999

    /// The first time, then the distance of each from the one before.
    package var timesText: String {
        let sorted = times.sorted()
        return zip(sorted, [0] + sorted).map { "\($0 - $1)" }.joined(separator: " ")
    }

    /// To three decimals, unless it is smaller than 1.
    package var mean: Double {
        let exact = sum / Double(max(1, times.count))
        return abs(exact) < 1 ? exact.denoised : (exact * 1_000).rounded() / 1_000
    }

    /// Counts a reading, unless one with this time is counted already.
    package mutating func add(_ value: Double, atMs timeMs: Int64) -> Bool {
        guard times.insert(timeMs).inserted else { return false }
        minimum = min(minimum, value)
        maximum = max(maximum, value)
        sum = sum + value
        return true
    }
}
